import DequeModule
import KafkaWire
import NodeStatus

/// Compares a broker's replicas with those of other brokers, one partition at a time, serves their
/// requests, and keeps the verdicts (ADR 73). Without work or findings, it has no timer.
///
/// A partition is due on each of its replicas until one of them has compared it, so that neither an
/// election nor a reassignment makes a pass miss it.
package final class ComparisonAgent {
    /// The attempts, about eight seconds' worth, after which unavailable replicas are skipped.
    static let maxAttempts = 7
    private static let attemptBackoff = Backoff(first: 125, longest: 4000)
    /// How often the findings are checked for replicas that have returned or left, in ms.
    static let reviewMs: Int64 = 5000
    /// The pause between two comparisons for a replica that seems available, but is skipped again.
    private static let reviewBackoff = Backoff(first: reviewMs, longest: 3_600_000)
    /// The minimum time between two writes of the findings, in ms.
    private static let storeMs: Int64 = 250

    /// How often a replica that stays outvoted copies the records again. Each time takes space.
    static let maxRecopies = 2

    private struct Due {
        /// Of two causes, the later one in this list applies.
        enum Cause: Comparable {
            /// A skipped replica may have returned.
            case review
            /// A scrub has verified the local log.
            case schedule, request
            /// The local log or the set of replicas has changed.
            case change
        }
        var cause: Cause
        var since: ComparisonStart
        var attempts = 0
        var yields = 0
    }

    private unowned let host: any ComparisonHost
    private let sessions: ComparisonSessions
    private var findings: ComparisonFindings
    private var due: [ComparedPartition: Due] = [:]
    /// The due partitions that wait for a turn. It may list others too.
    private var ready: Deque<ComparedPartition> = []
    private var isComparing = false
    /// The callbacks of `compareNow`.
    private var waiters: [ComparedPartition: [() -> Void]] = [:]
    /// The repairs of the local replicas that have ended since the broker started.
    private var recopiedCount = 0
    /// The start of each partition's latest comparison that included all replicas.
    private var settled: [ComparedPartition: ComparisonStart] = [:]
    /// The reviews that have not made a verdict complete, and when the next one may run.
    private var reviews: [ComparedPartition: (count: Int, notBeforeNs: Int64)] = [:]
    private var isReviewScheduled = false
    /// The repairs of outvoted replicas, and how many have started since the last clean verdict.
    private var recopies: [ComparedPartition: Recopy] = [:]
    private var recopyCounts: [ComparedPartition: Int] = [:]
    /// The changes of `findings`, and how many of them are stored.
    private var changes = (made: 0, stored: 0)
    private var isStoring = false

    /// Starts with the stored findings, which it keeps until `resume`.
    package init(_ host: any ComparisonHost, findings: ComparisonFindings) {
        self.host = host
        sessions = ComparisonSessions(host)
        self.findings = findings
    }

    // MARK: Events

    /// Compares the partitions of the stored verdicts again. Call it once the metadata is current.
    package func resume() {
        for verdict in findings.sorted {
            protectRecords(of: verdict.partition)
            add(verdict.partition, .change)
            scheduleReview()
        }
        advance()
    }

    /// Compares a partition before any other, and calls `then` once the verdict is published.
    package func compareNow(_ partition: ComparedPartition, then: @escaping () -> Void) {
        waiters[partition, default: []].append(then)
        add(partition, .change)
        ready.prepend(partition)
        advance()
    }

    /// Compares the partitions that a scrub has verified, unless another broker has done so since
    /// the request or, for a scheduled pass, recently.
    ///
    /// - Parameter topic: the only topic of the scrub, if it had one.
    package func startPass(over partitions: [ComparedPartition], topic: String?, isRequested: Bool)
    {
        let settings = host.settings
        let recentNs = (settings.intervalMs / 10 * 9).saturatingProduct(1_000_000)
        if topic == nil {
            let known = Set(partitions)
            settled = settled.filter { known.contains($0.key) }
        }
        for partition in partitions {
            let isSettled = settled[partition].map {
                isRequested
                    ? $0.request == settings.request : host.nowNs - $0.monotonicNs < recentNs
            }
            if isSettled != true { add(partition, isRequested ? .request : .schedule) }
        }
        if !due.isEmpty {
            let isOther = findings.pass.map { $0.topic != topic } ?? false
            setPass(.init(topic: isOther ? nil : topic))
        }
        advance()
    }

    /// Serves a request of a coordinator, and calls `respond` exactly once.
    package func serve(_ request: ComparisonRequest, respond: @escaping (ComparisonReply) -> Void) {
        if case .end(let verdict?) = request.step, let start = sessions.start(of: request) {
            record(verdict, from: start)
            publish()
        }
        perform(request, respond)
    }

    private func perform(
        _ request: ComparisonRequest, _ respond: @escaping (ComparisonReply) -> Void
    ) {
        let differedFrom = findings.verdicts[request.partition]?.firstDifference
        sessions.serve(request, differedFrom: differedFrom, respond)
    }

    // MARK: The queue

    private func add(_ partition: ComparedPartition, _ cause: Due.Cause) {
        guard let known = due[partition] else {
            due[partition] = Due(cause: cause, since: ComparisonStart(host))
            return ready.append(partition)
        }
        // A partition keeps its attempts, so that frequent passes cannot delay its verdict.
        due[partition]?.since = ComparisonStart(host)
        due[partition]?.cause = max(known.cause, cause)
    }

    private func advance() {
        while !isComparing, let partition = ready.popFirst() {
            guard let item = due[partition] else { continue }
            guard let replicas = host.replicas(of: partition) else {
                due[partition] = nil
                reviewRemoved(partition)
                continue
            }
            guard isWanted(partition, among: replicas.map(\.broker)) else { continue }
            compare(partition, on: replicas, item)
        }
        publish()
    }

    private func compare(
        _ partition: ComparedPartition, on replicas: [ReplicaStanding], _ item: Due
    ) {
        isComparing = true
        let start = ComparisonStart(host)
        let isLast = item.cause == .review || item.attempts + 1 >= Self.maxAttempts
        let comparison = Comparison(
            of: partition, on: replicas, isLastAttempt: isLast, host: host,
            send: { [self] request, broker, then in
                guard broker == host.nodeID else {
                    return host.send(request, to: broker, then: then)
                }
                perform(request, then)
            },
            isWanted: { [self] in
                isWanted(partition, among: $0) && (waiters.isEmpty || waiters[partition] != nil)
            },
            then: { [self] outcome in
                // An attempt can end without any I/O, and must then not nest the next one.
                host.inBackground({}) { [self] in
                    finish(partition, outcome, from: start)
                    isComparing = false
                    advance()
                }
            })
        comparison.start()
    }

    /// Drops a partition if its scrub was turned off, or if it is reviewed and the skipped replicas
    /// are not among `brokers`. Returns whether it is still due.
    private func isWanted(_ partition: ComparedPartition, among brokers: [BrokerID]) -> Bool {
        let skipped = findings.verdicts[partition]?.skipped ?? []
        let isWanted =
            switch due[partition]?.cause {
            case .review: skipped.contains { brokers.contains($0.broker) }
            case .schedule: host.settings.intervalMs > 0
            case .request: host.settings.request != nil
            case .change: true
            case nil: false
            }
        if !isWanted { due[partition] = nil }
        return isWanted
    }

    private func finish(
        _ partition: ComparedPartition, _ outcome: Comparison.Outcome, from start: ComparisonStart
    ) {
        switch outcome {
        case .concluded(let verdict): record(verdict, from: start)
        case .yielded: due[partition]?.yields += 1
        case .interrupted: due[partition]?.attempts += 1
        }
        guard let item = due[partition] else { return }
        host.after(ms: Self.attemptBackoff.delay(after: item.attempts + item.yields)) { [self] in
            if waiters[partition] == nil {
                ready.append(partition)
            } else {
                ready.prepend(partition)
            }
            advance()
        }
    }

    // MARK: Verdicts

    private func record(_ result: ComparisonVerdict, from start: ComparisonStart) {
        let partition = result.partition
        let isComplete = result.skipped.isEmpty
        settled[partition] = isComplete ? start : nil
        if let item = due[partition],
            start.monotonicNs >= item.since.monotonicNs
                || item.cause != .change && isComplete && start.request == item.since.request
        {
            due[partition] = nil
        }
        if isComplete { reviews[partition] = nil }
        if !result.differences.isEmpty { host.log(of: partition)?.distrustUploads() }
        let previous = findings.verdicts[partition] ?? ComparisonVerdict(partition: partition)
        var result = result
        // A later majority may consist of one side and its copies.
        if previous.isUndecided { result.outvoted = [] }
        let obstacle = repair(after: result)
        // The other replicas report the result, and no other broker knows of the stray.
        guard previous.stray == nil else { return }
        var verdict = result
        verdict.obstacle = obstacle
        // A difference stands until the replicas on both sides have been compared again.
        let absent = result.skipped.map(\.broker)
        let standing = previous.differences.filter {
            $0.groups.joined().contains(where: absent.contains)
        }
        if verdict.differences.isEmpty { verdict.differences = standing }
        if !standing.isEmpty, verdict.outvoted.isEmpty { verdict.outvoted = previous.outvoted }
        if verdict != previous { host.report(verdict, after: previous) }
        setVerdict(verdict.isClean ? nil : verdict, of: partition)
        // The partition may have left and returned between two reviews.
        if verdict.differences.isEmpty { reviewStray(of: previous) }
    }

    private func setVerdict(_ verdict: ComparisonVerdict?, of partition: ComparedPartition) {
        defer { protectRecords(of: partition) }
        if verdict == nil {
            reviews[partition] = nil
            recopyCounts[partition] = nil
        } else {
            scheduleReview()
        }
        guard findings.verdicts[partition] != verdict else { return }
        findings.verdicts[partition] = verdict
        changes.made += 1
    }

    /// Marks the log with the first difference of its verdict. A log that was opened, moved or
    /// copied since has no mark.
    private func protectRecords(of partition: ComparedPartition) {
        host.log(of: partition)?.setDisputed(from: findings.verdicts[partition]?.firstDifference)
    }

    private func setPass(_ pass: ComparisonFindings.Pass?) {
        guard findings.pass != pass else { return }
        findings.pass = pass
        changes.made += 1
    }

    private func scheduleReview() {
        guard !exchange(&isReviewScheduled, with: true) else { return }
        host.after(ms: Self.reviewMs) { [self] in
            isReviewScheduled = false
            for verdict in findings.sorted {
                protectRecords(of: verdict.partition)
                if due[verdict.partition] == nil { review(verdict) }
            }
            if !findings.verdicts.isEmpty { scheduleReview() }
            advance()
        }
    }

    /// Makes a partition due if a replica that its verdict names has left or may have returned.
    private func review(_ verdict: ComparisonVerdict) {
        let partition = verdict.partition
        guard let replicas = host.replicas(of: partition), verdict.stray == nil else {
            return reviewRemoved(partition)
        }
        let named =
            verdict.skipped.map(\.broker) + verdict.differences.flatMap { $0.groups.joined() }
        guard named.allSatisfy(replicas.map(\.broker).contains) else {
            return add(partition, .change)
        }
        let available = replicas.filter { $0.isOnline && $0.isInSync }.map(\.broker)
        guard verdict.skipped.contains(where: { available.contains($0.broker) }) else {
            reviews[partition] = nil
            return
        }
        let (count, notBeforeNs) = reviews[partition] ?? (0, .min)
        guard host.nowNs >= notBeforeNs else { return }
        let pauseNs = Self.reviewBackoff.delay(after: count + 1) * 1_000_000
        reviews[partition] = (count + 1, host.nowNs + pauseNs)
        add(partition, .review)
    }

    /// Ends the verdict of a partition that has left this broker, unless it has a stray.
    private func reviewRemoved(_ partition: ComparedPartition) {
        guard let verdict = findings.verdicts[partition] else { return }
        if !reviewStray(of: verdict) { setVerdict(nil, of: partition) }
    }

    /// Keeps a difference for as long as a stray here may be its right side. The current replicas
    /// can agree, so that no other broker reports it. Returns whether such a stray is possible.
    @discardableResult
    private func reviewStray(of verdict: ComparisonVerdict) -> Bool {
        guard !verdict.differences.isEmpty, !verdict.outvoted.contains(host.nodeID) else {
            return false
        }
        let partition = verdict.partition
        scheduleReview()
        host.findStray(of: partition) { [self] path in
            let isAssigned = host.replicas(of: partition) != nil
            let current = findings.verdicts[partition]
            guard !isAssigned || current?.firstDifference == nil else { return }
            if let path {
                var kept = ComparisonVerdict(partition: partition)
                kept.differences = verdict.differences
                kept.stray = .init(broker: host.nodeID, path: path)
                setVerdict(kept, of: partition)
            } else if !isAssigned || current?.stray != nil {
                setVerdict(nil, of: partition)
            }
            publish()
        }
        return true
    }

    // MARK: Repairs

    /// Starts or cancels the repair of the local replica. Returns why it cannot proceed.
    private func repair(after verdict: ComparisonVerdict) -> String? {
        let partition = verdict.partition
        guard verdict.outvoted.contains(host.nodeID) else {
            if recopies[partition]?.hasStarted == false,
                !verdict.skipped.contains(where: { $0.broker == host.nodeID })
            {
                recopies.removeValue(forKey: partition)?.cancel()
            }
            return recopies[partition]?.obstacle
        }
        if let running = recopies[partition] { return running.obstacle }
        let count = recopyCounts[partition, default: 0]
        guard count < Self.maxRecopies else {
            return "it still differs after it has copied the records \(count) times"
        }
        guard let log = host.log(of: partition) else { return DigestScan.offline }
        let recopy = Recopy(verdict, log: log, isWhole: count > 0, host: host)
        recopies[partition] = recopy
        recopyCounts[partition] = count + 1
        run(recopy, of: partition)
        return nil
    }

    private func run(_ recopy: Recopy, of partition: ComparedPartition) {
        host.after(ms: Recopy.stepMs) { [self] in
            guard recopies[partition] === recopy else { return }
            if recopy.step() {
                run(recopy, of: partition)
            } else {
                recopies[partition] = nil
                if recopy.hasStarted { recopiedCount += 1 }
                add(partition, .change)
            }
            var verdict = findings.verdicts[partition]
            verdict?.obstacle = recopies[partition]?.obstacle
            setVerdict(verdict, of: partition)
            advance()
        }
    }

    // MARK: Status

    /// Stores and publishes the findings. Comparisons count as running until they are stored.
    private func publish() {
        if due.isEmpty { setPass(nil) }
        let isStored = changes.stored == changes.made
        let isRepairing = recopies.values.contains { $0.obstacle == nil }
        host.publish(
            ComparisonStatus(
                findings: findings, isComparing: !due.isEmpty || !isStored || isRepairing,
                recopiedCount: recopiedCount))
        for partition in waiters.keys.sorted() where due[partition] == nil {
            for waiter in waiters.removeValue(forKey: partition) ?? [] { waiter() }
        }
        guard !isStored, !exchange(&isStoring, with: true) else { return }
        host.store(findings) { [self, made = changes.made] in
            changes.stored = made
            publish()
            host.after(ms: Self.storeMs) { [self] in
                isStoring = false
                publish()
            }
        }
    }
}
