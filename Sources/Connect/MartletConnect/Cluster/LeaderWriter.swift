import MartletClient
import Synchronization

/// The group leader's transactional writer for the config topic (KIP-618). Each new leader fences
/// the previous one, which may still consider itself the leader.
final class LeaderWriter: Sendable {
    private let settings: ProducerSettings
    private let clients: ClientConfigs
    private let producer = Mutex<Producer?>(nil)
    private let mutex = AsyncMutex()

    init(_ clients: ClientConfigs, groupID: String) throws {
        self.clients = clients
        var settings = ProducerSettings(network: .init(bootstrap: []).ignoringCancellation)
        try settings.apply(clients.shared(["client.id": "connect-\(groupID)-configs-leader"]))
        // Kafka's Java workers use the same transactional id.
        settings.transactionalID = "connect-cluster-\(groupID)"
        settings.network.createsTopics = false
        self.settings = settings
    }

    /// Fences earlier leaders by initializing a new producer with the group's transactional id.
    func claim() async throws {
        try await mutex.take {
            await drop()
            _ = try await claimed()
        }
    }

    private func claimed() async throws -> Producer {
        if let producer = producer.withLock({ $0 }) { return producer }
        let new = try Producer(settings, logger: clients.log)
        do throws(ClientError) { try await new.initTransactions() } catch {
            await new.abandon()
            throw error
        }
        producer.withLock { $0 = new }
        return new
    }

    private func drop() async { await producer.withLock { $0.take() }?.abandon() }

    /// Writes the records atomically and returns their metadata.
    ///
    /// - Throws: `ClientError`. A worker that is still the leader may retry, which creates a new
    ///   producer and fences other writers again.
    func write(_ records: [ProducerRecord]) async throws -> [RecordMetadata] {
        try await mutex.take {
            let outcome = await result {
                try await claimed().withTransaction { transaction in
                    var places: [RecordMetadata] = []
                    for record in records { places.append(try await transaction.send(record)) }
                    return places
                }
            }
            if case .failure = outcome { await drop() }
            return try outcome.get()
        }
    }

    func close() async { await drop() }
}
