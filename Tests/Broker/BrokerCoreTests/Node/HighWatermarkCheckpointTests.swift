import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests the high watermark checkpoint, which runs every few seconds.
@Suite struct HighWatermarkCheckpointTests {
    private let node: TestNode
    private let file: OffsetCheckpoint
    private let words = TopicPartition(topic: "words", partition: 0)

    init() throws {
        node = try TestNode()
        file = OffsetCheckpoint(.highWatermark, in: "/data", fileSystem: node.fileSystem)
        try node.connect().createTopic("words")
        try node.connect().produce(["one"], to: "words")
        node.maintain { $0.checkpoint(.highWatermark) }
    }

    @Test func isWrittenOnlyWhenChanged() throws {
        // The node would write different contents, so a rewrite is detectable.
        try file.write([:])
        node.maintain { $0.checkpoint(.highWatermark) }
        #expect(try file.read() == [:])
        try node.connect().produce(["two"], to: "words")
        node.maintain { $0.checkpoint(.highWatermark) }
        #expect(try file.read() == [words: Offset(2)])
    }

    @Test func isRewrittenWhenMissing() throws {
        try node.fileSystem.remove(file.path)
        node.maintain { $0.checkpoint(.highWatermark) }
        #expect(try file.read() == [words: Offset(1)])
    }
}
