public import ClientCore
import KafkaProtocol
public import KafkaSecurity
import KafkaText

/// A SCRAM mechanism (RFC 5802).
public enum ScramMechanism: Int8, Sendable {
    case sha256 = 1
    case sha512 = 2
}

/// A SCRAM credential to store in the cluster (KIP-554).
public struct ScramCredential: Sendable, Hashable {
    public var mechanism: ScramMechanism
    /// The iteration count, from 4096 to 16384.
    public var iterations: Int32
    public var salt: [UInt8]
    /// `Hi(password, salt, iterations)` from RFC 5802. The password itself is never sent.
    public var saltedPassword: [UInt8]

    public init(
        _ mechanism: ScramMechanism, iterations: Int32, salt: [UInt8], saltedPassword: [UInt8]
    ) {
        self.mechanism = mechanism
        self.iterations = iterations
        self.salt = salt
        self.saltedPassword = saltedPassword
    }

    /// Derives a credential from a password, with a random salt.
    public init(_ mechanism: ScramMechanism, password: Secret, iterations: Int32 = 4096) {
        var random = SystemRandomNumberGenerator()
        let salt = (0..<20).map { _ in UInt8.random(in: 0...255, using: &random) }
        let hash: ScramHash = mechanism == .sha256 ? .sha256 : .sha512
        self.init(
            mechanism, iterations: iterations, salt: salt,
            saltedPassword: hash.saltedPassword(
                Array(password.text.utf8), salt, Int(iterations)))
    }
}

/// An ACL, or an ACL filter in which `nil` matches anything. Raw values are the codes of Kafka's
/// `ResourceType`, `PatternType`, `AclOperation` and `AclPermissionType`.
public struct AccessRule: Sendable, Hashable {
    public enum Resource: Int8, Sendable {
        case topic = 2
        case group = 3
        case cluster = 4
        case transactionalID = 5
        case delegationToken = 6
        case user = 7
    }
    public enum Pattern: Int8, Sendable {
        /// In a filter, matches the literal, prefixed and wildcard ACLs that apply to the name.
        case match = 2
        case literal = 3
        case prefixed = 4
    }
    public enum Operation: Int8, Sendable {
        case all = 2
        case read, write, create, delete, alter, describe, clusterAction, describeConfigs
        case alterConfigs, idempotentWrite, createTokens, describeTokens, twoPhaseCommit
    }
    public enum Permission: Int8, Sendable {
        case deny = 2
        case allow = 3
    }
    public var resource: Resource?
    @ComparedByBytes public var name: String?
    public var pattern: Pattern?
    /// The principal, such as `User:alice`.
    @ComparedByBytes public var principal: String?
    /// The client's IP address, or `*` for any.
    @ComparedByBytes public var host: String?
    public var operation: Operation?
    public var permission: Permission?

    public init(
        _ resource: Resource? = nil, _ name: String? = nil, pattern: Pattern? = .literal,
        principal: String? = nil, host: String? = nil, operation: Operation? = nil,
        permission: Permission? = nil
    ) {
        self.resource = resource
        self.name = name
        self.pattern = pattern
        self.principal = principal
        self.host = host
        self.operation = operation
        self.permission = permission
    }

    /// The wire code for "any" in a filter.
    fileprivate static let any: Int8 = 1
    fileprivate var codes: (resource: Int8, pattern: Int8, operation: Int8, permission: Int8) {
        (
            resource?.rawValue ?? Self.any, pattern?.rawValue ?? Self.any,
            operation?.rawValue ?? Self.any, permission?.rawValue ?? Self.any
        )
    }
}

extension Admin {
    // MARK: SCRAM

    /// Returns the mechanisms and iteration counts of the credentials of `users`, or of all users
    /// if it is `nil`.
    ///
    /// Canonically equivalent names share one entry; ``describeScramCredentials(exactUsers:)``
    /// separates them.
    public func describeScramCredentials(
        _ users: [String]? = nil
    ) async throws(ClientError) -> [String: Result<[ScramMechanism: Int32], ClientError>] {
        Dictionary(merging: try await describeScramCredentials(exactUsers: users))
    }

