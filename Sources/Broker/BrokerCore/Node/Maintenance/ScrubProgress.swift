import BrokerMetrics
import KafkaWire
import NodeStatus
import PartitionCells
import ReplicaComparison

/// The state of a node's scrubber, for metrics and tools. Any thread may use it.
final class ScrubProgress: @unchecked Sendable {
    // Sendable: `published` is accessed only with `lock` held.

    /// The bytes read, the damaged files, and the files that could not be checked.
    struct Counts {
        var bytes = 0
        var findings = 0
        var failures = 0

        mutating func add(_ after: Counts, since before: Counts) {
            bytes += after.bytes - before.bytes
            findings += after.findings - before.findings
            failures += after.failures - before.failures
        }
    }

    struct Status {
        /// The value of `martlet.scrub.request` that the scrubber has accepted.
        var request: String?
        var isRequestPending = false
        /// The counts since the node started: for that request, and in total.
        var requested = Counts()
        var totals = Counts()
        /// `nil` unless a pass is running.
        var remainingBytes: Int?
        /// When the latest complete pass started, in milliseconds since 1970; 0 if unknown.
        var verifiedMs: Int64 = 0
        /// Whether the running pass has taken longer than `martlet.scrub.interval.ms`.
        var isOverdue = false
    }

    /// The directory of the scrubber's checkpoint.
    let directory: String
    let isBroker: Bool
    /// `nil` unless the node is a broker.
    let comparisons: ComparisonBoard?
    private let retained: RetainedFiles
    private let lock: any PartitionLock
    private var published = Status()

    init(_ options: NodeOptions, _ environment: NodeEnvironment) {
        directory = options.metadataDirectory
        isBroker = options.isBroker
        comparisons = isBroker ? ComparisonBoard(directory: directory, environment) : nil
        retained = environment.retainedFiles
        lock = environment.makeLock()
    }

    var status: Status {
        get { lock.locked { published } }
        set { lock.locked { published = newValue } }
    }

    /// Returns the status for tools, with the node's repairs.
    func report(with repairs: [RepairStatus]) -> ScrubStatus {
        // In this order, a request that has ended is seen with the comparisons that it has started.
        let status = status
        let compared = comparisons?.status
        var report = ScrubStatus()
        report.request = status.request
        report.isRequestPending = status.isRequestPending
        report.requestFindings = Int64(status.requested.findings)
        report.requestFailures = Int64(status.requested.failures)
        report.findings = Int64(status.totals.findings)
        report.remainingBytes = status.remainingBytes.map { Int64($0) }
        report.verifiedMs = status.verifiedMs == 0 ? nil : status.verifiedMs
        report.isOverdue = status.isOverdue
        report.damage = repairs.map(Self.damage)
        report.damagedJournals = retained.damagedJournals.keys.sorted()
        report.isComparing = compared?.isComparing ?? false
        report.recopied = Int64(compared?.recopiedCount ?? 0)
        report.verdicts = compared?.findings.sorted ?? []
        return report
    }

    private static func damage(_ repair: RepairStatus) -> ScrubStatus.Damage {
        // Older versions of the response limit a value to 32,767 bytes.
        let maxRanges = 100
        var damage = ScrubStatus.Damage(
            repair.partition, segment: repair.segment.rawValue, state: repair.state.rawValue,
            reason: repair.reason)
        damage.offsets = OffsetRanges.text(repair.ranges.prefix(maxRanges))
        damage.obstacle = repair.obstacle
        damage.bytesDone = Int64(repair.bytesDone)
        damage.bytesTotal = Int64(repair.bytesTotal)
        damage.losses = Array(repair.lossNames.prefix(maxRanges))
        return damage
    }

    /// The status as metrics.
    var families: [MetricFamily] {
        let status = status
        return [
            MetricFamily(
                MetricName("martlet_scrub_bytes_total"), .counter,
                "Bytes that the scrubber has read.", status.totals.bytes),
            MetricFamily(
                MetricName("martlet_scrub_findings_total"), .counter,
                "Files that failed verification.", status.totals.findings),
            MetricFamily(
                MetricName("martlet_scrub_failures_total"), .counter,
                "Files that the scrubber could not check.", status.totals.failures),
            MetricFamily(
                MetricName("martlet_scrub_remaining_bytes"), .gauge,
                "Bytes that the running pass has yet to verify.", status.remainingBytes ?? 0),
            MetricFamily(
                MetricName("martlet_scrub_verified_timestamp_seconds"), .gauge,
                "When the latest complete pass started; 0 if unknown.",
                Int(status.verifiedMs / 1000)),
            MetricFamily(
                MetricName("martlet_scrub_overdue"), .gauge,
                "1 while a pass has taken longer than the scrub interval.", status.isOverdue ? 1 : 0
            ),
        ] + (comparisons?.families ?? [])
    }
}
