import KafkaText

/// Authorizes operations according to Kafka's rules (KIP-11, KIP-290): a deny ACL overrides all
/// allow ACLs, and an operation that no ACL allows is denied. `Settings` can exempt super users
/// and resources without ACLs.
///
/// Immutable: a new authorizer is created when the ACLs change.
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

    public let settings: Settings
    /// The number of ACLs.
    public let count: Int
    private let sections: [ACLResource: Section]

    /// The ACLs of one resource type.
    private struct Section {
        var literal: UTF8Dictionary<[Rule]> = [:]
        var prefixed: UTF8Dictionary<[Rule]> = [:]
        /// The lengths of the prefixes, in UTF-8 bytes.
        var lengths: Set<Int> = []

        /// Returns the ACLs that apply to a resource: the literal ones, then the prefixed ones in
        /// no particular order.
        func rules(about name: String) -> [[Rule]] {
            var found = [literal[name], literal[ACL.wildcard]].compactMap(\.self)
            if name == ACL.wildcard, found.count == 2 { found.removeLast() }
            for length in lengths where length <= name.utf8.count {
                // Skip a prefix length that ends inside a UTF-8 character: it cannot match an ACL.
                let prefix = String(validating: name.utf8.prefix(length), as: UTF8.self)
                if let prefix, let rules = prefixed[prefix] {
                    found.append(rules)
                }
            }
            return found
        }
    }

    /// An ACL with its principal and host parsed.
    private struct Rule {
        enum Host {
            case any
            case address(NetworkAddress)
            case range(NetworkRange)
            /// The ACL's host is not a valid address, so it matches no client.
            case none
        }
        let principal: Principal?
        let host: Host
        let operation: ACLOperation
        let permission: ACLPermission

        init(_ acl: ACL) {
            principal = Principal(acl.principal)
            host =
                if acl.host == ACL.wildcard {
                    .any
                } else if let address = NetworkAddress(acl.host) {
                    .address(address)
                } else if let range = NetworkRange(acl.host) {
                    .range(range)
                } else {
                    .none
                }
            operation = acl.operation
            permission = acl.permission
        }

        func covers(_ requester: Requester) -> Bool {
            guard principal == requester.principal || principal == .wildcardUser else {
                return false
            }
            switch host {
            case .any: return true
            case .address(let address): return address == requester.address
            case .range(let range): return requester.address.map(range.contains) ?? false
            case .none: return false
            }
        }

        func covers(_ asked: ACLOperation) -> Bool {
            operation == .all || operation == asked
                || permission == .allow && operation.implies(asked)
        }
    }

    /// - Parameter rules: in any order.
    public init(_ settings: Settings, _ rules: some Sequence<ACL>) {
        self.settings = settings
        var sections: [ACLResource: Section] = [:]
        var count = 0
        for acl in rules {
            count += 1
            let rule = Rule(acl)
            switch acl.pattern {
            case .literal:
                sections[acl.resource, default: Section()].literal[acl.name, default: []]
                    .append(rule)
            case .prefixed:
                sections[acl.resource, default: Section()].prefixed[acl.name, default: []]
                    .append(rule)
                sections[acl.resource]?.lengths.insert(acl.name.utf8.count)
            }
        }
        self.count = count
        self.sections = sections
    }

    /// Returns whether `requester` may perform an operation on a resource.
    public func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String, by requester: Requester
    ) -> Bool {
        if settings.superUsers.contains(requester.principal) { return true }
        let rules = sections[resource]?.rules(about: name) ?? []
        guard !rules.isEmpty else { return settings.allowsWithoutRules }
        var isAllowed = false
        for rule in rules.joined() where rule.covers(requester) && rule.covers(operation) {
            if rule.permission == .deny { return false }
            isAllowed = true
        }
        return isAllowed
    }

    /// Returns whether `requester` may perform an operation on at least one resource of a type,
    /// whether or not that resource exists.
    public func allowsAny(
        _ operation: ACLOperation, _ resource: ACLResource, by requester: Requester
    ) -> Bool {
        if settings.superUsers.contains(requester.principal) { return true }
        guard let section = sections[resource] else { return settings.allowsWithoutRules }
        func names(_ rules: UTF8Dictionary<[Rule]>, _ permission: ACLPermission) -> UTF8Set {
            UTF8Set(
                rules.filter {
                    $0.value.contains {
                        $0.permission == permission && $0.covers(requester)
                            && ($0.operation == operation || $0.operation == .all)
                    }
                }.keys)
        }
        let denied = names(section.literal, .deny)
        guard !denied.contains(ACL.wildcard) else { return false }
        let allowed = names(section.literal, .allow)
        if allowed.contains(ACL.wildcard) { return true }
        // Without a wildcard ACL, some resource name has no ACL at all, and
        // `allow.everyone.if.no.acl.found` allows access to it.
        if settings.allowsWithoutRules, section.literal[ACL.wildcard] == nil { return true }
        let deniedPrefixes = names(section.prefixed, .deny)
        return allowed.subtracting(denied).union(names(section.prefixed, .allow)).contains { name in
            !deniedPrefixes.contains { name.utf8.starts(with: $0.utf8) }
        }
    }
}
