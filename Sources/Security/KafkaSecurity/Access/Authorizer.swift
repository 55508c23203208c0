import KafkaText

/// Decides who may do what by Kafka's rules (KIP-11, KIP-290): a rule that denies beats all that
/// allow, and what no rule allows is denied.
///
/// Immutable: there is a new one when the rules change.
public final class Authorizer: Sendable {
    /// What the node's configuration says.
    public struct Settings: Equatable, Sendable {
        /// `super.users`: they may do everything.
        public var superUsers: Set<Principal> = []
        /// `allow.everyone.if.no.acl.found`: what no rule is about is open to all.
        public var allowsWithoutRules = false

        /// Nobody may do anything without a rule.
        public init() {}
    }

    public let settings: Settings
    /// How many rules there are.
    public let count: Int
    private let sections: [ACLResource: Section]

    /// The rules of one kind of resource.
    private struct Section {
        var literal: UTF8Dictionary<[Rule]> = [:]
        var prefixed: UTF8Dictionary<[Rule]> = [:]
        /// The lengths of the prefixes, in UTF-8.
        var lengths: Set<Int> = []

        /// The rules about a resource, the longest prefixes first.
        func rules(about name: String) -> [[Rule]] {
            var found = [literal[name], literal[ACL.wildcard]].compactMap(\.self)
            if name == ACL.wildcard, found.count == 2 { found.removeLast() }
            for length in lengths where length <= name.utf8.count {
                // A length that ends inside a scalar is that of another name's prefix.
                let prefix = String(validating: name.utf8.prefix(length), as: UTF8.self)
                if let prefix, let rules = prefixed[prefix] {
                    found.append(rules)
                }
            }
            return found
        }
    }

    /// A rule, read once.
    private struct Rule {
        enum Host {
            case any
            case address(NetworkAddress)
            case range(NetworkRange)
            /// Of a rule that names no address: no client has it.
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

        func isAbout(_ requester: Requester) -> Bool {
            guard principal == requester.principal || principal == .everybody else { return false }
            switch host {
            case .any: return true
            case .address(let address): return address == requester.address
            case .range(let range): return requester.address.map(range.contains) ?? false
            case .none: return false
            }
        }

        func isAbout(_ asked: ACLOperation) -> Bool {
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

    /// Whether somebody may do something.
    public func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String, by requester: Requester
    ) -> Bool {
        if settings.superUsers.contains(requester.principal) { return true }
        let rules = sections[resource]?.rules(about: name) ?? []
        guard !rules.isEmpty else { return settings.allowsWithoutRules }
        var isAllowed = false
        for rule in rules.joined() where rule.isAbout(requester) && rule.isAbout(operation) {
            if rule.permission == .deny { return false }
            isAllowed = true
        }
        return isAllowed
    }

    /// Whether somebody may do something with any resource of a kind, be it there or not.
    public func allowsAny(
        _ operation: ACLOperation, _ resource: ACLResource, by requester: Requester
    ) -> Bool {
        if settings.superUsers.contains(requester.principal) { return true }
        guard let section = sections[resource] else { return settings.allowsWithoutRules }
        func names(_ rules: UTF8Dictionary<[Rule]>, _ permission: ACLPermission) -> UTF8Set {
            UTF8Set(
                rules.filter {
                    $0.value.contains {
                        $0.permission == permission && $0.isAbout(requester)
                            && ($0.operation == operation || $0.operation == .all)
                    }
                }.keys)
        }
        let denied = names(section.literal, .deny)
        guard !denied.contains(ACL.wildcard) else { return false }
        let allowed = names(section.literal, .allow)
        if allowed.contains(ACL.wildcard) { return true }
        // There are always names that no rule is about.
        if settings.allowsWithoutRules, section.literal[ACL.wildcard] == nil { return true }
        let deniedPrefixes = names(section.prefixed, .deny)
        return allowed.subtracting(denied).union(names(section.prefixed, .allow)).contains { name in
            !deniedPrefixes.contains { name.utf8.starts(with: $0.utf8) }
        }
    }
}
