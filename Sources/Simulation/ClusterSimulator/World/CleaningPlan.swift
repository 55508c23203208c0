import KafkaWire

/// Settings that stress compaction: tiny segments, rounds without backoff, stale checkpoints, and
/// kills in mid-round. Uses its own random stream, so that worlds without it are unchanged.
struct CleaningPlan: Sendable {
    /// The segment size of compacted topics in bytes, enough for a few batches.
    var segmentBytes: Int
    /// Time between two rounds of the cleaner, and between two checkpoints of recovery points.
    var roundMs: Int64
    var checkpointMs: Int64
    /// The maximum pause between two steps of a log cleaner pass, in microseconds, as if it were
    /// throttled. Logs that the pass has yet to clean grow in the meantime.
    var pauseUs: Int64
    /// Mean virtual time between two kills of a node during log compaction, in ms.
    var killMs: Int64
    /// `delete.retention.ms`.
    var tombstoneMs: Int64
    /// The range of the number of records written to the compacted topic that these settings add:
    /// about ten segments, or thirty without replication.
    var keyedRecords: ClosedRange<Int64>

    /// Configs applied to every node.
    static let nodeConfigs = ["log.cleaner.backoff.ms": "0"]
    /// The minimum number of groups without members that commit offsets.
    static let groups = 2

    init(seed: UInt64, hasFollowers: Bool) {
        let draws = Draws(seed: seed ^ 0xC1EA_4E12)
        func drawn<T>(_ values: T...) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        segmentBytes = drawn(700, 1500, 4000)
        roundMs = drawn(5000, 10_000)
        pauseUs = drawn(2000, 100_000, 500_000)
        checkpointMs = drawn(1900, 60_000, 60_000)
        killMs = drawn(10_000, 20_000)
        keyedRecords = hasFollowers ? 30...70 : 150...250
        tombstoneMs = drawn(0, 1000, 20_000)
    }

    /// Configs of a compacted topic.
    var topicConfigs: [(String, String)] {
        [
            ("internal.segment.bytes", "\(segmentBytes)"),
            ("min.cleanable.dirty.ratio", "0.01"),
            ("delete.retention.ms", "\(tombstoneMs)"), ("file.delete.delay.ms", "300"),
        ]
    }

    /// A one-line description of the plan.
    var summary: String {
        "; compacted segments \(segmentBytes), round \(roundMs) ms, pause \(pauseUs) us, recovery "
            + "points \(checkpointMs) ms, killed \(killMs) ms"
    }
}
