import KafkaProtocol
import KafkaWire

/// Chooses the leader of a leaderless partition from the reports of its replicas. ADR 57 has the
/// rules and their proof.
struct LogComparison {
    /// The result of a comparison.
    enum Verdict: Equatable {
        /// `isProven` is whether the leader is known to have all committed records.
        case elect(Int32, isProven: Bool)
        /// The election needs these replicas. If there are none, it needs an operator.
        case wait(for: [Int32])
    }

    private typealias Log = (broker: Int32, report: LogReport)

    private let partition: PartitionImage
    private let rules: ElectionRules
    /// The current reports, including those of replicas that cannot lead.
    private let reports: [Int32: LogReport]
    /// Whether the grace period for further reports has ended.
    private let isOverdue: Bool
    /// The replicas that may lead, and those of them that have reported, in assignment order.
    private let available: [Int32]
    private let logs: [Log]

    init(
        _ partition: PartitionImage, rules: ElectionRules, reports: [Int32: LogReport],
        isOverdue: Bool
    ) {
        self.partition = partition
        self.rules = rules
        self.reports = reports
        self.isOverdue = isOverdue
        available = partition.replicas.filter { rules.mayLead($0, partition) }
        logs = available.compactMap { broker in reports[broker].map { (broker, $0) } }
    }

    /// The replicas that are offline, or whose report is outstanding.
    private var missing: [Int32] {
        partition.replicas.filter {
            !available.contains($0) || (reports[$0] == nil && rules.reportsLogs($0))
        }
    }

    /// Returns whether there is evidence that a replica has lost records.
    private func isShort(_ broker: Int32) -> Bool {
        guard let report = reports[broker] else { return false }
        return report.condition.contains(.shortened)
            || reports.contains { refutes(($0.key, $0.value), (broker, report)) }
    }

    /// Returns whether `log` shows that `other` lacks committed records. A log that retention has
    /// emptied has no leader epoch, so its offsets may predate an unclean election. Unless it was
    /// among the last in sync, they do not outweigh the records of a replica that was.
    private func refutes(_ log: Log, _ other: Log) -> Bool {
        let mayBeStale = log.report.epochs.isEmpty && !partition.reliesOnPast(of: log.broker)
        let isCurrent = !other.report.epochs.isEmpty && partition.reliesOnPast(of: other.broker)
        return log.report.refutes(other.report) && !(mayBeStale && isCurrent)
    }

    /// The logs that are known to have all committed records.
    private var complete: [Log] {
        logs.filter { broker, report in
            (partition.lists.isr.contains(broker) || partition.lists.eligible.contains(broker))
                && (rules.restart(of: broker).isTrusted || !report.condition.contains(.restarted))
                && !isShort(broker)
        }
    }

    /// The replica that Apache Kafka would elect now, as the last one that led or was in sync.
    private var lastLeader: Int32? {
        let last = partition.lists.isr.isEmpty ? partition.lastKnownELR : partition.isr
        let missing = missing
        guard last.count == 1, available.contains(last[0]), !missing.contains(last[0]),
            !partition.lists.eligible.contains(where: missing.contains)
        else { return nil }
        return last[0]
    }

    // MARK: Ranking

    /// The most complete log.
    ///
    /// The latest epoch alone does not identify it: a leader can commit records of an earlier epoch
    /// while a deposed leader keeps others at their offsets. So the choice starts from a log that
    /// had all committed records, and considers only the logs that continue it.
    private var best: Log? {
        if PlantedBug.electedShortest.isPlanted {
            return logs.min { $0.report.end < $1.report.end }
        }
        let unrefuted = logs.filter { log in !logs.contains { refutes($0, log) } }
        let former = unrefuted.filter { partition.reliesOnPast(of: $0.broker) }
        guard let base = latest(of: complete) ?? latest(of: former) else {
            return latest(of: unrefuted)
        }
        return latest(of: [base] + unrefuted.filter { $0.report.extends(base.report) })
    }

