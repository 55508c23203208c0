import KafkaText

/// One rule of who may do what: an entry of an access control list with what it is about.
public struct ACL: Hashable, Sendable {
    public var resource: ACLResource
    public var pattern: ACLPattern
    /// Of the resource, as `pattern` says; `*` is any.
    @ComparedByBytes public var name: String
    /// `User:alice`; `User:*` is everybody.
    @ComparedByBytes public var principal: String
    /// An address, a range of them (`10.1.0.0/16`), or `*`.
    @ComparedByBytes public var host: String
    public var operation: ACLOperation
    public var permission: ACLPermission

    /// The name, the principal's name or the host that stands for all.
    public static let wildcard = "*"

    /// A rule.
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

    /// Whether the rule is about the resource with that name.
    public func covers(_ name: String) -> Bool {
        switch pattern {
        case .literal: self.name.hasSameBytes(as: name) || self.name == Self.wildcard
        case .prefixed: name.utf8.starts(with: self.name.utf8)
        }
    }
}

/// Which rules are meant; `nil` is any.
public struct ACLFilter: Sendable {
    public enum Pattern: Equatable, Sendable {
        /// Rules with this very pattern and name.
        case exactly(ACLPattern?)
        /// Rules that apply to the resource of that name.
        case covering
    }
    public var resource: ACLResource?
    public var pattern: Pattern
    public var name: String?
    public var principal: String?
    public var host: String?
    public var operation: ACLOperation?
    public var permission: ACLPermission?

    /// All rules.
    public init() { pattern = .exactly(nil) }

    /// Whether a rule is meant.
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
