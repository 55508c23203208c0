import BrokerMetrics
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Logs and counts the damage that a node finds in its replicas, and the data that it sets aside.
/// It queues damaged replicas for `ReplicaRepairs`, and holds their status.
///
/// Any thread may use it, also while it holds a partition's lock.
final class DamageReports: @unchecked Sendable {
    // Sendable: the variables are accessed only with `lock` held.
    let retained: RetainedFiles
    private let lock: any PartitionLock
    private let report: @Sendable (NodeEvent) -> Void
    private var counts = (damage: 0, records: 0, bytes: 0, repaired: 0, fetched: 0, lost: 0)
    private var queued: Set<TopicPartition> = []
    private var statuses: [TopicPartition: [RepairStatus]] = [:]
    /// The damage that has been logged, because clients retry a failed read without a pause.
    private var reported: Set<String> = []
    private static let maxRemembered = 1000

    init(_ environment: NodeEnvironment) {
        lock = environment.makeLock()
        report = environment.report
        retained = environment.retainedFiles
    }

    /// Reports the findings from opening a log. The first view that has it starts the repairs.
    func opened(_ log: PartitionLog) {
        if let found = log.setAside {
            retained.track(log.directory, bytes: found.bytes)
            lock.locked { counts.bytes += found.bytes }
            report(NodeEvent(found))
        }
        if log.hadSetAside { retained.track(log.directory) }
        for reason in log.ignoredFiles {
            report(.recovery(.fileIgnored(path: log.directory, reason: reason)))
        }
        for reason in log.knownDamage { _ = readFailed(.corrupt(reason), in: log.topicPartition) }
    }

    /// Counts the findings from replaying a journal.
    func count(_ replay: JournalReplay.Result) {
        lock.locked {
            counts.damage += replay.damage?.frames ?? 0
            for files in replay.setAside { counts.bytes += files.bytes }
        }
        for files in replay.setAside { retained.track(files.log, bytes: files.bytes) }
    }

    /// Counts a sole replica that lacks committed records, which nothing can repair.
    func lost() { lock.locked { counts.damage += 1 } }

    /// Reports `error` if it means damage. Returns the tickets to wake, which start the repair.
    func readFailed(_ error: LogError, in partition: TopicPartition) -> [WaitTicket] {
        guard case .corrupt(let reason) = error else { return [] }
        let isNew = lock.locked {
            counts.damage += 1
            queued.insert(partition)
            if reported.count == Self.maxRemembered { reported = [] }
            return reported.insert(reason).inserted
        }
        if isNew { report(.log(.damaged(partition, reason: reason))) }
        return [WaitTicket.repairs]
    }

    /// The tickets to wake, for a caller that could not pass on the result of `readFailed`.
    var pendingWakes: [WaitTicket] { lock.locked { queued.isEmpty } ? [] : [WaitTicket.repairs] }

    /// Reports damage that no read of `log` has thrown; see `PartitionLog.suspect`. Returns the
    /// tickets to wake. The caller holds the partition's lock.
    func suspect(_ log: PartitionLog, at offset: Offset, reason: String, rewrites: Bool)
        -> [WaitTicket]
    {
        log.suspect(at: offset, reason: reason, rewrites: rewrites)
        return readFailed(.corrupt(reason), in: log.topicPartition)
    }

    /// Reports the damage that a read has recorded in `log`, unless its repair has started. Returns
    /// the tickets to wake. The caller holds the partition's lock.
    func reportFindings(of log: PartitionLog) -> [WaitTicket] {
        guard log.hasDamage, log.failure == nil else { return [] }
        let partition = log.topicPartition
        if lock.locked({ statuses[partition] != nil || queued.contains(partition) }) {
            return pendingWakes
        }
        return log.knownDamage.flatMap { readFailed(.corrupt($0), in: partition) }
    }

    // MARK: Repairs

    /// The repairs in progress, ordered by partition and segment.
    var repairs: [RepairStatus] {
        lock.locked { statuses }.values.joined()
            .sorted { ($0.partition, $0.segment) < ($1.partition, $1.segment) }
    }

