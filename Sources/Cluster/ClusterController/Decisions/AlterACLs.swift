public import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension Controller {
    /// Handles CreateAcls. Creating an existing ACL succeeds and writes no record.
    ///
    /// Errors per ACL: INVALID_REQUEST, and UNSUPPORTED_VERSION for a host range if
    /// `metadata.version` does not support them.
    public func createACLs(
        _ request: CreateAclsRequest, using generator: inout some RandomNumberGenerator
    ) -> Decision<CreateAclsResponse> {
        var decision = Decision(CreateAclsResponse())
        let existing = image.security.aclIndex
        var created: Set<ACL> = []
        for creation in request.creations {
            var result = CreateAclsResponse.AclCreationResult(errorMessage: nil)
            do throws(DecisionFailure) {
                let acl = try checked(creation)
                if !existing.contains(acl), created.insert(acl).inserted {
                    let id = KafkaUUID.random(using: &generator)
                    decision.records.append(.accessControlEntryRecord(.init(id: id, acl)))
                }
            } catch {
                result.errorCode = error.error.rawValue
                result.errorMessage = error.message
            }
            decision.response.results.append(result)
        }
        return decision
    }

    private func checked(
        _ requested: CreateAclsRequest.AclCreation
    ) throws(DecisionFailure) -> ACL {
        func invalid(_ subject: String) -> DecisionFailure { .init(.invalidRequest, subject) }
        guard let resource = ACLResource(rawValue: requested.resourceType) else {
            throw invalid("Invalid resource type \(requested.resourceType) in ACL.")
        }
        guard let pattern = ACLPattern(rawValue: requested.resourcePatternType) else {
            throw invalid(
                "Invalid pattern type \(requested.resourcePatternType) in ACL; expected LITERAL or "
                    + "PREFIXED.")
        }
        guard let operation = ACLOperation(rawValue: requested.operation) else {
            throw invalid("Invalid operation \(requested.operation) in ACL.")
        }
        guard let permission = ACLPermission(rawValue: requested.permissionType) else {
            throw invalid(
                "Invalid permission type \(requested.permissionType) in ACL; expected ALLOW or "
                    + "DENY."
            )
        }
        if requested.resourceName.isEmpty {
            throw invalid("The resource name of an ACL must not be empty.")
        }
        if resource == .cluster, requested.resourceName != ACLResource.clusterName {
            throw invalid("The resource name of a cluster ACL must be \(ACLResource.clusterName).")
        }
        guard Principal(requested.principal) != nil else {
            throw invalid(
                "Invalid principal '\(requested.principal)'; expected TYPE:NAME, such as "
                    + "User:alice."
            )
        }
        try checkHost(requested.host)
        return ACL(
            permission, requested.principal, operation, resource, requested.resourceName, pattern,
            host: requested.host)
    }

    private func checkHost(_ host: String) throws(DecisionFailure) {
        if host.isEmpty {
            throw .init(
                .invalidRequest, "The host of an ACL must not be empty. Use * for all hosts.")
        }
        guard host.unicodeScalars.contains("/") else { return }
        guard image.metadataVersion.supportsHostRanges else {
            throw .init(
                .unsupportedVersion,
                "CIDR ranges in ACLs require metadata.version 4.4-IV1 or later; this cluster is "
                    + "at \(image.metadataVersion).")
        }
        if NetworkRange(host) == nil {
            throw .init(
                .invalidRequest,
                "ACL host '\(host)' is not a valid CIDR range, such as 10.1.0.0/16.")
        }
    }
}

extension MetadataImage {
    /// Returns whether `describeACLs` would examine more than `limit` ACLs.
    package func examinesMoreACLs(than limit: Int, for request: DescribeAclsRequest) -> Bool {
        // `describeACLs` reports an invalid filter without examining any.
        guard let filter = try? ACLFilter(request) else { return false }
        var search = ACLSearch(filter, in: security.aclIndex)
        var budget = limit
        return !search.advance(budget: &budget)
    }

    /// Returns the ACLs that match the request's filter, grouped by resource.
    public func describeACLs(_ request: DescribeAclsRequest) -> DescribeAclsResponse {
        let filter: ACLFilter
        do throws(DecisionFailure) {
            filter = try ACLFilter(request)
        } catch {
            return DescribeAclsResponse(
                errorCode: error.error.rawValue, errorMessage: error.message)
        }
        let byResource = Dictionary(grouping: security.aclIndex.matches(of: filter)) {
            ACLResourcePattern(
                type: $0.resource.rawValue, name: UTF8Key($0.name), pattern: $0.pattern.rawValue)
        }
        return DescribeAclsResponse(
            errorMessage: nil,
            resources: byResource.keys.sorted().map { resource in
                .init(
                    resourceType: resource.type, resourceName: resource.name.string,
                    patternType: resource.pattern,
                    acls: (byResource[resource] ?? []).sorted(by: Self.precedes).map { .init($0) })
            })
    }

