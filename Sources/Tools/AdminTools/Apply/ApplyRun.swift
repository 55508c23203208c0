import ClusterFile
import KafkaText
import MartletClient
import ToolSupport

/// One application of files: it compares, prints, validates, changes and verifies.
struct ApplyRun {
    enum Outcome {
        /// The cluster matches the files, now or already.
        case matches
        /// A dry run has found changes that could be applied.
        case differs
        /// A change is impossible, or would lose records or access.
        case refused
        /// The cluster has rejected a change.
        case failed
    }

    /// The number of lost topics that are explained one by one.
    private static let maxExplainedLosses = 10

    let wanted: ClusterSpec
    var options: ClusterPlan.Options
    /// The names of the losses that the user permits.
    let expendable: Set<String>
    /// Whether the user vouches for the access that cannot be checked.
    let assumesAccess: Bool
    let isDry: Bool
    let cluster: ClusterConnection
    let console: Console

    mutating func run(waiting seconds: Int) throws -> Outcome {
        try awaitBrokers(seconds)
        try checkClusterID()
        let current = try read()
        try comparePasswords(current)
        var plan = ClusterPlan(from: current, to: wanted, options)
        try cluster.checkNewTopics(of: plan)
        let review = try cluster.retentionReview(of: plan, current)
        let losses = plan.minimizeLosses(review, except: expendable)
        for change in plan.changes {
            console.print("\(change.sign) \(change.subject)")
            for detail in change.details { console.print("    \(detail)") }
        }
        console.flush()
        for warning in plan.warnings { console.error("Warning: \(warning)") }
        for problem in plan.problems { report(problem.place, problem.message) }
        let invalid = plan.changes.count { $0.action.canBeValidated && !send($0, validates: true) }
        let isSafe = try invalid == 0 && keepsRecords(losses) && plan.problems.isEmpty
        guard try keepsAccess(plan, current, mayTest: isSafe && !isDry), isSafe else {
            console.error("Nothing was changed.")
            return invalid == 0 ? .refused : .failed
        }
        let count = plan.changes.count
        let changes = "\(count) change\(count == 1 ? "" : "s")"
        guard count > 0, !isDry else {
            console.print(count == 0 ? "No changes." : "Dry run: \(changes) not applied.")
            return count == 0 ? .matches : .differs
        }
        let applied = try apply(plan)
        console.print("Applied \(applied == count ? changes : "\(applied) of \(changes)").")
        return applied == count ? .matches : .failed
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
            broker.place,
            "The \(broker.owner) is not running; the live brokers are \(ids). Correct the ID, or "
                + "add --wait.")
    }

    private func checkClusterID() throws {
        guard let (id, place) = wanted.cluster else { return }
        let found = try cluster.session.call { try await $0.describeCluster() }.clusterID
        guard found != id else { return }
        throw ClusterFileError(
            place,
            "The file is for the cluster \(id), not \(found). Correct --bootstrap-server or "
                + "'clusterId'.")
    }

    /// Returns false, and reports why, if a loss concerns a topic that is not empty. A file alone
    /// is too weak a request: it may be cut off or have a typo.
    private func keepsRecords(_ losses: [RecordLoss]) throws -> Bool {
        let names = losses.filter(\.needsRecords).map(\.name)
        var filled: Set<String> = []
        if !names.isEmpty {
            try cluster.retrying { filled = try cluster.topicsWithRecords(among: names) }
        }
        let real = losses.filter { !$0.needsRecords || filled.contains($0.name) }
        guard !real.isEmpty else { return true }
        for loss in real.prefix(Self.maxExplainedLosses) { report(loss.place, loss.reason) }
        if expendable.contains(where: { $0.contains("*") }) {
            console.error("--allow-data-loss takes names, not wildcards.")
        }
        let permitted = expendable.filter { !$0.contains("*") }.union(real.map(\.name)).sorted()
            .joined(separator: ",")
        console.error(
            "The changes may delete records. Correct the file, or add --allow-data-loss "
                + permitted)
        return false
    }

    /// Returns false, and reports why, if the user or the nodes may lose their access.
    ///
    /// - Parameter mayTest: whether a temporary ACL may show if the user is a super user.
    private func keepsAccess(
        _ plan: ClusterPlan, _ current: ClusterSpec, mayTest: Bool
    ) throws -> Bool {
        guard AccessReview.isNeeded(for: plan) else { return true }
        let review = AccessReview(plan, from: current, to: wanted)
        var facts = try cluster.accessFacts(acls: plan.aclBatches.isEmpty ? nil : current.acls)
        var lockouts = review.lockouts(facts)
        if !lockouts.isEmpty, facts.mayBeSuperUser {
            facts.isSuperUser = true
            let ofSuperUser = review.lockouts(facts)
            if ofSuperUser != lockouts {
                if !mayTest {
                    console.error(
                        "Warning: Changes to ACLs may remove the access of the user who runs this "
                            + "command, unless it is in super.users. That is tested before they "
                            + "are applied.")
                }
                facts.isSuperUser = try !mayTest || cluster.testsAsSuperUser()
                lockouts = review.lockouts(facts)
            }
        }
        var isSafe = true
        for lockout in lockouts {
            if !lockout.isCertain, assumesAccess {
                console.error("Warning: \(lockout.place): \(lockout.message)")
                continue
            }
            let remedy = " If you know that the access remains, add --assume-access."
            report(lockout.place, lockout.message + (lockout.isCertain ? "" : remedy))
            isSafe = false
        }
        return isSafe
    }

    private func read() throws -> ClusterSpec { try cluster.state(for: wanted, pruning: options) }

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
        let batches = plan.aclBatches
        var applied = 0
        for deletes in [false, true] {
            let changes = first.filter { ($0.sign == "-") == deletes }
            let made =
                send(inOrder: changes.filter { $0.acl == nil })
                + send(aclBatches: batches.filter { ($0[0].sign == "-") == deletes })
            applied += made
            guard made == changes.count else {
                console.error("Correct the errors, and run the command again to apply the rest.")
                return applied
            }
        }
        try awaitVisibility()
        return applied + last.count { send($0) }
    }

    /// Returns the number of changes that were made. Changes of retention are safe
    /// only in their order, so they end with the first that fails.
    private func send(inOrder changes: [ClusterPlan.Change]) -> Int {
        var isInOrder = true
        return changes.count { change in
            guard case .configure = change.action, change.concernsRecords else {
                return send(change)
            }
            isInOrder = isInOrder && send(change)
            return isInOrder
        }
    }

    /// Creates or deletes ACLs together, because a part of them may deny the access that all of
    /// them allow. Returns the number of changes that were made.
    private func send(aclBatches batches: [[ClusterPlan.Change]]) -> Int {
        var made = 0
        for batch in batches {
            let rules = batch.compactMap(\.acl).map(AccessRule.init)
            let creates = batch[0].sign == "+"
            var results: [Result<Void, ClientError>] = []
            do {
                try cluster.retrying {
                    results = try cluster.session.call {
                        creates
                            ? try await $0.createACLs(rules)
                            : try await $0.deleteACLs(rules).map { $0.map { _ in } }
                    }
                }
            } catch {
                let verb = creates ? "create" : "delete"
                report(batch[0].place, "Cannot \(verb) \(batch.count) ACLs: \(error.cause)")
            }
            var accepted = 0
            for (change, result) in zip(batch, results) {
                if case .failure(let error) = result {
                    report(change, error)
                } else {
                    accepted += 1
                }
            }
            made += accepted
            guard accepted == batch.count else { break }
        }
        return made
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
                    change.place,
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
        report(named?.value.place ?? change.place, "\(change.subject): \(cause)")
    }

    private func report(_ place: Place, _ message: String) { console.error("\(place): \(message)") }
}
