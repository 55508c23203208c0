import ClusterFile
import KafkaText
import MartletClient
import ToolSupport

/// One application of a file: it compares, prints, validates, changes and verifies.
struct ApplyRun {
    /// The number of ACLs in one request.
    private static let aclBatchSize = 5_000

    let path: String
    let wanted: ClusterSpec
    var options: ClusterPlan.Options
    /// The topics whose records may be lost by pruning.
    let expendable: Set<String>
    let cluster: ClusterConnection
    let console: Console

    /// Returns whether the cluster matches the file, or for a dry run, whether the file is valid.
    mutating func run(waiting seconds: Int, isDry: Bool) throws -> Bool {
        try awaitBrokers(seconds)
        try checkClusterID()
        let current = try read()
        try comparePasswords(current)
        let plan = ClusterPlan(from: current, to: wanted, options)
        for change in plan.changes {
            console.print("\(change.sign) \(change.subject)")
            for detail in change.details { console.print("    \(detail)") }
        }
        console.flush()
        for warning in plan.warnings { console.error("Warning: \(warning)") }
        for problem in plan.problems { report(problem.line, problem.message) }
        let invalid = plan.changes.count { $0.action.canBeValidated && !send($0, validates: true) }
        guard try keepsRecords(plan), invalid == 0, plan.problems.isEmpty else {
            console.error("Nothing was changed.")
            return false
        }
        let count = plan.changes.count
        let changes = "\(count) change\(count == 1 ? "" : "s")"
        guard count > 0, !isDry else {
            console.print(count == 0 ? "No changes." : "Dry run: \(changes) not applied.")
            return true
        }
        let applied = try apply(plan)
        console.print("Applied \(applied == count ? changes : "\(applied) of \(changes)").")
        return applied == count
    }

    /// Waits for the brokers that the file names, and for as many as its topics have replicas.
    private func awaitBrokers(_ seconds: Int) throws {
        let replicas = wanted.resources.compactMap(\.replicationFactor).max() ?? 1
        func missing(_ ids: [Int32]) -> ClusterSpec.Resource? {
            wanted.resources.first {
                if case .broker(let id?) = $0.owner { !ids.contains(id) } else { false }
            }
        }
        let ids = try cluster.brokers(waiting: seconds) {
            $0.count >= replicas && missing($0) == nil
        }
        guard let broker = missing(ids) else { return }
        throw ClusterFileError(
            broker.line,
            "The \(broker.owner) is not running; the live brokers are \(ids). Correct the ID, or "
                + "add --wait.")
    }

    private func checkClusterID() throws {
        guard let (id, line) = wanted.cluster else { return }
        let found = try cluster.session.call { try await $0.describeCluster() }.clusterID
        guard found != id else { return }
        throw ClusterFileError(
            line,
            "The file is for the cluster \(id), not \(found). Correct --bootstrap-server or "
                + "'clusterId'.")
    }

    /// Returns false, and reports why, if pruning may delete records of a topic that the user has
    /// not named. An omission is too weak a request: the file may be cut off or have a typo.
    private func keepsRecords(_ plan: ClusterPlan) throws -> Bool {
        let names = plan.changes.compactMap(\.endangeredTopic).filter { !expendable.contains($0) }
        guard !names.isEmpty else { return true }
        var filled: Set<String> = []
        try cluster.retrying { filled = try cluster.topicsWithRecords(among: names) }
        guard !filled.isEmpty else { return true }
        report(
            wanted.sections[.topics] ?? 1,
            "Pruning would delete topics that hold records, or reset their retention. Complete the "
                + "file, or add --allow-data-loss \(filled.sorted().joined(separator: ","))")
        return false
    }

    private func read() throws -> ClusterSpec {
        let pruned = options.pruning.compactMap { ClusterSpec.Section(rawValue: $0.rawValue) }
        return try cluster.state(for: wanted, all: Set(pruned))
    }

