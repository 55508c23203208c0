import Hummingbird
import KafkaText
import MartletClient

/// Routes for ACLs and SCRAM users.
extension ConsoleAPI {
    func addAccessRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "acls") { try await rules($0) }
        api.json(.post, "acls") { call in
            let rule = try AccessRule(call.body)
            return try await changed {
                for result in try await admin.createACLs([rule]) { try result.get() }
            }
        }
        api.json(.post, "acls/delete") { call in
            let rule = try AccessRule(call.body)
            return try await changed {
                for result in try await admin.deleteACLs([rule]) { _ = try result.get() }
            }
        }
        api.json(.get, "users") { try await users($0) }
        api.json(.post, "users") { try await setPassword($0.body) }
        api.json(.post, "users/delete") { call in
            let user = try call.body.text("name")
            let mechanism = try ScramMechanism(named: try call.body.text("mechanism"))
            return try await changed {
                try await admin.alterScramCredentials(delete: [user: [mechanism]]).result(user)
            }
        }
    }

    private func rules(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "principal")
        // A topic's ACLs include the prefixed and wildcard ones that apply to it.
        let filter = call.query["topic"].map { AccessRule(.topic, $0, pattern: .match) }
        let all = try await admin.describeACLs(filter ?? AccessRule(pattern: nil))
        let found = all.filter { page.finds($0.principal ?? "", $0.name ?? "") }
        let rows = try page.cut(
            found,
            [
                "principal": {
                    ($0.principal ?? "", $0.name ?? "") < ($1.principal ?? "", $1.name ?? "")
                },
                "name": {
                    ($0.name ?? "", $0.principal ?? "") < ($1.name ?? "", $1.principal ?? "")
                },
            ])
        return .object(page.responseBody(rows, of: found.count) { .object($0.json) })
    }

    private func users(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "name")
        let found = try await admin.describeScramCredentials(exactUsers: nil).compactMap {
            (name, result) -> (name: String, mechanisms: [ScramMechanism: Int32])? in
            guard page.finds(name), case .success(let mechanisms) = result else { return nil }
            return (name, mechanisms)
        }
        let rows = try page.cut(found, ["name": { $0.name < $1.name }])
        return .object(
            page.responseBody(rows, of: found.count) { user in
                .object([
                    "name": .string(user.name),
                    "mechanisms": .array(
                        user.mechanisms.sorted { $0.key.rawValue < $1.key.rawValue }.map {
                            .object(["name": .string($0.name), "iterations": .integer($1)])
                        }),
                ])
            })
    }

    private func setPassword(_ body: BodyFields) async throws -> JSONValue {
        let user = try body.text("name")
        let password = try body.text("password")
        guard !user.isEmpty, !password.isEmpty else {
            throw ConsoleError(400, "the user name and password must not be empty")
        }
        let mechanism = try ScramMechanism(named: try body.text("mechanism"))
        let iterations = try body.optionalNumber("iterations", as: Int32.self) ?? 4096
        guard 4096...16384 ~= iterations else {
            throw ConsoleError(400, "iterations must be between 4096 and 16384, got \(iterations)")
        }
        let credential = ScramCredential(
            mechanism, password: Secret(password), iterations: iterations)
        return try await changed {
            try await admin.alterScramCredentials(set: [user: [credential]]).result(user)
        }
    }
}

extension ScramMechanism {
    fileprivate var name: String { self == .sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512" }

    fileprivate init(named name: String) throws(ConsoleError) {
        switch name {
        case "SCRAM-SHA-256": self = .sha256
        case "SCRAM-SHA-512": self = .sha512
        default:
            throw ConsoleError(
                400, "mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512, got '\(name)'")
        }
    }
}

extension AccessRule {
    /// Kafka's names for the fields of an ACL, as `martlet acls` accepts and prints them.
    private static let resources: [(String, Resource)] = [
        ("topic", .topic), ("group", .group), ("cluster", .cluster),
        ("transactional-id", .transactionalID), ("delegation-token", .delegationToken),
        ("user-principal", .user),
    ]
    private static let patterns: [(String, Pattern)] = [
        ("literal", .literal), ("prefixed", .prefixed),
    ]
    private static let permissions: [(String, Permission)] = [("allow", .allow), ("deny", .deny)]
    private static let operations: [(String, Operation)] = [
        ("All", .all), ("Read", .read), ("Write", .write), ("Create", .create),
        ("Delete", .delete), ("Alter", .alter), ("Describe", .describe),
        ("ClusterAction", .clusterAction), ("DescribeConfigs", .describeConfigs),
        ("AlterConfigs", .alterConfigs), ("IdempotentWrite", .idempotentWrite),
        ("CreateTokens", .createTokens), ("DescribeTokens", .describeTokens),
        ("TwoPhaseCommit", .twoPhaseCommit),
    ]

    /// Parses a complete ACL, as opposed to a filter.
    fileprivate init(_ body: BodyFields) throws(ConsoleError) {
        self.init(
            try Self.read(body, "resource", Self.resources), try body.text("name"),
            pattern: try Self.read(body, "pattern", Self.patterns),
            principal: try body.text("principal"), host: try body.optionalText("host") ?? "*",
            operation: try Self.read(body, "operation", Self.operations),
            permission: try Self.read(body, "permission", Self.permissions))
        guard principal?.contains(":") ?? false else {
            throw ConsoleError(
                400, "the principal '\(principal ?? "")' has no type",
                remedy: "Use the form User:alice.")
        }
    }

    private static func read<Value>(
        _ body: BodyFields, _ field: String, _ words: [(String, Value)]
    ) throws(ConsoleError) -> Value {
        let text = try body.text(field)
        guard let found = words.first(where: { $0.0.lowercased() == text.lowercased() }) else {
            throw ConsoleError(
                400,
                "\(field) must be one of \(words.map(\.0).joined(separator: ", ")), got "
                    + "'\(text)'")
        }
        return found.1
    }

    fileprivate var json: JSONObject {
        func word<Value: Equatable>(_ value: Value?, _ words: [(String, Value)]) -> JSONValue {
            .stringOrNull(words.first { $0.1 == value }?.0)
        }
        return [
            "resource": word(resource, Self.resources), "name": .stringOrNull(name),
            "pattern": word(pattern, Self.patterns), "principal": .stringOrNull(principal),
            "host": .stringOrNull(host), "operation": word(operation, Self.operations),
            "permission": word(permission, Self.permissions),
        ]
    }
}
