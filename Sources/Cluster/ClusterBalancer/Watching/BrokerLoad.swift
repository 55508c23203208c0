import ClusterController
import KafkaText
import KafkaWire
import NodeStatus

/// One broker's report to the balancer: the response to `StatusKey.brokerLoad`.
package struct BrokerLoad: Equatable, Sendable {
    /// The partitions that a report lists.
    package enum Scope: String, Sendable {
        /// Those that the broker leads, and those of `moving`.
        case all
        /// The broker's replicas of the partitions that the balancer is moving.
        case moving
    }

    /// An online log directory whose size is known.
    package struct Directory: Equatable, Sendable {
        package let id: KafkaUUID
        /// The size of its file system, and the free part.
        package let totalBytes: Int64
        package let usableBytes: Int64
        package let isCordoned: Bool

        /// Creates an entry. `totalBytes` must be positive.
        package init(id: KafkaUUID, totalBytes: Int64, usableBytes: Int64, isCordoned: Bool) {
            self.id = id
            self.totalBytes = totalBytes
            self.usableBytes = usableBytes
            self.isCordoned = isCordoned
        }

        /// Returns the bytes that fit until the disk is `percent` full; negative if it is fuller.
        func room(upTo percent: Int64) -> Int64 { usableBytes - totalBytes * (100 - percent) / 100 }
    }

    /// The counters of one replica. They start again when its log is opened.
    package struct Replica: Equatable, Sendable {
        package let size: Int64
        /// The bytes that have been appended, and those that were sent to consumers.
        package let bytesIn: Int64
        package let bytesOut: Int64

        /// Creates an entry.
        package init(size: Int64, bytesIn: Int64, bytesOut: Int64) {
            self.size = size
            self.bytesIn = bytesIn
            self.bytesOut = bytesOut
        }
    }

    /// The number of rows in one entry, which must fit into a config value.
    private static let rowsPerEntry = 250
    /// The largest size that is believed, 16 TiB, so that sums over a cluster cannot overflow.
    private static let maxReplicaBytes: Int64 = 1 << 44

    package var directories: [Directory] = []
    /// The mean duration of produce requests in µs, if that is much longer than before the moves.
    package var slowedMicros: Int64?
    /// Whether the broker's remote store is not that of the cluster.
    package var hasWrongStore = false
    package var replicas: [BalancedPartition: Replica] = [:]
    /// The partitions whose replica here is damaged, or that are known to differ between replicas.
    package var damaged: Set<BalancedPartition> = []

    /// Creates an empty report.
    package init() {}

    /// The entries of the response: a summary, and then rows of one topic in each.
    package var entries: [StatusEntry] {
        let disks: [JSONValue] = directories.map {
            [
                "id": .string("\($0.id)"), "totalBytes": .integer($0.totalBytes),
                "usableBytes": .integer($0.usableBytes), "isCordoned": .boolean($0.isCordoned),
            ]
        }
        let summary = JSONValue.members([
            "directories": .array(disks), "slowedMicros": slowedMicros.map { .integer($0) },
            "hasWrongStore": .boolean(hasWrongStore),
        ])
        let counters = replicas.map {
            ($0.key, [$0.value.size, $0.value.bytesIn, $0.value.bytesOut])
        }
        let values =
            [summary] + Self.values("replicas", counters)
            + Self.values("damaged", damaged.map { ($0, []) })
        return values.enumerated().map {
            StatusKey.brokerLoad.entry("\($0)", value: $1.description)
        }
    }

    private static func values(_ name: String, _ rows: [(BalancedPartition, [Int64])])
        -> [JSONValue]
    {
        var values: [JSONValue] = []
        var rest = rows.sorted { ($0.0.topicID, $0.0.index) < ($1.0.topicID, $1.0.index) }[...]
        while let topicID = rest.first?.0.topicID {
            let next = rest.prefix(rowsPerEntry).prefix { $0.0.topicID == topicID }
            let table = JSONValue.rows(next.map { [Int64($0.0.index)] + $0.1 }) ?? []
            values.append(.object(JSONObject([("topicId", .string("\(topicID)")), (name, table)])))
            rest = rest.dropFirst(next.count)
        }
        return values
    }

    /// Parses the values of `entries`. Returns `nil` unless all are valid, because a report that
    /// lacks an entry could hide damage.
    package init?(entries: [String]) {
        guard let summary = entries.first.flatMap({ JSONFields($0) }),
            summary["directories"] != nil
        else { return nil }
        slowedMicros = summary.amount("slowedMicros")
        hasWrongStore = summary.flag("hasWrongStore")
        for fields in summary.objects("directories") {
            guard let id = fields.id("id"), let total = fields.amount("totalBytes"), total > 0,
                let usable = fields.amount("usableBytes")
            else { return nil }
            directories.append(
                Directory(
                    id: id, totalBytes: total, usableBytes: min(usable, total),
                    isCordoned: fields.flag("isCordoned")))
        }
        for entry in entries.dropFirst() {
            guard let fields = JSONFields(entry), let topicID = fields.id("topicId") else {
                return nil
            }
            read(fields, of: topicID)
        }
    }

    private mutating func read(_ fields: JSONFields, of topicID: KafkaUUID) {
        func partition(_ row: [Int64]) -> BalancedPartition {
            BalancedPartition(topicID: topicID, index: Int32(clamping: row[0]))
        }
        for row in fields.rows("replicas", width: 4) {
            replicas[partition(row)] = Replica(
                size: min(max(0, row[1]), Self.maxReplicaBytes), bytesIn: max(0, row[2]),
                bytesOut: max(0, row[3]))
        }
        damaged.formUnion(fields.rows("damaged", width: 1).map(partition))
    }
}