    /// Authenticates with the passwords of existing credentials. If the listener offers only one
    /// mechanism, its result also counts for the user's other credential with that password.
    private mutating func comparePasswords(_ current: ClusterSpec) throws {
        let existing = Set(current.credentials.map(\.account))
        let known = wanted.credentials.filter { existing.contains($0.account) }
        for own in UTF8Dictionary(grouping: known, by: \.account.user).valuesSortedByKey() {
            for credential in own {
                guard let password = credential.password?.value else { continue }
                var matches: Bool?
                try cluster.retrying {
                    matches = try cluster.accepts(password, for: credential.account)
                }
                guard let matches else { continue }
                for other in own where other.password?.value == password {
                    let isTested = other.account == credential.account
                    if isTested || options.passwordMatches[other.account] == nil {
                        options.passwordMatches[other.account] = matches
                    }
                }
            }
        }
    }

    /// Returns the number of changes that were made. After a failure, nothing is deleted.
    private func apply(_ plan: ClusterPlan) throws -> Int {
        let last = plan.changes.filter(plan.changesOwnPassword)
        let first = plan.changes.dropLast(last.count)
        let additions = first.filter { $0.sign != "-" }
        var applied = additions.count { $0.acl == nil && send($0) }
        applied += createACLs(additions.filter { $0.acl != nil })
        if applied == additions.count {
            applied += first.count { $0.sign == "-" && send($0) }
        }
        guard applied == first.count else {
            console.error("Correct the errors, and run the command again to apply the rest.")
            return applied
        }
        try awaitVisibility()
        return applied + last.count { send($0) }
    }

    /// Creates ACLs together, because the first one on a resource may deny access to all other
    /// users. Returns the number that were created.
    private func createACLs(_ changes: [ClusterPlan.Change]) -> Int {
        var created = 0
        for batch in changes.batches(of: Self.aclBatchSize) {
            let rules = batch.compactMap(\.acl)
            var results: [Result<Void, ClientError>] = []
            do {
                try cluster.retrying {
                    results = try cluster.session.call { try await $0.createACLs(rules) }
                }
            } catch { report(batch[0].line, "Cannot create \(batch.count) ACLs: \(error.cause)") }
            for (change, result) in zip(batch, results) {
                if case .failure(let error) = result { report(change, error) } else { created += 1 }
            }
        }
        return created
    }

    /// Waits until a broker reports the new state, so that the next command finds it.
    private func awaitVisibility() throws {
        var options = options
        options.updatesSecrets = false
        options.passwordMatches = [:]
        let deadline = Deadline(milliseconds: ClusterConnection.propagationTimeout)
        while true {
            let rest = ClusterPlan(from: try read(), to: wanted, options)
            if let problem = rest.problems.first { throw problem }
            guard let change = rest.changes.first(where: { !rest.changesOwnPassword($0) }) else {
                return
            }
            guard !deadline.hasPassed else {
                throw ClusterFileError(
                    change.line,
                    "The cluster accepted the changes, but still differs in: \(change.subject) "
                        + "\(change.details.joined(separator: ", ")). Check the user's permission "
                        + "to describe it, and run the command again.")
            }
            Clocks.pause(milliseconds: 100)
        }
    }

    /// Returns whether the cluster accepts a change, and otherwise reports the error.
    private func send(_ change: ClusterPlan.Change, validates: Bool = false) -> Bool {
        do {
            try cluster.retrying {
                try cluster.session.call {
                    try await change.action.send($0, validateOnly: validates)
                }
            }
            return true
        } catch {
            report(change, error)
            return false
        }
    }

    private func report(_ change: ClusterPlan.Change, _ error: any Error) {
        let settings = change.action.settings
        var cause = error.cause
        for setting in settings.values where setting.isSecret {
            // The cluster may quote a value without its whitespace, or one element of a list.
            let parts = (setting.value ?? "").split(separator: ",").map { String($0).javaTrimmed }
            for part in parts where !part.isEmpty { cause.replace(part, with: "(hidden)") }
        }
        let named = settings.filter { error.cause.contains($0.key) }
            .max { ($0.key.count, $0.key) < ($1.key.count, $1.key) }
        report(named?.value.line ?? change.line, "\(change.subject): \(cause)")
    }

    private func report(_ line: Int, _ message: String) {
        console.error("\(path), line \(line): \(message)")
    }
}

extension ClusterPlan.Change {
    /// The ACL that the change creates, if it creates one.
    fileprivate var acl: AccessRule? {
        if case .createACL(let acl) = action { AccessRule(acl) } else { nil }
    }
}
