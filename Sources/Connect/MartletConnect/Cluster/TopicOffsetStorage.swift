import ConnectCore
import ConnectWorkerCore
import MartletClient
import Synchronization

/// Stores source offsets in a topic, so that other workers can resume from them.
final class TopicOffsetStorage: TransactionalOffsets, EncodedOffsets {
    private final class Contents: Sendable {
        let stored = Mutex(StoredOffsets([]))
    }
    private let contents = Contents()
    private let name: String
    private let topic: SharedTopic

    init(_ topic: StorageTopic, _ clients: ClientConfigs, clientID: String) throws {
        let contents = contents
        name = topic.name
        self.topic = try SharedTopic(topic, clients, clientID: clientID) { records in
            contents.stored.withLock { stored in
                for record in records { stored.read(.init(key: record.key, value: record.value)) }
            }
        }
    }

    func start(_ admin: Admin, requiresRecords: Bool = true) async throws {
        try await topic.start(admin, requiresRecords: requiresRecords)
    }

    func close() async { await topic.close() }

    /// The reasons why the topic cannot be read or written now.
    var problems: [String] { topic.problems }

    /// - Throws: `RetriableError` while the topic cannot be read, so that a source waits for it.
    func offsets(of connector: String) async throws -> SourceOffsets {
        do { try await topic.refresh() } catch {
            try Task.checkCancellation()
            throw RetriableError("cannot read the source offsets from topic \(name): \(error)")
        }
        return SourceOffsets { [contents] partition in
            contents.stored.withLock { $0[connector, partition] }
        }
    }

    func all(
        of connector: String
    ) async throws -> [(partition: ConnectMap, offset: ConnectMap)] {
        try await topic.refresh()
        return contents.stored.withLock { $0.all(of: connector) }
    }

    func store(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) async throws {
        // Wait only for the acknowledgement, not until this worker has consumed the offsets:
        // another source's open transaction may block the `read_committed` consumer.
        do throws(ClientError) { try await topic.send(records(connector, offsets)) } catch {
            guard error.mayBeCorrected else { throw error }
            throw RetriableError("cannot write the source offsets to topic \(name): \(error)")
        }
    }

    func current() async throws -> StoredOffsets {
        try await topic.refresh()
        return contents.stored.withLock { $0 }
    }

    func store(_ entries: [OffsetsFile.Entry]) async throws {
        let known = contents.stored.withLock { entries.map($0.withStoredKey) }
        try await topic.send(
            known.map { ProducerRecord(topic: name, key: $0.key ?? [], value: $0.value) })
    }

    func records(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) -> [ProducerRecord] {
        contents.stored.withLock { stored in
            offsets.map { offset in
                let entry = stored.entry(connector, offset.partition, offset.offset)
                return ProducerRecord(topic: name, key: entry.key ?? [], value: entry.value)
            }
        }
    }

    func committed(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) {}
}