/// The reports of the brokers that have responded in one round.
struct ClusterLoad: Sendable {
    let brokers: [Int32: BrokerLoad]
    /// When they were requested, in monotonic ms.
    let atMs: Int64
    /// The partitions for which any of them reports damage.
    let damaged: Set<BalancedPartition>

    init(_ brokers: [Int32: BrokerLoad], atMs: Int64) {
        self.brokers = brokers
        self.atMs = atMs
        let isBlind = PlantedBug.balancerIgnoredDamage.isPlanted
        damaged = isBlind ? [] : Set(brokers.values.lazy.flatMap(\.damaged))
    }

    /// Returns whether one of a broker's disks is more than `percent` full.
    func isOverfull(_ broker: Int32, percent: Int64) -> Bool {
        brokers[broker]?.directories.contains { $0.room(upTo: percent) < 0 } == true
    }
}

/// A partition's size and traffic, from the last two reports of its leader.
struct PartitionSample: Sendable {
    /// The largest rate that is believed, in bytes per second.
    private static let maxRate = Double(1 << 36)

    private let leader: Int32
    private let counters: BrokerLoad.Replica
    private let atMs: Int64
    /// The bytes per second that are appended, and that consumers read. Until a leader has reported
    /// twice, they are those of the previous leader.
    private(set) var writeRate: Int64
    private(set) var readRate: Int64

    var size: Int64 { counters.size }

    /// Returns `nil` if the leader has not reported the partition.
    init?(_ partition: BalancedPartition, leader: Int32, _ load: ClusterLoad, after old: Self?) {
        guard let counters = load.brokers[leader]?.replicas[partition] else { return nil }
        self.leader = leader
        self.counters = counters
        atMs = load.atMs
        writeRate = old?.writeRate ?? 0
        readRate = old?.readRate ?? 0
        guard let old, old.leader == leader, old.atMs < atMs,
            old.counters.bytesIn <= counters.bytesIn, old.counters.bytesOut <= counters.bytesOut
        else { return }
        let seconds = Double(atMs - old.atMs) / 1000
        func rate(_ bytes: Int64) -> Int64 { Int64(min(Double(bytes) / seconds, Self.maxRate)) }
        writeRate = rate(counters.bytesIn - old.counters.bytesIn)
        readRate = rate(counters.bytesOut - old.counters.bytesOut)
    }
}