    /// The order of one resource's ACLs in a response.
    private static func precedes(_ a: ACL, _ b: ACL) -> Bool {
        (UTF8Key(a.principal), UTF8Key(a.host), a.operation.rawValue, a.permission.rawValue)
            < (UTF8Key(b.principal), UTF8Key(b.host), b.operation.rawValue, b.permission.rawValue)
    }
}

private struct ACLResourcePattern: Hashable, Comparable {
    let type: Int8
    let name: UTF8Key
    let pattern: Int8

    static func < (a: Self, b: Self) -> Bool {
        (a.type, a.name, a.pattern) < (b.type, b.name, b.pattern)
    }
}

// MARK: Wire and log formats

extension ACLFilter {
    fileprivate init(_ request: DescribeAclsRequest) throws(DecisionFailure) {
        try self.init(
            resource: request.resourceTypeFilter, name: request.resourceNameFilter,
            pattern: request.patternTypeFilter, principal: request.principalFilter,
            host: request.hostFilter, operation: request.operation,
            permission: request.permissionType)
    }

    /// Creates a filter of DeleteAcls.
    ///
    /// - Throws: INVALID_REQUEST for an unknown code.
    init(_ requested: DeleteAclsRequest.DeleteAclsFilter) throws(DecisionFailure) {
        try self.init(
            resource: requested.resourceTypeFilter, name: requested.resourceNameFilter,
            pattern: requested.patternTypeFilter, principal: requested.principalFilter,
            host: requested.hostFilter, operation: requested.operation,
            permission: requested.permissionType)
    }

    /// Creates a filter from protocol codes, where 1 means ANY.
    private init(
        resource: Int8, name: String?, pattern: Int8, principal: String?, host: String?,
        operation: Int8, permission: Int8
    ) throws(DecisionFailure) {
        func known<T: RawRepresentable>(
            _: T.Type, _ number: Int8, _ subject: String
        ) throws(DecisionFailure) -> T? where T.RawValue == Int8 {
            if number == 1 { return nil }
            guard let value = T(rawValue: number) else {
                throw .init(.invalidRequest, "Unknown \(subject) \(number) in ACL filter.")
            }
            return value
        }
        self.init()
        self.resource = try known(ACLResource.self, resource, "resource type")
        self.operation = try known(ACLOperation.self, operation, "operation")
        self.permission = try known(ACLPermission.self, permission, "permission")
        self.pattern =
            pattern == 2 ? .covering : .exactly(try known(ACLPattern.self, pattern, "pattern type"))
        self.name = name
        self.principal = principal
        self.host = host
    }
}

extension AccessControlEntryRecord {
    /// Creates the record that stores an ACL.
    init(id: KafkaUUID, _ acl: ACL) {
        self.init(
            id: id, resourceType: acl.resource.rawValue, resourceName: acl.name,
            patternType: acl.pattern.rawValue, principal: acl.principal, host: acl.host,
            operation: acl.operation.rawValue, permissionType: acl.permission.rawValue)
    }

    /// The ACL, or `nil` if the record has codes that this version does not know.
    var acl: ACL? {
        guard let resource = ACLResource(rawValue: resourceType),
            let pattern = ACLPattern(rawValue: patternType),
            let operation = ACLOperation(rawValue: operation),
            let permission = ACLPermission(rawValue: permissionType)
        else { return nil }
        return ACL(permission, principal, operation, resource, resourceName, pattern, host: host)
    }
}

extension DescribeAclsResponse.AclDescription {
    fileprivate init(_ acl: ACL) {
        self.init(
            principal: acl.principal, host: acl.host, operation: acl.operation.rawValue,
            permissionType: acl.permission.rawValue)
    }
}

extension DeleteAclsResponse.DeleteAclsMatchingAcl {
    /// Creates the description of a deleted ACL.
    init(_ acl: ACL) {
        self.init(
            errorMessage: nil, resourceType: acl.resource.rawValue, resourceName: acl.name,
            patternType: acl.pattern.rawValue, principal: acl.principal, host: acl.host,
            operation: acl.operation.rawValue, permissionType: acl.permission.rawValue)
    }
}