    /// Dequeues the reported replicas that `view` has. A later view may have the others.
    func takeQueued(in view: BrokerView) -> [TopicPartition] {
        lock.locked {
            let found = queued.filter { view.topic(named: $0.topic)?[$0.partition] != nil }
            queued.subtract(found)
            return found.sorted()
        }
    }

    /// Replaces the status of a partition's repairs.
    func publish(_ repairs: [RepairStatus], of partition: TopicPartition) {
        lock.locked { statuses[partition] = repairs.isEmpty ? nil : repairs }
    }

    /// Counts the bytes that a repair has received.
    func countFetched(_ bytes: Int) { lock.locked { counts.fetched += bytes } }

    /// Reports a completed repair.
    func repaired(_ repair: RepairStatus, fetchedBytes: Int, lost: [Range<Offset>], kept: SetAside?)
    {
        lock.locked {
            counts.repaired += 1
            counts.lost += lost.reduce(0) { $0 + Int($1.upperBound - $1.lowerBound) }
            counts.bytes += kept?.bytes ?? 0
            reported.remove(repair.reason)
        }
        if let kept { retained.track(kept.log) }
        let events: [RepairEvent] =
            lost.map { .lossAccepted(repair.partition, offsets: $0, kept: kept?.directory) }
            + [.repaired(repair.partition, segment: repair.segment, fetchedBytes: fetchedBytes)]
        for event in events { report(.log(.repair(event))) }
    }

    // MARK: Replication

    /// Reports records that a follower has set aside, because `leader` lacks them.
    func setAside(
        _ records: PartitionReplica.SetAsideRecords, of partition: TopicPartition, leader: BrokerID
    ) {
        lock.locked {
            counts.records += Int(records.offsets.upperBound - records.offsets.lowerBound)
            counts.bytes += records.files.bytes
        }
        retained.track(records.files.log)
        report(
            .replication(
                .recordsSetAside(
                    partition, leader: leader.rawValue, offsets: records.offsets,
                    highWatermark: records.highWatermark, kept: records.files.directory)))
    }

    /// Reports that a follower copies a log again, and the directory that keeps its old one.
    func outdated(_ partition: TopicPartition, leader: BrokerID, kept: SetAside?) {
        lock.locked { counts.bytes += kept?.bytes ?? 0 }
        report(.replication(.outdated(partition, leader: leader.rawValue, kept: kept?.directory)))
    }

    /// Takes a replica offline if it violates an invariant. Returns the requests to wake. The
    /// caller holds the partition's lock.
    func check(_ replica: PartitionReplica) -> [WaitTicket] {
        guard let (violation, wakes) = replica.failIfInconsistent() else {
            return reportFindings(of: replica.log)
        }
        lock.locked { counts.damage += 1 }
        report(.replication(.inconsistent(replica.log.topicPartition, reason: violation)))
        return wakes
    }

    /// The counts as metrics.
    var families: [MetricFamily] {
        let (counts, statuses) = lock.locked { (self.counts, self.statuses) }
        func counter(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
            MetricFamily(MetricName(name), .counter, help, value)
        }
        return [
            counter(
                "martlet_log_damage_errors_total",
                "Reads and checks that found a replica's records damaged or missing.", counts.damage
            ),
            counter(
                "martlet_set_aside_records_total",
                "Offsets that followers set aside because their leader lacked them.", counts.records
            ),
            counter(
                "martlet_set_aside_bytes_total",
                "Bytes that followers and recovery moved to set-aside directories.", counts.bytes),
            counter(
                "martlet_repaired_segments_total", "Damaged segments that were rewritten.",
                counts.repaired),
            counter(
                "martlet_repair_fetched_bytes_total",
                "Bytes that repairs read from other replicas or the remote store.", counts.fetched),
            counter(
                "martlet_repair_lost_offsets_total",
                "Damaged offsets whose loss an operator accepted.", counts.lost),
            MetricFamily(
                MetricName("martlet_damaged_replicas"), .gauge,
                "Replicas with a segment that awaits its repair.", statuses.count),
            MetricFamily(
                MetricName("martlet_blocked_repairs"), .gauge,
                "Damaged segments whose last attempt at a repair failed.",
                statuses.values.joined().count { $0.state == .blocked }),
        ]
    }
}
