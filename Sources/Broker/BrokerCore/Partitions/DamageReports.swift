import BrokerMetrics
import KafkaReplication
import KafkaWire
import LogStorage

/// Logs and counts the damage that a node finds in its replicas, and the data that it sets aside.
/// Any thread may use it, also while it holds a partition's lock.
final class DamageReports: @unchecked Sendable {
    // Sendable: the counts and `reported` are accessed only with `lock` held.
    private let lock: any PartitionLock
    private let report: @Sendable (NodeEvent) -> Void
    private var counts = (damage: 0, records: 0, bytes: 0)
    /// The damage that has been logged, because clients retry a failed read without a pause.
    private var reported: Set<String> = []
    private static let maxRemembered = 1000

    init(_ environment: NodeEnvironment) {
        lock = environment.makeLock()
        report = environment.report
    }

    /// Reports the findings from opening a log.
    func opened(_ log: PartitionLog) {
        if let found = log.setAside {
            lock.locked { counts.bytes += found.bytes }
            report(NodeEvent(found))
        }
        for reason in log.ignoredFiles {
            report(.recovery(.fileIgnored(path: log.directory, reason: reason)))
        }
        for reason in log.knownDamage { readFailed(.corrupt(reason), in: log.topicPartition) }
    }

    /// Counts the findings from replaying a journal.
    func count(_ replay: JournalReplay.Result) {
        lock.locked {
            counts.damage += replay.damage?.frames ?? 0
            for files in replay.setAside { counts.bytes += files.bytes }
        }
    }

    /// Reports `error` if it means damage.
    func readFailed(_ error: LogError, in partition: TopicPartition) {
        guard case .corrupt(let reason) = error else { return }
        let isNew = lock.locked {
            counts.damage += 1
            if reported.count == Self.maxRemembered { reported = [] }
            return reported.insert(reason).inserted
        }
        if isNew { report(.log(.damaged(partition, reason: reason))) }
    }

    /// Reports records that a follower has set aside, because `leader` lacks them.
    func setAside(
        _ records: PartitionReplica.SetAsideRecords, of partition: TopicPartition, leader: BrokerID
    ) {
        lock.locked {
            counts.records += Int(records.offsets.upperBound - records.offsets.lowerBound)
            counts.bytes += records.files.bytes
        }
        report(
            .replication(
                .recordsSetAside(
                    partition, leader: leader.rawValue, offsets: records.offsets,
                    highWatermark: records.highWatermark, kept: records.files.directory)))
    }

    /// Takes a replica offline if it violates an invariant. Returns the requests to wake. The
    /// caller holds the partition's lock.
    func check(_ replica: PartitionReplica) -> [WaitTicket] {
        guard let (violation, wakes) = replica.failIfInconsistent() else { return [] }
        lock.locked { counts.damage += 1 }
        report(.replication(.inconsistent(replica.log.topicPartition, reason: violation)))
        return wakes
    }

    /// The counts as metrics.
    var families: [MetricFamily] {
        let counts = lock.locked { self.counts }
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
        ]
    }
}
