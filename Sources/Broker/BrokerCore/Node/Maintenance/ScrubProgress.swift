import BrokerMetrics
import KafkaText
import KafkaWire
import NodeStatus
import PartitionCells
import ReplicaComparison

/// The state of a node's scrubber, for metrics and tools. Any thread may use it.
///
/// A tool queries it with DescribeConfigs for a broker resource and the single key `configKey`. The
/// response has one entry for the scrubber and one for each repair and each verdict of a
/// comparison, with JSON values that `ScrubStatus` parses.
final class ScrubProgress: @unchecked Sendable {
    // Sendable: `published` is accessed only with `lock` held.
    static let configKey = "martlet.scrub.status"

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
    private let lock: any PartitionLock
    private var published = Status()

    init(_ options: NodeOptions, _ environment: NodeEnvironment) {
        directory = options.metadataDirectory
        isBroker = options.isBroker
        comparisons = isBroker ? ComparisonBoard(directory: directory, environment) : nil
        lock = environment.makeLock()
    }

    var status: Status {
        get { lock.locked { published } }
        set { lock.locked { published = newValue } }
    }

    /// Returns the entries of a DescribeConfigs response, for the topics that are visible.
    func entries(with repairs: [RepairStatus], isVisible: (_ topic: String) -> Bool)
        -> [(name: String, value: String)]
    {
        // In this order, a request that has ended is seen with the comparisons that it has started.
        let status = status
        let compared = comparisons?.status
        let verdicts = compared?.findings.sorted ?? []
        let topics = repairs.map(\.partition.topic) + verdicts.map(\.partition.name.topic)
        let own: JSONValue = [
            "request": status.request.map(JSONValue.string) ?? .null,
            "isRequestPending": .boolean(status.isRequestPending),
            "requestFindings": .integer(status.requested.findings),
            "requestFailures": .integer(status.requested.failures),
            "findings": .integer(status.totals.findings),
            "remainingBytes": status.remainingBytes.map { .integer($0) } ?? .null,
            "verifiedMs": .integer(status.verifiedMs), "isOverdue": .boolean(status.isOverdue),
            "isComparing": .boolean(compared?.isComparing ?? false),
            "recopied": .integer(compared?.recopiedCount ?? 0),
            "hidden": .integer(topics.count { !isVisible($0) }),
        ]
        var entries = [(name: Self.configKey, value: own.description)]
        for repair in repairs where isVisible(repair.partition.topic) {
            let name = "\(Self.configKey).\(repair.partition).\(repair.segment)"
            entries.append((name, Self.json(repair)))
        }
        for verdict in verdicts where isVisible(verdict.partition.name.topic) {
            let name = "\(Self.configKey).\(verdict.partition.name)"
            entries.append((name, verdict.json.description))
        }
        return entries
    }

    private static func json(_ repair: RepairStatus) -> String {
        // Older versions of the response limit a value to 32,767 bytes.
        let ranges = OffsetRanges.text(repair.ranges.prefix(100))
        let value: JSONValue = [
            "topic": .string(repair.partition.topic),
            "partition": .integer(repair.partition.partition),
            "segment": .integer(repair.segment.rawValue),
            "offsets": .string(ranges),
            "state": .string(repair.state.rawValue), "reason": .string(repair.reason),
            "obstacle": repair.obstacle.map(JSONValue.string) ?? .null,
            "bytesDone": .integer(repair.bytesDone), "bytesTotal": .integer(repair.bytesTotal),
            "losses": .array(repair.lossNames.prefix(100).map(JSONValue.string)),
        ]
        return value.description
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
