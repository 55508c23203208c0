import ConnectWorkerCore
import KafkaText
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Reads the group's statuses into the worker, and writes the worker's own in the background. A
/// failed write is repeated with a backoff for as long as its record is true.
final class StatusTopic: Sendable {
    /// The longest pause between attempts, in ms.
    private static let maxDelay: Int64 = 5000
    /// How long a stopping worker waits for its last records.
    private static let closeTimeout = Duration.seconds(5)

    private let worker: Worker
    private let name: String
    private let topic: SharedTopic
    private let queue = Mutex(StatusQueue())
    private let wakes = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    private let writing = Mutex<Task<Void, Never>?>(nil)

    init(_ worker: Worker, _ clients: ClientConfigs, clientID: String) throws {
        let storage = worker.environment.settings.storageTopic("status")
        self.worker = worker
        name = storage.name
        topic = try SharedTopic(
            storage, clients, clientID: clientID,
            onDeletion: .recreate {
                worker.updateCluster { cluster, _ in cluster.republishStatuses() }
            }
        ) { records in
            worker.updateCluster { cluster, _ in
                for record in records {
                    let key = String(decoding: record.key ?? [], as: UTF8.self)
                    if let record = StatusRecord(key: key, value: record.value) {
                        cluster.read(record)
                    }
                }
            }
        }
    }

    /// The reasons why the topic cannot be read or written now.
    var problems: [String] { topic.problems }

    /// Starts reading and writing. An unreadable topic is only reported.
    ///
    /// - Throws: the same errors as `SharedTopic.start`.
    func start(_ admin: Admin) async throws {
        try await topic.start(admin, requiresRecords: false)
        writing.withLock { $0 = Task { await self.writeOn() } }
    }

    /// Queues a record, which is written after the earlier ones.
    func write(_ record: StatusRecord) {
        let record = withVersion(record)
        queue.withLock { $0.add(record) }
        wakes.continuation.yield()
    }

    /// Closes the clients after writing the queued records for at most 5 s.
    func close() async {
        wakes.continuation.finish()
        let writing = writing.withLock { $0 }
        let limit = Task {
            try await Task.sleep(for: Self.closeTimeout)
            writing?.cancel()
            await self.topic.abandonWrites()
        }
        await writing?.value
        limit.cancel()
        await topic.close()
    }

    private func writeOn() async {
        let log = worker.environment.log
        var delays = Backoff.connect(longest: Self.maxDelay)
        var random = SystemRandomNumberGenerator()
        for await _ in wakes.stream {
            while let error = await writeBatch() {
                guard !Task.isCancelled else {
                    return log.error("stopping without writing the last statuses: \(error)")
                }
                let delay = delays.next(using: &random)
                log.error(
                    "cannot write to the internal topic \(name), retrying in \(delay) ms: \(error)")
                _ = await result { try await Task.sleep(for: .milliseconds(delay)) }
            }
            delays.reset()
        }
    }

    /// Writes all queued records, and returns the first error.
    private func writeBatch() async -> ClientError? {
        let batch = queue.withLock { queue in
            queue.take { record in worker.updateCluster { cluster, _ in cluster.isCurrent(record) }
            }
        }
        guard !batch.isEmpty else { return nil }
        let errors = await topic.sendEach(batch.map { (Array($0.key.utf8), $0.value) })
        queue.withLock { $0.finish(zip(batch, errors).map { ($0, $1 == nil) }) }
        return errors.compactMap { $0 }.first
    }

    /// Returns the record with the connector plugin's version filled in.
    private func withVersion(_ record: StatusRecord) -> StatusRecord {
        func version(_ name: String) -> String? { worker.profile(of: name)?.version }
        switch record {
        case .connector(let name, var status?):
            status.version = status.version ?? version(name)
            return .connector(name, status)
        case .task(let id, var status?):
            status.version = status.version ?? version(id.connector)
            return .task(id, status)
        default: return record
        }
    }
}
