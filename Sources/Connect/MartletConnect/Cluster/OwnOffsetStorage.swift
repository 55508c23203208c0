import ConnectCore
import ConnectWorkerCore
import Logging
import MartletClient
import Synchronization

/// Offset storage for a connector with its own offsets topic (`offsets.storage.topic`). The
/// workers' global topic holds a copy, which is the fallback for partitions missing from the
/// connector's topic.
struct OwnOffsetStorage: TransactionalOffsets {
    /// The name of the connector's topic.
    let name: String
    /// Returns the connector's topic, which is opened on first use, so that a task can retry that.
    let own: @Sendable () async throws -> TopicOffsetStorage
    /// Returns the connector's topic if it is open.
    let opened: @Sendable () -> TopicOffsetStorage?
    let common: TopicOffsetStorage
    let log: Logger

    func offsets(of connector: String) async throws -> SourceOffsets {
        let first = try await own().offsets(of: connector)
        let second = try await common.offsets(of: connector)
        return SourceOffsets { first[$0] ?? second[$0] }
    }

    func all(
        of connector: String
    ) async throws -> [(partition: ConnectMap, offset: ConnectMap)] {
        let found = try await own().all(of: connector)
        let known = Set(found.map(\.partition))
        return found
            + (try await common.all(of: connector)).filter { !known.contains($0.partition) }
    }

    func store(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) async throws {
        let own = try await own()
        // Delete from the global topic first, so that the fallback cannot restore a deleted offset.
        let deleted = offsets.filter { $0.offset == nil }
        if !deleted.isEmpty { try await common.store(connector, deleted) }
        try await own.store(connector, offsets)
        await committed(connector, offsets.filter { $0.offset != nil })
    }

    func records(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) -> [ProducerRecord] {
        (opened() ?? common).records(connector, offsets).map {
            ProducerRecord(topic: name, key: $0.key, value: $0.value)
        }
    }

    func committed(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) async {
        guard !offsets.isEmpty else { return }
        let outcome = await result { try await common.store(connector, offsets) }
        if case .failure(let error) = outcome {
            log.warning(
                """
                cannot copy the offsets of connector \(connector) to the worker's global offsets \
                topic: \(error)
                """
            )
        }
    }
}

/// The per-connector offsets topics, each opened on first use.
final class OwnOffsetTopics: Sendable {
    private struct Location: Hashable {
        let topic: String
        let servers: String
    }

    private let common: TopicOffsetStorage
    private let settings: WorkerSettings
    private let log: Logger
    private let opened = Mutex<[Location: TopicOffsetStorage]>([:])
    private let mutex = AsyncMutex()

    init(_ common: TopicOffsetStorage, _ settings: WorkerSettings, _ log: Logger) {
        self.common = common
        self.settings = settings
        self.log = log
    }

    /// Returns the offset storage of a connector.
    ///
    /// - Parameter config: the connector config, with its variables resolved.
    func storage(for config: [String: String]) async throws -> any TransactionalOffsets {
        let worker = settings.properties
        let clients = ClientConfigs(worker: worker, connector: config, log: log).ofProducer
        var topic = settings.storageTopic("offset")
        let commonLocation = Location(topic: topic.name, servers: worker["bootstrap.servers"] ?? "")
        let given = config["offsets.storage.topic"] ?? ""
        // With exactly-once support, offsets are stored in the cluster that the connector produces
        // to, even without `offsets.storage.topic`: a transaction cannot span clusters.
        let isElsewhere = settings.exactlyOnceSources == .enabled
        guard !given.isEmpty || isElsewhere else { return common }
        if !given.isEmpty { topic.name = given }
        let place = Location(
            topic: topic.name, servers: clients.worker["bootstrap.servers"] ?? "")
        guard place != commonLocation else { return common }
        return OwnOffsetStorage(
            name: topic.name,
            own: { [topic] in
                if let known = self.opened.withLock({ $0[place] }) { return known }
                return try await self.mutex.take { try await self.open(place, topic, clients) }
            }, opened: { self.opened.withLock { $0[place] } }, common: common, log: log)
    }

    private func open(
        _ place: Location, _ topic: StorageTopic, _ clients: ClientConfigs
    ) async throws -> TopicOffsetStorage {
        if let known = opened.withLock({ $0[place] }) { return known }
        let id = "connect-\(settings.groupID)-\(topic.name)"
        let storage = try TopicOffsetStorage(topic, clients, clientID: id)
        let admin = try Admin(clients.admin(clientID: id), logger: log)
        let outcome = await result {
            // Without Describe, an existing topic would count as one that may not be created.
            if case .failure(let error)? = try await admin.describeTopics([topic.name])[topic.name],
                error.isDenial
            {
                throw error
            }
            try await storage.start(admin, requiresRecords: false)
        }
        await admin.close()
        if case .failure(let error) = outcome {
            await storage.close()
            guard (error as? ClientError)?.mayBeCorrected == true else { throw error }
            throw RetriableError("cannot open the offsets topic \(topic.name): \(error)")
        }
        opened.withLock { $0[place] = storage }
        return storage
    }

    func close() async {
        let all = opened.withLock { $0.values.map { $0 } }
        for storage in all { await storage.close() }
    }
}