    /// Like ``describeScramCredentials(_:)``, with one result for each name whose UTF-8 bytes
    /// differ.
    public func describeScramCredentials(
        exactUsers users: [String]?
    ) async throws(ClientError) -> UTF8Dictionary<Result<[ScramMechanism: Int32], ClientError>> {
        // An empty list also selects all users. Apache Kafka sends no response if it denies `nil`.
        let request = DescribeUserScramCredentialsRequest(
            users: (users ?? []).map { .init(name: $0) })
        return try await call(.any, request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
            return UTF8Dictionary(
                response.results.map { result in
                    var known: [ScramMechanism: Int32] = [:]
                    for info in result.credentialInfos {
                        guard let mechanism = ScramMechanism(rawValue: info.mechanism) else {
                            continue
                        }
                        known[mechanism] = info.iterations
                    }
                    return (result.user, outcome(result.errorCode, result.errorMessage, known))
                })
        }
    }

    /// Sets and deletes users' SCRAM credentials.
    public func alterScramCredentials(
        set: [String: [ScramCredential]] = [:], delete: [String: [ScramMechanism]] = [:]
    ) async throws(ClientError) -> [String: Result<Void, ClientError>] {
        let request = AlterUserScramCredentialsRequest(
            deletions: delete.sorted { $0.key < $1.key }.flatMap { user, mechanisms in
                mechanisms.map { .init(name: user, mechanism: $0.rawValue) }
            },
            upsertions: set.sorted { $0.key < $1.key }.flatMap { user, credentials in
                credentials.map {
                    .init(
                        name: user, mechanism: $0.mechanism.rawValue, iterations: $0.iterations,
                        salt: $0.salt, saltedPassword: $0.saltedPassword)
                }
            })
        return try await call(.controller, request) { response throws(ClientError) in
            try Self.checkController(response.results.map(\.errorCode))
            return Dictionary(
                results: response.results.map {
                    ($0.user, outcome($0.errorCode, $0.errorMessage, ()))
                })
        }
    }

    // MARK: ACLs

    /// Returns the ACLs that match the filter.
    public func describeACLs(_ filter: AccessRule) async throws(ClientError) -> [AccessRule] {
        let codes = filter.codes
        let request = DescribeAclsRequest(
            resourceTypeFilter: codes.resource, resourceNameFilter: filter.name,
            patternTypeFilter: codes.pattern, principalFilter: filter.principal,
            hostFilter: filter.host, operation: codes.operation, permissionType: codes.permission)
        return try await call(.any, request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
            return response.resources.flatMap { resource in
                resource.acls.map { acl in
                    AccessRule(
                        .init(rawValue: resource.resourceType), resource.resourceName,
                        pattern: .init(rawValue: resource.patternType), principal: acl.principal,
                        host: acl.host, operation: .init(rawValue: acl.operation),
                        permission: .init(rawValue: acl.permissionType))
                }
            }
        }
    }

    /// Creates ACLs. The results are in the order of `rules`.
    public func createACLs(
        _ rules: [AccessRule]
    ) async throws(ClientError) -> [Result<Void, ClientError>] {
        let request = CreateAclsRequest(
            creations: rules.map { rule in
                let codes = rule.codes
                return .init(
                    resourceType: codes.resource, resourceName: rule.name ?? "",
                    resourcePatternType: codes.pattern, principal: rule.principal ?? "",
                    host: rule.host ?? "*", operation: codes.operation,
                    permissionType: codes.permission)
            })
        return try await call(.controller, request) { response throws(ClientError) in
            try Self.checkController(response.results.map(\.errorCode))
            return response.results.map { outcome($0.errorCode, $0.errorMessage, ()) }
        }
    }

    /// Deletes the ACLs that match the filters. Returns the deleted ACLs for each filter, in order.
    public func deleteACLs(
        _ filters: [AccessRule]
    ) async throws(ClientError) -> [Result<[AccessRule], ClientError>] {
        let request = DeleteAclsRequest(
            filters: filters.map { filter in
                let codes = filter.codes
                return .init(
                    resourceTypeFilter: codes.resource, resourceNameFilter: filter.name,
                    patternTypeFilter: codes.pattern, principalFilter: filter.principal,
                    hostFilter: filter.host, operation: codes.operation,
                    permissionType: codes.permission)
            })
        return try await call(.controller, request) { response throws(ClientError) in
            try Self.checkController(response.filterResults.map(\.errorCode))
            return response.filterResults.map { result in
                outcome(
                    result.errorCode, result.errorMessage,
                    result.matchingAcls.map { acl in
                        AccessRule(
                            .init(rawValue: acl.resourceType), acl.resourceName,
                            pattern: .init(rawValue: acl.patternType), principal: acl.principal,
                            host: acl.host, operation: .init(rawValue: acl.operation),
                            permission: .init(rawValue: acl.permissionType))
                    })
            }
        }
    }
}
