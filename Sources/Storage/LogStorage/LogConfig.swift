public import KafkaRecords

/// The configuration of one partition's log: Kafka's topic configs with Kafka's defaults.
///
/// Times are in milliseconds, sizes in bytes.
public struct LogConfig: Sendable, Equatable {
    /// `segment.bytes`: the maximum segment size, exceeded only by a single larger append.
    public var segmentBytes = 1 << 30
    /// `segment.ms`: how long a segment accepts records, measured by record timestamps.
    public var segmentMs: Int64 = 604_800_000
    /// `segment.jitter.ms`: the maximum amount subtracted from `segmentMs` to stagger segment
    /// rolls.
    public var segmentJitterMs: Int64 = 0
    /// `segment.index.bytes`: the index size at which a segment is rolled.
    public var segmentIndexBytes = 10 << 20
    /// `index.interval.bytes`: the approximate number of log bytes between index entries.
    public var indexIntervalBytes = 4096
    /// `retention.ms`; -1 for no limit.
    public var retentionMs: Int64 = 604_800_000
    /// `retention.bytes`; -1 for no limit.
    public var retentionBytes = -1
    /// Whether `cleanup.policy` includes `compact`.
    public var compact = false
    /// Whether `cleanup.policy` includes `delete`.
    public var delete = true
    /// `min.insync.replicas`: no record is committed while the ISR is smaller than this.
    public var minInSyncReplicas = 1
    /// `leader.replication.throttled.replicas`, `follower.replication.throttled.replicas`: the
    /// replicas that the broker's throttled rate applies to.
    public var leaderThrottled = ThrottledReplicas.none
    public var followerThrottled = ThrottledReplicas.none
    /// `max.message.bytes`: the maximum size of a batch.
    public var maxMessageBytes = 1_048_588
    /// `min.cleanable.dirty.ratio`, 0 to 1.
    public var minCleanableDirtyRatio = 0.5
    /// `delete.retention.ms`: how long the cleaner keeps tombstones.
    public var deleteRetentionMs: Int64 = 86_400_000
    /// `file.delete.delay.ms`: how long a deleted segment stays on disk.
    public var fileDeleteDelayMs: Int64 = 60_000
    /// `min.compaction.lag.ms`.
    public var minCompactionLagMs: Int64 = 0
    /// `max.compaction.lag.ms`.
    public var maxCompactionLagMs = Int64.max
    /// `message.timestamp.type`.
    public var timestampType = TimestampType.createTime
    /// `message.timestamp.before.max.ms`: how far in the past a record's timestamp may lie.
    public var timestampBeforeMaxMs = Int64.max
    /// `message.timestamp.after.max.ms`: how far in the future a record's timestamp may lie.
    public var timestampAfterMaxMs: Int64 = 3_600_000
    /// `compression.type`; `nil` keeps the producer's.
    public var compressionType: CompressionType?
    /// The level of `compressionType`; `nil` for the codec's default.
    public var compressionLevel: Int?
    /// `producer.id.expiration.ms` (a broker config): the idle time after which a producer's state
    /// expires.
    public var producerIDExpirationMs: Int64 = 86_400_000
    /// The maximum number of producers whose snapshot is written under the log's lock.
    var maxInlineSnapshotProducers = 1024
    /// The maximum size of one batch's records when the broker decompresses them.
    public var maxDecompressedBatchBytes = 64 << 20
    /// How the log uses a remote store; `nil` if it is local only.
    public var tiering: TieringConfig?
    /// Whether the log serves another cluster's topic, and rejects appends as a leader.
    package var isReadOnly = false
    /// The restriction by a link or by `martlet.read.only`.
    package var access = LogAccess.writable
    /// `martlet.table.retention.wait.ms` if the topic is a table, and otherwise 0.
    package var tableWaitMs: Int64 = 0

    public init() {}
}

/// Replicas of a topic that are replicated under a throttle (KIP-73).
public enum ThrottledReplicas: Sendable, Equatable {
    case none
    case all
    case some([Replica])

    public struct Replica: Sendable, Equatable {
        public let partition: Int32
        public let broker: Int32
    }

    /// Parses list entries of the form `*` or `partition:broker`. Other entries are ignored,
    /// because they are rejected when the config is set.
    public init(_ entries: [String]) {
        if entries.contains("*") {
            self = .all
            return
        }
        let replicas = entries.compactMap { entry -> Replica? in
            let parts = entry.split(separator: ":")
            guard parts.count == 2, let partition = Int32(parts[0]), let broker = Int32(parts[1])
            else { return nil }
            return Replica(partition: partition, broker: broker)
        }
        self = replicas.isEmpty ? .none : .some(replicas)
    }

    /// Returns whether the replica of `partition` on `broker` is throttled.
    public func contains(partition: Int32, broker: Int32) -> Bool {
        switch self {
        case .none: false
        case .all: true
        case .some(let replicas):
            replicas.contains { $0.partition == partition && $0.broker == broker }
        }
    }
}
