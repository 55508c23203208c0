import KafkaConfig
import KafkaSecurity
import KafkaText

/// The changes that make a cluster match a file, in the order in which they are applied.
package struct ClusterPlan: Sendable {
    /// The iteration count of a new credential, unless the file sets one.
    static let defaultIterations: Int32 = 4096

    /// The number of ACLs that one request creates.
    static let aclCreationBatch = 5_000
    /// The number that one request deletes. The controller compares each with all of its ACLs.
    static let aclDeletionBatch = 100

    /// The broker configs that are never pruned.
    private static let keptBrokerKeys = [
        "log.cleanup.policy", "log.retention.bytes", "log.retention.ms",
        ConfigKey.martletRemoteDeletedTopicRetentionMs.name,
    ]

    /// A kind of item that may be deleted if the file omits it.
    package enum Pruning: String, CaseIterable, Sendable {
        case topics, configs, users, acls, quotas
    }

    /// The inputs of a plan besides the two states.
    package struct Options: Sendable {
        package var pruning: Set<Pruning> = []
        /// The prefixes of the names that may be pruned; empty for all names.
        package var prefixes: [String] = []
        /// Whether to set the secrets that cannot be compared.
        package var updatesSecrets = false
        /// Whether the file's password is the current one, for the accounts where that is known.
        package var passwordMatches: [ClusterSpec.Account: Bool] = [:]
        /// The name of the user who applies the plan; nil if it is unknown.
        package var user: String?

        package init() {}

        /// Returns whether the prefixes cover a name. They cover no item without one.
        package func covers(_ name: String?) -> Bool {
            prefixes.isEmpty || prefixes.contains { name?.utf8.starts(with: $0.utf8) == true }
        }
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

        /// The configs that the action sets.
        package var settings: [String: ClusterSpec.Setting] {
            switch self {
            case .createTopic(_, let topic): topic.configs
            case .configure(_, let changes): changes.compactMapValues { $0 }
            default: [:]
            }
        }
    }

    /// An action with its description, which contains no secret.
    package struct Change: Sendable {
        package let action: Action
        /// The item, such as `topic orders`.
        package let subject: String
        /// `+` for a creation, `~` for an update, and `-` for a deletion.
        package let sign: Character
        /// The place of the item, or of its section if the files omit it.
        package let place: Place
        /// One line for each attribute that changes.
        package var details: [String] = []

        /// The ACL that the change creates or deletes, if any.
        package var acl: ACL? {
            switch action {
            case .createACL(let acl), .deleteACL(let acl): acl
            default: nil
            }
        }
    }

    package private(set) var changes: [Change] = []
    /// The impossible changes. If there are any, the plan must not be applied.
    package private(set) var problems: [ClusterFileError] = []
    /// Differences that the plan leaves, and entries that probably have no effect.
    package private(set) var warnings: [String] = []
    private var deletions: [Change] = []
    private var uncompared: [String] = []
    private let options: Options
    private let sections: [ClusterSpec.Section: Place]
    private let verbatim: UTF8Set

    package init(from current: ClusterSpec, to wanted: ClusterSpec, _ options: Options) {
        self.options = options
        sections = wanted.sections
        verbatim = wanted.verbatim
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

    /// The requests that create ACLs, and then those that delete ACLs. The ACLs on which this
    /// command and the nodes are likely to depend are created first, and deleted last.
    package var aclBatches: [[Change]] {
        func isVital(_ change: Change) -> Bool {
            guard let acl = change.acl, acl.permission == .allow else { return false }
            return acl.resource == .cluster || acl.name == ACL.wildcard || acl.principal == "User:*"
        }
        func batches(_ all: [Change], of size: Int) -> [[Change]] {
            stride(from: 0, to: all.count, by: size).map { Array(all[$0...].prefix(size)) }
        }
        let created = changes.filter { $0.acl != nil && $0.sign == "+" }
        let deleted = changes.filter { $0.acl != nil && $0.sign == "-" }
        return batches(created.sorted { isVital($0) && !isVital($1) }, of: Self.aclCreationBatch)
            + batches(deleted.sorted { !isVital($0) && isVital($1) }, of: Self.aclDeletionBatch)
    }

    /// Returns the records that the plan would free. If fewer are lost that way, it first orders
    /// the changes so that a config is set before the default that it overrides, and removed after.
    ///
    /// - Parameter permitted: the names of the losses that do not count.
    package mutating func minimizeLosses(
        _ review: RetentionReview, except permitted: Set<String> = []
    ) -> [RecordLoss] {
        let losses = review.losses(of: changes).filter { !permitted.contains($0.name) }
        guard !losses.isEmpty else { return [] }
        func rank(_ change: Change) -> Int {
            switch (change.action, isDeletion: change.sign == "-") {
            case (.configure(.topic, _), isDeletion: false): 0
            case (.configure(.broker(let id), _), isDeletion: false): id == nil ? 2 : 1
            case (_, isDeletion: false): changesOwnPassword(change) ? 7 : 3
            case (.configure(.broker(let id), _), isDeletion: true): id == nil ? 4 : 5
            case (_, isDeletion: true): 6
            }
        }
        let reordered = changes.sorted { rank($0) < rank($1) }
        let others = review.losses(of: reordered).filter { !permitted.contains($0.name) }
        guard others.count < losses.count else { return losses }
        changes = reordered
        return others
    }

    private func isOwn(_ user: String) -> Bool { options.user?.hasSameBytes(as: user) == true }

    private mutating func add(
        _ sign: Character, _ subject: String, _ place: Place, _ action: Action,
        _ details: [String] = []
    ) {
        let change = Change(
            action: action, subject: subject, sign: sign, place: place, details: details)
        if sign == "-" { deletions.append(change) } else { changes.append(change) }
    }

    /// Rejects a new item whose name is probably a mistake, and warns of an existing one.
    private mutating func check(_ subject: String, _ mistake: String?, _ place: Place, exists: Bool)
    {
        guard let mistake, !verbatim.contains(subject) else { return }
        let error = ClusterFileError(
            place, "\(mistake) If the name is meant as written, add 'verbatim: true' to the item.")
        // One item of a file may stand for several ACLs or credentials.
        if exists {
            warnOnce("\(place): \(error.message)")
        } else if problems.last != error {
            problems.append(error)
        }
    }

    private mutating func warnOnce(_ warning: String) {
        if warnings.last != warning { warnings.append(warning) }
    }

    // MARK: Topics, brokers and quotas

    private mutating func compare(_ old: ClusterSpec.Resource?, _ new: ClusterSpec.Resource) {
        let owner = new.owner
        var updates: [String: ClusterSpec.Setting?] = [:]
        var details: [String] = []
        check("\(owner)", owner.probableMistake, new.place, exists: old != nil)
        for (key, setting) in new.configs.sorted(by: { $0.key < $1.key }) {
            let before = old?.configs[key]
            if let before, !differs(before, setting, key, of: owner) { continue }
            if let missing = setting.missing {
                problems.append(missing)
                continue
            }
            if owner.section == .brokers, before == nil, owner.definition(key) == nil {
                warnings.append(
                    "\(setting.place): \(key.yaml) is not a broker config, so only a plug-in "
                        + "would read it. Check its spelling.")
            }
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
                return add("+", "\(owner)", new.place, .createTopic(name, new), details)
            }
            compareLayout(name, old, new)
        }
        if !updates.isEmpty {
            add(old == nil ? "+" : "~", "\(owner)", new.place, .configure(owner, updates), details)
        }
        let kind: Pruning = owner.section == .quotas ? .quotas : .configs
        if let old, options.pruning.contains(kind), options.covers(owner.name) {
            remove(old.configs.keys.filter { new.configs[$0] == nil }, of: owner, new.place)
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
                add("~", "\(new.owner)", new.place, .addPartitions(name, total: after), [detail])
            } else {
                let message =
                    "The \(new.owner) has \(before) partitions, which cannot be reduced to "
                    + "\(after). Write \(before), or copy the records to a new topic."
                problems.append(.init(new.place, message))
            }
        }
        if let before = old.replicationFactor, let after = new.replicationFactor, before != after {
            let message =
                "The \(new.owner) has the replication factor \(before), which apply cannot change "
                + "to \(after). Write \(before), or change it with martlet reassign-partitions and "
                + "wait for that to finish."
            problems.append(.init(new.place, message))
        }
    }

    private mutating func remove(_ keys: [String], of owner: ClusterSpec.Owner, _ place: Place) {
        // The controller sets the cluster's min.insync.replicas, and rejects its removal (KIP-966).
        var keys = keys.sorted().filter {
            !ClusterSpec.isState($0) && (owner != .broker(nil) || $0 != "min.insync.replicas")
        }
        for key in Self.keptBrokerKeys where keys.contains(key) {
            keys.removeAll { $0 == key }
            warnings.append("The \(key) of \(owner) applies to all topics, and is not pruned.")
        }
        guard !keys.isEmpty else { return }
        let removals = Dictionary(keys.map { ($0, ClusterSpec.Setting?.none) }) { $1 }
        add("-", "configs of \(owner)", place, .configure(owner, removals), keys)
    }

    private mutating func prune(_ resource: ClusterSpec.Resource) {
        guard let place = sections[resource.owner.section], options.covers(resource.owner.name)
        else { return }
        switch resource.owner {
        case .topic(let name) where options.pruning.contains(.topics):
            if Self.isInternal(name) || resource.configs.keys.contains(where: ClusterSpec.isManaged)
            {
                warnings.append("The \(resource.owner) is internal or managed, and is not pruned.")
            } else {
                add("-", "\(resource.owner)", place, .deleteTopic(name), ["with all its records"])
            }
        case .quota where options.pruning.contains(.quotas):
            remove(Array(resource.configs.keys), of: resource.owner, place)
        default: break
        }
    }

    /// Returns whether a topic has a name that Kafka, a registry, Connect or Streams uses.
    package static func isInternal(_ topic: String) -> Bool {
        topic.hasPrefix("_")
            || ["connect-configs", "connect-offsets", "connect-status"].contains(topic)
            || [".internal", "-changelog", "-repartition"].contains { topic.hasSuffix($0) }
    }

    // MARK: Users and ACLs

    private mutating func compareCredentials(
        _ current: [ClusterSpec.Credential], _ wanted: [ClusterSpec.Credential]
    ) {
        let existing = Dictionary(current.map { ($0.account, $0.iterations) }) { $1 }
        let users = UTF8Set(current.map(\.account.user))
        for new in wanted {
            let exists = users.contains(new.account.user)
            check("\(new.account)", new.account.probableMistake, new.place, exists: exists)
            // Without a password and mechanisms, a user keeps the mechanisms that it has.
            let keepsMechanisms = exists && new.hasDefaultMechanism && new.password == nil
            if keepsMechanisms, existing[new.account] == nil { continue }
            compare(new, iterations: existing[new.account] ?? nil)
        }
        guard options.pruning.contains(.users), let place = sections[.users] else { return }
        let listed = Set(wanted.map(\.account))
        for account in current.map(\.account)
        where !listed.contains(account) && options.covers(account.user) {
            if isOwn(account.user) {
                warnings.append("The \(account) runs this command, and is not pruned.")
            } else {
                add("-", "\(account)", place, .deleteCredential(account))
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
        if let missing = new.password?.missing {
            if problems.last != missing { problems.append(missing) }
            return
        }
        guard let password = new.password?.value else {
            let verb = old == nil ? "created" : "changed"
            return problems.append(
                .init(new.place, "The \(account) cannot be \(verb) without 'password'. Add it."))
        }
        let action = Action.setPassword(account, Secret(password), iterations: count)
        add(old == nil ? "+" : "~", "\(account)", new.place, action, details)
    }

    private mutating func compareACLs(_ current: ClusterSpec, _ wanted: ClusterSpec) {
        let existing = Set(current.acls.map(\.acl))
        for (acl, place) in wanted.acls {
            check(acl.summary, acl.probableMistake, place, exists: existing.contains(acl))
            guard !existing.contains(acl) else { continue }
            add("+", acl.summary, place, .createACL(acl))
            if !acl.principal.hasPrefix("User:"), acl.probableMistake == nil {
                warnOnce(
                    "\(place): \(acl.principal.yaml) matches no client, unless a plug-in builds "
                        + "such principals. Clients have the type User.")
            }
        }
        guard options.pruning.contains(.acls), let place = sections[.acls] else { return }
        let listed = Set(wanted.acls.map(\.acl))
        for (acl, _) in current.acls where !listed.contains(acl) {
            let isShared = acl.resource == .cluster || acl.name == ACL.wildcard
            guard options.covers(isShared ? nil : acl.name) else { continue }
            let user = acl.principal.droppingBytePrefix("User:")
            if acl.permission == .allow, let user, isOwn(String(user)) {
                warnings.append("The \(acl.summary) is the current user's, and is not pruned.")
            } else {
                add("-", acl.summary, place, .deleteACL(acl))
            }
        }
    }
}

extension ClusterSpec.Owner {
    /// The name that a prefix selects: a topic's, or a quota's user or else its client ID.
    fileprivate var name: String? {
        switch self {
        case .topic(let name): name
        case .broker: nil
        case .quota(let entity): (entity["user"] ?? entity["client-id"])??.string
        }
    }
}