    /// Returns the log with the latest last record. Among equals, it is the first undamaged one.
    private func latest(of logs: [Log]) -> Log? {
        func rank(_ report: LogReport) -> (Int32, Int64, Int) {
            (report.lastEpoch, report.end, report.condition.contains(.damaged) ? 0 : 1)
        }
        return logs.min { rank($0.report) > rank($1.report) }
    }

    // MARK: Verdicts

    /// Returns the verdict for an election that no operator has requested.
    ///
    /// - Parameter isStarting: Whether a broker is running, but still fenced.
    func automatic(allowsUnclean: Bool, isStarting: (Int32) -> Bool) -> Verdict {
        let missing = missing
        let complete = complete
        let best = best
        if let best, PlantedBug.hastyElection.isPlanted {
            return .elect(best.broker, isProven: true)
        }
        if let best, !complete.isEmpty {
            // A second log exposes a loss that a restarted broker cannot detect.
            let isConfirmed = isOverdue && partition.replicas.count - missing.count > 1
            let isCurrent = complete.contains { !$0.report.condition.contains(.restarted) }
            if missing.isEmpty || isConfirmed || isCurrent {
                return .elect(best.broker, isProven: true)
            }
        }
        if allowsUnclean {
            let isCurrent = best?.report.condition.contains(.restarted) == false
            return missing.isEmpty || isOverdue || isCurrent ? unclean() : .wait(for: missing)
        }
        guard let last = lastLeader else { return .wait(for: missing) }
        let isSuspect = isShort(last) || rules.restart(of: last).contains(.doubtful)
        let mayElect =
            isSuspect
            ? logs.count == partition.replicas.count || (missing.isEmpty && !isShort(last))
            : missing.isEmpty || (isOverdue && !missing.contains(where: isStarting))
        guard mayElect else { return .wait(for: missing) }
        guard let best, reports[last] != nil else { return .elect(last, isProven: false) }
        return .elect(best.broker, isProven: !complete.isEmpty)
    }

    /// Returns the verdict for an election that may lose records.
    func unclean() -> Verdict {
        guard let first = available.first else { return .wait(for: missing) }
        let outstanding = missing.filter(available.contains)
        guard outstanding.isEmpty || isOverdue || available.count == 1 else {
            return .wait(for: outstanding)
        }
        guard let best else { return .elect(first, isProven: false) }
        guard complete.isEmpty else { return .elect(best.broker, isProven: true) }
        // An unknown log is better than one that is known to be short or empty.
        let isPoor = isShort(best.broker) || best.report.end == 0
        let rivals = available.filter { reports[$0] == nil || ($0 == best.broker && !isPoor) }
        let leader = rivals.first(where: partition.reliesOnPast) ?? rivals.first ?? best.broker
        return .elect(leader, isProven: false)
    }

    /// Returns the records that elect `leader`. The first corrects the ELR or ISR, from which every
    /// node derives whether the election is clean.
    func records(electing leader: Int32, isProven: Bool, in topic: TopicImage) -> [MetadataRecord] {
        var first = PartitionChangeRecord(partitionID: partition.id, topicID: topic.id)
        var eligible = partition.eligibleLeaderReplicas.filter { isProven && !isShort($0) }
        if isProven, partition.lists.isr.isEmpty, rules.options.eligibleLeaderReplicas {
            if !eligible.contains(leader) { eligible = (eligible + [leader]).sorted() }
        } else if isProven, partition.isr != [leader] {
            first.isr = [leader]
        }
        if eligible != partition.eligibleLeaderReplicas { first.eligibleLeaderReplicas = eligible }
        var change = rules.changes(in: topic)(partition.applying(first))
        change.election = .compared(leader, isUnclean: !isProven && partition.isr != [leader])
        return [first.changesNothing ? nil : first, change.record()].compactMap { record in
            record.map { .partitionChangeRecord($0) }
        }
    }
}
