import KafkaConfig
import KafkaSecurity
import KafkaText

/// The changes that make a cluster match a file, in the order in which they are applied.
package struct ClusterPlan: Sendable {
    /// The iteration count of a new credential, unless the file sets one.
    static let defaultIterations: Int32 = 4096

    /// The topic configs whose defaults may delete records that the current values keep.
    private static let retentionKeys = ["cleanup.policy", "retention.bytes", "retention.ms"]

    /// A kind of item that may be deleted if the file omits it.
    package enum Pruning: String, CaseIterable, Sendable {
        case topics, configs, users, acls, quotas
    }

    /// The inputs of a plan besides the two states.
    package struct Options: Sendable {
        package var pruning: Set<Pruning> = []
        /// Whether to set the secrets that cannot be compared.
        package var updatesSecrets = false
        /// Whether the file's password is the current one, for the accounts where that is known.
        package var passwordMatches: [ClusterSpec.Account: Bool] = [:]
        /// The name of the user who applies the plan; nil if it is unknown.
        package var user: String?

        package init() {}
    }

    /// A request to the cluster.
    package enum Action: Sendable {
        case createTopic(String, ClusterSpec.Resource)
        case addPartitions(String, total: Int32)
        /// Sets configs or quotas; nil removes one.
        case configure(ClusterSpec.Owner, [String: ClusterSpec.Setting?])
        case createACL(ACL)
        case setPassword(ClusterSpec.Account, Secret, iterations: Int32)
        case deleteTopic(String)
        case deleteCredential(ClusterSpec.Account)
        case deleteACL(ACL)
    }

    /// An action with its description, which contains no secret.
    package struct Change: Sendable {
        package let action: Action
        /// The item, such as `topic orders`.
        package let subject: String
        /// `+` for a creation, `~` for an update, and `-` for a deletion.
        package let sign: Character
        /// The line of the item, or of its section if the file omits it.
        package let line: Int
        /// One line for each attribute that changes.
        package var details: [String] = []

        /// The topic that may lose records because the file omits it or one of its configs.
        package var endangeredTopic: String? {
            switch action {
            case .deleteTopic(let name): name
            case .configure(.topic(let name), let configs) where sign == "-":
                configs.keys.contains(where: ClusterPlan.retentionKeys.contains) ? name : nil
            default: nil
            }
        }
    }

    package private(set) var changes: [Change] = []
    /// The impossible changes. If there are any, the plan must not be applied.
    package private(set) var problems: [ClusterFileError] = []
    /// Differences that the plan leaves, and changes that may lock the user out.
    package private(set) var warnings: [String] = []
    private var deletions: [Change] = []
    private var uncompared: [String] = []
    private let options: Options
    private let sections: [ClusterSpec.Section: Int]

    package init(from current: ClusterSpec, to wanted: ClusterSpec, _ options: Options) {
        self.options = options
        sections = wanted.sections
        let existing = Dictionary(current.resources.map { ($0.owner, $0) }) { $1 }
        // Broker configs are applied first, because they are the defaults of new topics.
        for section in [ClusterSpec.Section.brokers, .topics, .quotas] {
            for resource in wanted.resources where resource.owner.section == section {
                compare(existing[resource.owner], resource)
            }
        }
        let listed = Set(wanted.resources.map(\.owner))
        for resource in current.resources where !listed.contains(resource.owner) { prune(resource) }
        compareCredentials(current.credentials, wanted.credentials)
        compareACLs(current, wanted)
        // After the user's own password has changed, new connections fail.
        let all = changes + deletions
        changes = all.filter { !changesOwnPassword($0) } + all.filter(changesOwnPassword)
        if let first = uncompared.first {
            warnings.append(
                "Secrets that cannot be compared stay as they are (\(uncompared.count), such as "
                    + "\(first)). To set them, add --update-secrets.")
        }
    }

    /// Returns whether a change sets the password of the user who applies the plan.
    package func changesOwnPassword(_ change: Change) -> Bool {
        guard case .setPassword(let account, _, _) = change.action else { return false }
        return isOwn(account.user)
    }

    private func isOwn(_ user: String) -> Bool { options.user?.hasSameBytes(as: user) == true }

    private mutating func add(
        _ sign: Character, _ subject: String, _ line: Int, _ action: Action,
        _ details: [String] = []
    ) {
        let change = Change(
            action: action, subject: subject, sign: sign, line: line, details: details)
        if sign == "-" { deletions.append(change) } else { changes.append(change) }
    }

    // MARK: Topics, brokers and quotas

    private mutating func compare(_ old: ClusterSpec.Resource?, _ new: ClusterSpec.Resource) {
        let owner = new.owner
        var updates: [String: ClusterSpec.Setting?] = [:]
        var details: [String] = []
        for (key, setting) in new.configs.sorted(by: { $0.key < $1.key }) {
            let before = old?.configs[key]
            if let before, !differs(before, setting, key, of: owner) { continue }
            updates[key] = setting
            let isHidden = setting.isSecret || before?.isSecret == true
            let values = [before?.value, setting.value].compactMap { $0?.yaml }
            details.append("\(key): " + (isHidden ? "(hidden)" : values.joined(separator: " -> ")))
        }
        if case .topic(let name) = owner {
            guard let old else {
                let counts = [
                    new.partitions.map { "partitions: \($0)" },
                    new.replicationFactor.map { "replicationFactor: \($0)" },
                ]
                let details = counts.compactMap { $0 } + details
                return add("+", "\(owner)", new.line, .createTopic(name, new), details)
            }
            compareLayout(name, old, new)
        }
        if !updates.isEmpty {
            add(old == nil ? "+" : "~", "\(owner)", new.line, .configure(owner, updates), details)
        }
        if let old, options.pruning.contains(owner.section == .quotas ? .quotas : .configs) {
            remove(old.configs.keys.filter { new.configs[$0] == nil }, of: owner, new.line)
        }
    }

    /// Compares values as the broker parses them, so that `TRUE` equals `true`.
    private mutating func differs(
        _ old: ClusterSpec.Setting, _ new: ClusterSpec.Setting, _ key: String,
        of owner: ClusterSpec.Owner
    ) -> Bool {
        guard let before = old.value, let after = new.value else {
            if !options.updatesSecrets { uncompared.append("\(key) of \(owner)") }
            return options.updatesSecrets
        }
        if before.javaTrimmed.hasSameBytes(as: after.javaTrimmed) { return false }
        if owner.section == .quotas { return Double(before) != Double(after) }
        guard let definition = owner.definition(key), let value = try? definition.parse(before)
        else { return true }
        return value != (try? definition.parse(after))
    }

    private mutating func compareLayout(
        _ name: String, _ old: ClusterSpec.Resource, _ new: ClusterSpec.Resource
    ) {
        if let before = old.partitions, let after = new.partitions, before != after {
            if after > before {
                let detail = "partitions: \(before) -> \(after)"
                add("~", "\(new.owner)", new.line, .addPartitions(name, total: after), [detail])
            } else {
                let message =
                    "The \(new.owner) has \(before) partitions, which cannot be reduced to "
                    + "\(after). Write \(before), or copy the records to a new topic."
                problems.append(.init(new.line, message))
            }
        }
        if let before = old.replicationFactor, let after = new.replicationFactor, before != after {
            let message =
                "The \(new.owner) has the replication factor \(before), which apply cannot change "
                + "to \(after). Write \(before), or change it with martlet reassign-partitions and "
                + "wait for that to finish."
            problems.append(.init(new.line, message))
        }
    }

    private mutating func remove(_ keys: [String], of owner: ClusterSpec.Owner, _ line: Int) {
        // The controller sets the cluster's min.insync.replicas, and rejects its removal (KIP-966).
        var keys = keys.sorted().filter {
            !ClusterSpec.isState($0) && (owner != .broker(nil) || $0 != "min.insync.replicas")
        }
        let gracePeriod = ConfigKey.martletRemoteDeletedTopicRetentionMs.name
        for key in Self.retentionKeys.map({ "log." + $0 }) + [gracePeriod] where keys.contains(key)
        {
            keys.removeAll { $0 == key }
            warnings.append("The \(key) of \(owner) applies to all topics, and is not pruned.")
        }
        guard !keys.isEmpty else { return }
        let removals = Dictionary(keys.map { ($0, ClusterSpec.Setting?.none) }) { $1 }
        add("-", "configs of \(owner)", line, .configure(owner, removals), keys)
    }

    private mutating func prune(_ resource: ClusterSpec.Resource) {
        let line = sections[resource.owner.section] ?? 1
        switch resource.owner {
        case .topic(let name) where options.pruning.contains(.topics):
            if Self.isInternal(name) || resource.configs.keys.contains(where: ClusterSpec.isManaged)
            {
                warnings.append("The \(resource.owner) is internal or managed, and is not pruned.")
            } else {
                add("-", "\(resource.owner)", line, .deleteTopic(name), ["with all its records"])
            }
        case .quota where options.pruning.contains(.quotas):
            remove(Array(resource.configs.keys), of: resource.owner, line)
        default: break
        }
    }

    /// Returns whether a topic has a name that Kafka, a registry, Connect or Streams uses.
    private static func isInternal(_ topic: String) -> Bool {
        topic.hasPrefix("_")
            || ["connect-configs", "connect-offsets", "connect-status"].contains(topic)
            || [".internal", "-changelog", "-repartition"].contains { topic.hasSuffix($0) }
    }

    // MARK: Users and ACLs

    private mutating func compareCredentials(
        _ current: [ClusterSpec.Credential], _ wanted: [ClusterSpec.Credential]
    ) {
        let existing = Dictionary(current.map { ($0.account, $0.iterations) }) { $1 }
        for new in wanted { compare(new, iterations: existing[new.account] ?? nil) }
        guard options.pruning.contains(.users) else { return }
        let listed = Set(wanted.map(\.account))
        for account in current.map(\.account) where !listed.contains(account) {
            if isOwn(account.user) {
                warnings.append("The \(account) runs this command, and is not pruned.")
            } else {
                add("-", "\(account)", sections[.users] ?? 1, .deleteCredential(account))
            }
        }
    }

    /// - Parameter old: nil if the credential does not exist.
    private mutating func compare(_ new: ClusterSpec.Credential, iterations old: Int32?) {
        let account = new.account
        let count = new.iterations ?? old ?? Self.defaultIterations
        var details: [String] = []
        if let old, old != count {
            details = ["iterations: \(old) -> \(count)"]
        } else if old != nil {
            guard new.password != nil else { return }
            let matches = options.passwordMatches[account]
            if matches == nil, !options.updatesSecrets { return uncompared.append("\(account)") }
            guard matches != true else { return }
            details = ["password: (hidden)"]
        }
        guard let password = new.password?.value else {
            let verb = old == nil ? "created" : "changed"
            return problems.append(
                .init(new.line, "The \(account) cannot be \(verb) without 'password'. Add it."))
        }
        let action = Action.setPassword(account, Secret(password), iterations: count)
        add(old == nil ? "+" : "~", "\(account)", new.line, action, details)
    }

    private mutating func compareACLs(_ current: ClusterSpec, _ wanted: ClusterSpec) {
        func mayApplyToUser(_ acl: ACL) -> Bool {
            acl.principal == "User:*" || options.user.map { "User:\($0)" == acl.principal } ?? true
        }
        let existing = Set(current.acls.map(\.acl))
        var risky: [ACL] = []
        for (acl, line) in wanted.acls where !existing.contains(acl) {
            add("+", acl.summary, line, .createACL(acl))
            if acl.permission == .deny, mayApplyToUser(acl) { risky.append(acl) }
        }
        let listed = Set(wanted.acls.map(\.acl))
        for (acl, _) in current.acls where options.pruning.contains(.acls) && !listed.contains(acl)
        {
            if acl.permission == .allow, mayApplyToUser(acl) {
                if options.user != nil, acl.principal != "User:*" {
                    warnings.append("The \(acl.summary) is the current user's, and is not pruned.")
                    continue
                }
                risky.append(acl)
            }
            add("-", acl.summary, sections[.acls] ?? 1, .deleteACL(acl))
        }
        if let first = risky.first {
            warnings.append(
                "Changes to ACLs may remove the access of the user who runs this command "
                    + "(\(risky.count), such as \(first.summary)).")
        }
    }
}
