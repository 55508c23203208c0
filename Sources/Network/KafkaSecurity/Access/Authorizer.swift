import KafkaText
import KafkaWire

/// Authorizes operations according to Kafka's rules (KIP-11, KIP-290): a deny ACL overrides all
/// allow ACLs, and an operation that no ACL allows is denied. `Settings` can exempt super users
/// and resources without ACLs.
///
/// Immutable: a new authorizer is created when the ACLs change, and shares their index.
public final class Authorizer: Sendable {
    /// The authorizer settings from the node's configuration.
    public struct Settings: Equatable, Sendable {
        /// `super.users`: principals that may perform every operation.
        public var superUsers: Set<Principal> = []
        /// `allow.everyone.if.no.acl.found`: whether a resource without any ACL is open to all.
        public var allowsWithoutRules = false

        /// Creates settings that deny every operation that no ACL allows.
        public init() {}
    }

    /// Identifies an authorizer without keeping its ACLs in memory.
    package final class Identity: Sendable {}

    public let settings: Settings
    package let identity = Identity()
    private let index: ACLIndex

    /// The number of ACLs.
    public var count: Int { index.count }

    /// Creates an authorizer for indexed ACLs, in constant time.
    package init(_ settings: Settings, index: ACLIndex) {
        self.settings = settings
        self.index = index
    }

    /// - Parameter rules: in any order.
    public convenience init(_ settings: Settings, _ rules: some Sequence<ACL>) {
        var index = ACLIndex()
        for acl in rules { index.insert(acl, id: KafkaUUID(high: 0, low: UInt64(index.count))) }
        self.init(settings, index: index)
    }

    /// Returns whether `requester` may perform an operation on a resource.
    public func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String, by requester: Requester
    ) -> Bool {
        if settings.superUsers.contains(requester.principal) { return true }
        var check = AccessLookup(index: index, requester: requester)
        return check.allows(operation, resource, name) ?? settings.allowsWithoutRules
    }

    /// Returns a prefix of `name` such that `requester` may perform an operation on every resource
    /// whose name has it. Returns `nil` if there is none, or if a deny ACL might make exceptions.
    package func grantedPrefix(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String, by requester: Requester
    ) -> String? {
        if settings.superUsers.contains(requester.principal) { return "" }
        var check = AccessLookup(index: index, requester: requester)
        return check.grantedPrefix(operation, resource, name)
    }

    /// Returns whether `requester` may perform an operation on at least one resource of a type,
    /// whether or not that resource exists.
    public func allowsAny(
        _ operation: ACLOperation, _ resource: ACLResource, by requester: Requester
    ) -> Bool {
        if settings.superUsers.contains(requester.principal) { return true }
        var check = AccessLookup(index: index, requester: requester)
        return check.allowsAny(operation, resource, allowsWithoutRules: settings.allowsWithoutRules)
    }
}

/// One authorization decision. It examines only ACLs of the requester and of `User:*`.
struct AccessLookup {
    let index: ACLIndex
    let requester: Requester
    /// The number of ACLs that the decision has examined.
    private(set) var examined = 0

    init(index: ACLIndex, requester: Requester) {
        self.index = index
        self.requester = requester
    }

    /// Returns the verdict of a resource's ACLs, or `nil` if it has none.
    mutating func allows(_ operation: ACLOperation, _ resource: ACLResource, _ name: String)
        -> Bool?
    {
        var isAllowed: Bool?
        for pattern in index.patterns(covering: name, resource) where hasACLs(pattern) {
            isAllowed = isAllowed ?? false
            let isDenied = hasACL(of: pattern) { acl in
                let isNamed = acl.operation == .all || acl.operation == operation
                if acl.permission == .deny { return isNamed }
                if isNamed || acl.operation.implies(operation) { isAllowed = true }
                return false
            }
            if isDenied { return false }
        }
        return isAllowed
    }

    /// See `Authorizer.grantedPrefix`.
    mutating func grantedPrefix(_ operation: ACLOperation, _ resource: ACLResource, _ name: String)
        -> String?
    {
        var prefix: String?
        let wildcard = ACLIndex.Pattern(resource, .literal, ACL.wildcard)
        let isGranted = ([wildcard] + index.prefixes(of: name, resource)).contains { pattern in
            hasACL(of: pattern) { acl in
                prefix = acl.pattern == .prefixed ? acl.name : ""
                let isNamed = acl.operation == .all || acl.operation == operation
                return acl.permission == .allow && (isNamed || acl.operation.implies(operation))
            }
        }
        guard isGranted else { return nil }
        for principal in requester.aclPrincipals {
            for denied in [operation, .all] {
                let range = ACLIndex.range(of: principal, resource, .deny, denied)
                if index.first(in: range, where: { _ in true }) != nil { return nil }
            }
        }
        return prefix
    }

    /// Returns whether the ACLs allow an operation on at least one resource of a type.
    mutating func allowsAny(
        _ operation: ACLOperation, _ resource: ACLResource, allowsWithoutRules: Bool
    ) -> Bool {
        let wildcard = ACLIndex.Pattern(resource, .literal, ACL.wildcard)
        if hasACL(of: wildcard, .deny, operation) { return false }
        if hasACL(of: wildcard, .allow, operation) { return true }
        // Without a wildcard ACL, some resource name has no ACL at all, and
        // `allow.everyone.if.no.acl.found` allows access to it.
        if allowsWithoutRules, !hasACLs(wildcard) { return true }
        let index = index
        for principal in requester.aclPrincipals {
            for granted in [operation, .all] {
                let range = ACLIndex.range(of: principal, resource, .allow, granted)
                let found = index.first(in: range) {
                    applies($0, as: principal) && !isOverridden($0.acl, operation)
                }
                if found != nil { return true }
            }
        }
        return false
    }

    /// Returns whether deny ACLs cover all resources on which `acl` allows `operation`.
    private mutating func isOverridden(_ acl: ACL, _ operation: ACLOperation) -> Bool {
        var patterns = index.prefixes(of: acl.name, acl.resource)
        if acl.pattern == .literal { patterns.append(.init(acl.resource, .literal, acl.name)) }
        return patterns.contains { hasACL(of: $0, .deny, operation) }
    }

    /// Returns whether a pattern has ACLs of any principal.
    private mutating func hasACLs(_ pattern: ACLIndex.Pattern) -> Bool {
        let index = index
        let found = index.first(in: pattern.range()) {
            examined += 1
            return pattern.isPattern(of: $0.acl)
        }
        return found != nil
    }

    private mutating func hasACL(
        of pattern: ACLIndex.Pattern, _ permission: ACLPermission, _ operation: ACLOperation
    ) -> Bool {
        hasACL(of: pattern) {
            $0.permission == permission && ($0.operation == operation || $0.operation == .all)
        }
    }

    /// Returns whether one of a pattern's ACLs applies to the requester and satisfies `predicate`.
    private mutating func hasACL(of pattern: ACLIndex.Pattern, where predicate: (ACL) -> Bool)
        -> Bool
    {
        let index = index
        for principal in requester.aclPrincipals {
            let found = index.first(in: pattern.range(principal: principal)) {
                applies($0, as: principal) && pattern.isPattern(of: $0.acl) && predicate($0.acl)
            }
            if found != nil { return true }
        }
        return false
    }

    private mutating func applies(_ entry: ACLIndex.Entry, as principal: String) -> Bool {
        examined += 1
        return entry.acl.principal.hasSameBytes(as: principal) && entry.covers(requester.address)
    }
}
