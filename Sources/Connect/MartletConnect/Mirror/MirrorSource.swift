import ConnectWorkerCore
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Replicates topics from another cluster, and emits offset syncs that map source offsets to target
/// offsets.
struct MirrorSource: SourceConnector {
    static let className = "org.apache.kafka.connect.mirror.MirrorSourceConnector"
    typealias Settings = MirrorSettings

    private let settings: MirrorSettings
    private let task: TaskContext
    private let consumer: Consumer
    private let syncs: SharedTopic?
    private let pairs: PendingOffsetSyncs

    /// The offset syncs of acknowledged records, queued until the polling loop writes them to the
    /// offset-syncs topic.
    fileprivate final class PendingOffsetSyncs: Sendable {
        let writer: Mutex<OffsetSyncWriter>
        init(_ maxLag: Int64) { writer = Mutex(OffsetSyncWriter(maxLag: maxLag)) }
    }

    static func check(_ settings: MirrorSettings) -> [(key: String, error: String)] {
        MirrorSettings.check(settings)
    }

    /// Supports exactly-once delivery only if the source consumer uses `read_committed`, so that it
    /// skips the source cluster's aborted transactions.
    static func deliversExactlyOnce(_ settings: MirrorSettings) -> Bool? {
        settings.client("source", "consumer")["isolation.level"]?.lowercased() == "read_committed"
    }

    init(_ settings: MirrorSettings, _ task: TaskContext) async throws {
        self.settings = settings
        self.task = task
        var consuming = ConsumerSettings(network: NetworkSettings(bootstrap: []))
        try consuming.apply(
            settings.client(
                "source", "consumer",
                ["auto.offset.reset": "earliest", "enable.auto.commit": "false"]))
        consumer = try Consumer(consuming, logger: task.log)
        pairs = PendingOffsetSyncs(settings.maxOffsetLag)
        syncs = settings.emitsSyncs ? try settings.syncsTopic(task.log) : nil
        if let syncs {
            let admin = try settings.admin(settings.syncsLocation, task.log)
            // Records are replicated even without permission to write offset syncs.
            let outcome = await result { try await syncs.create(admin, isOptional: true) }
            await admin.close()
            try outcome.get()
        }
    }

    func stop() async {
        await writeSyncs(all: true)
        await consumer.close()
        await syncs?.close()
    }

    func batches(after offsets: SourceOffsets) throws -> MirroredRecords {
        let partitions = settings.partitions.compactMap(TopicPartition.init(text:))
        try consumer.assign(partitions)
        for partition in partitions {
            if let last = offsets[key(partition)]?["offset"]?.integer {
                try consumer.seek(partition, to: Offset(last + 1))
            }
        }
        return MirroredRecords(source: self)
    }

    /// Returns the Connect source partition under which a topic partition's offset is stored. Its
    /// keys are in Java's `HashMap` order, because Java workers look it up by its serialized bytes.
    private func key(_ partition: TopicPartition) -> ConnectMap {
        [
            "cluster": .string(settings.source),
            "partition": .int64(Int64(partition.partition)), "topic": .string(partition.topic),
        ]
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

    // MARK: Records

    fileprivate func next() async throws -> [SourceRecord] {
        let batch: ConsumerBatch?
        do throws(ClientError) { batch = try await consumer.poll(timeout: .seconds(1)) } catch {
            guard error.isRetriable else { throw error }
            throw RetriableError(
                "cannot consume from the source cluster \(settings.source): \(error)")
        }
        await writeSyncs(all: batch == nil)
        guard let batch else { return [] }
        let key = key(batch.partition)
        let topic = settings.replicationPolicy.remoteTopic(
            batch.partition.topic, of: settings.source)
        return batch.records.map { record in
            SourceRecord(
                ConnectRecord(
                    topic: topic, partition: batch.partition.partition,
                    key: .init(.optionalBytes, record.key.map { .bytes($0) } ?? .null),
                    value: .init(.optionalBytes, record.value.map { .bytes($0) } ?? .null),
                    timestamp: record.timestamp < 0 ? nil : record.timestamp,
                    headers: record.headers.map { header in
                        ConnectHeader(
                            header.key,
                            .init(.optionalBytes, header.value.map { .bytes($0) } ?? .null))
                    }), sourcePartition: key,
                sourceOffset: ["offset": .int64(record.offset.rawValue)])
        }
    }

    func delivered(_ record: SourceRecord, at place: RecordMetadata) {
        guard syncs != nil, let downstream = place.offset?.rawValue,
            let upstream = record.sourceOffset["offset"]?.integer,
            let topic = record.sourcePartition["topic"]?.string,
            let partition = record.sourcePartition["partition"]?.integer
        else { return }
        let id = TopicPartition(topic: topic, partition: Int32(clamping: partition))
        let sync = OffsetSync(id, upstream: upstream, downstream: downstream)
        pairs.writer.withLock { $0.note(sync) }
    }

    /// - Parameter all: whether to also write each partition's latest sync, because the source is
    ///   idle or stopping.
    private func writeSyncs(all: Bool) async {
        guard let syncs else { return }
        guard await syncs.retryCreation() else {
            // Drop the queued syncs, which would otherwise accumulate.
            return pairs.writer.withLock { _ = $0.take(all: false) }
        }
        for sync in pairs.writer.withLock({ $0.take(all: all) }) {
            guard let key = try? sync.key() else { continue }
            await syncs.post(key: key, value: sync.value)
        }
    }
}

/// The batches of records to replicate.
struct MirroredRecords: AsyncSequence {
    let source: MirrorSource

    func makeAsyncIterator() -> Iterator { Iterator(source: source) }

    struct Iterator: AsyncIteratorProtocol {
        let source: MirrorSource
        mutating func next() async throws -> [SourceRecord]? { try await source.next() }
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
