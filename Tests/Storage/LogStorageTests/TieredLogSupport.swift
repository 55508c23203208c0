import KafkaWire
import Testing

@testable import LogStorage

extension TestLog {
    /// A tiered log with one record in each segment, which keeps no uploaded segment locally.
    static var tiered: LogConfig {
        var config = Self.config
        config.tiering = TieringConfig()
        config.tiering?.localRetentionBytes = 1
        return config
    }
}

extension PartitionLog {
    /// Appends records that each fill one segment.
    func appendSegments(
        _ count: Int, epoch: Int32 = 1, by producer: TestProducer = .none,
        at timestamp: Int64 = 1000
    ) throws {
        var producer = producer
        let record = TestRecord("k", String(repeating: "x", count: 400), at: timestamp)
        for _ in 0..<count {
            try append(try testBatch([record], by: producer), epoch: epoch)
            producer.sequence += 1
        }
    }

    /// Applies local retention with the flushes that a node performs.
    func trim(uploaded end: Int64?, now: Int64 = 1000) throws {
        uploadedEnd = end.map { Offset($0) }
        for _ in 0..<2 {
            try flush()
            let top = logEndOffset
            while let source = try snapshotAwaitedByRetention(now: now, highWatermark: top) {
                try storeSnapshot(try source.read(), from: source)
                try flush()
            }
            _ = try applyRetention(now: now, highWatermark: logEndOffset)
        }
    }

    /// The log start offset, the local start offset and the log end offset.
    var bounds: [Int64] { [logStartOffset, localStartOffset, logEndOffset].map(\.rawValue) }

    /// The leader epochs, each as `epoch@offset`.
    var epochTexts: [String] { epochHistory.map { "\($0.epoch)@\($0.startOffset)" } }
}
