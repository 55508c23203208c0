import ConnectWorkerCore
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Replicates topics from another cluster, and emits offset syncs that map source offsets to target
/// offsets.
struct MirrorSource: SourceConnector, TopicPausingSource {
    static let className = "org.apache.kafka.connect.mirror.MirrorSourceConnector"
    typealias Settings = MirrorSettings

    private let copies: PartitionCopies
    private let reader: MirrorReader
    private let syncs: OffsetSyncSender?

    static func check(_ settings: MirrorSettings) -> [(key: String, error: String)] {
        MirrorSettings.check(settings)
    }

    /// Supports exactly-once delivery only if the source consumer uses `read_committed`, so that it
    /// skips the source cluster's aborted transactions.
    static func deliversExactlyOnce(_ settings: MirrorSettings) -> Bool? {
        settings.client("source", "consumer")["isolation.level"]?.lowercased() == "read_committed"
    }

    init(_ settings: MirrorSettings, _ task: TaskContext) async throws {
        copies = PartitionCopies(settings)
        reader = try MirrorReader(settings, task, copies)
        syncs = settings.emitsSyncs ? try OffsetSyncSender(settings, task, copies) : nil
        await syncs?.start()
    }

    func stop() async {
        await reader.close()
        await syncs?.close()
    }

    func batches(after offsets: SourceOffsets) async throws -> MirroredRecords {
        try await reader.resume(after: offsets)
        return MirroredRecords(reader: reader)
    }

    static func check(offset: ConnectMap?, of partition: ConnectMap) -> String? {
        guard partition["cluster"]?.string != nil, partition["topic"]?.string != nil,
            partition["partition"]?.integer != nil
        else {
            return
                "The partition must be {\"cluster\": …, \"partition\": N, \"topic\": …}"
        }
        guard let offset else { return nil }
        return offset["offset"]?.integer.map { $0 >= 0 } == true
            ? nil
            : "The offset must be null or {\"offset\": N}, where N is the offset of the last "
                + "replicated record"
    }

    func delivered(_ record: SourceRecord, at place: RecordMetadata) {
        // A transform may have sent the record to another partition, which a sync cannot name.
        let isRemote =
            place.topic == record.record.topic && place.partition == record.record.partition
        acknowledge(record, at: isRemote ? place.offset : nil)
    }

    func setPaused(_ isPaused: Bool, topic: String) { reader.setPaused(isPaused, remote: topic) }

    func leftOut(_ record: SourceRecord) { acknowledge(record, at: nil) }

    private func acknowledge(_ record: SourceRecord, at downstream: Offset?) {
        guard let upstream = record.sourceOffset["offset"]?.integer,
            let topic = record.sourcePartition["topic"]?.string,
            let partition = record.record.partition
        else { return }
        copies.update(TopicPartition(topic: topic, partition: partition)) {
            $0.acknowledge(upstream, at: downstream?.rawValue)
        }
    }
}

/// The state of a task's partitions, shared by its reader, the producer's callbacks and the sender
/// of its offset syncs.
final class PartitionCopies: Sendable {
    /// The task's partitions, sorted.
    let partitions: [TopicPartition]
    private let copies: Mutex<[TopicPartition: PartitionCopy]>

    init(_ settings: MirrorSettings) {
        partitions = Set(settings.partitions.compactMap(TopicPartition.init(text:))).sorted()
        copies = Mutex(
            Dictionary(
                uniqueKeysWithValues: partitions.map {
                    ($0, PartitionCopy($0, maxLag: settings.maxOffsetLag))
                }))
    }

    /// Calls `body` with a partition's state. Returns nil if the partition is not the task's.
    @discardableResult
    func update<Value: Sendable>(
        _ partition: TopicPartition, _ body: (inout PartitionCopy) -> Value
    ) -> Value? {
        copies.withLock { copies in
            copies.index(forKey: partition).map { body(&copies.values[$0]) }
        }
    }

    /// Returns the partitions whose state satisfies a condition, sorted.
    func partitions(where isIncluded: (PartitionCopy) -> Bool) -> [TopicPartition] {
        partitions.filter { partition in update(partition) { isIncluded($0) } == true }
    }
}

/// The batches of records to replicate.
struct MirroredRecords: AsyncSequence {
    let reader: MirrorReader

    func makeAsyncIterator() -> Iterator { Iterator(reader: reader) }

    struct Iterator: AsyncIteratorProtocol {
        let reader: MirrorReader
        mutating func next() async throws -> [SourceRecord]? { try await reader.next() }
    }
}

extension TopicPartition {
    /// Parses a string such as `topic-0`.
    init?(text: String) {
        guard let dash = text.lastIndex(of: "-"),
            let number = Int32(text[text.index(after: dash)...])
        else { return nil }
        self.init(topic: String(text[..<dash]), partition: number)
    }
}
