import KafkaText

/// An ACL binding: an access control entry and the resource pattern to which it applies.
public struct ACL: Hashable, Sendable {
    public var resource: ACLResource
    public var pattern: ACLPattern
    /// The resource name, interpreted according to `pattern`; `*` matches any name.
    @ComparedByBytes public var name: String
    /// A principal such as `User:alice`; `User:*` matches all users.
    @ComparedByBytes public var principal: String
    /// An address, a range of them (`10.1.0.0/16`), or `*`.
    @ComparedByBytes public var host: String
    public var operation: ACLOperation
    public var permission: ACLPermission

    /// The wildcard for a resource name, principal name or host.
    public static let wildcard = "*"

    public init(
        _ permission: ACLPermission, _ principal: String, _ operation: ACLOperation,
        _ resource: ACLResource, _ name: String, _ pattern: ACLPattern = .literal,
        host: String = wildcard
    ) {
        self.resource = resource
        self.pattern = pattern
        self.name = name
        self.principal = principal
        self.host = host
        self.operation = operation
        self.permission = permission
    }

    /// Returns whether the ACL applies to the resource with the given name.
    public func covers(_ name: String) -> Bool {
        switch pattern {
        case .literal: self.name.hasSameBytes(as: name) || self.name == Self.wildcard
        case .prefixed: name.utf8.starts(with: self.name.utf8)
        }
    }
}

/// A filter that selects ACLs. A `nil` field matches any value.
public struct ACLFilter: Sendable {
    public enum Pattern: Equatable, Sendable {
        /// Matches ACLs whose name equals the filter's, with this pattern type or, for `nil`, any.
        case exactly(ACLPattern?)
        /// Matches ACLs that apply to the resource with the filter's name.
        case covering
    }
    public var resource: ACLResource?
    public var pattern: Pattern
    public var name: String?
    public var principal: String?
    public var host: String?
    public var operation: ACLOperation?
    public var permission: ACLPermission?

    /// Creates a filter that matches all ACLs.
    public init() { pattern = .exactly(nil) }

    /// Returns whether the filter matches `acl`.
    public func matches(_ acl: ACL) -> Bool {
        if let resource, resource != acl.resource { return false }
        if let principal, !principal.hasSameBytes(as: acl.principal) { return false }
        if let host, !host.hasSameBytes(as: acl.host) { return false }
        if let operation, operation != acl.operation { return false }
        if let permission, permission != acl.permission { return false }
        switch pattern {
        case .exactly(let pattern):
            return (pattern == nil || pattern == acl.pattern)
                && (name == nil || name.hasSameBytes(as: acl.name))
        case .covering: return name.map(acl.covers) ?? true
        }
    }
}
