import ClientCore
import ConnectWorkerCore
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Writes the offset syncs of a mirror's task in the background, so that records are replicated
/// even while that fails.
actor OffsetSyncSender {
    /// The time between writes.
    private static let interval = Duration.milliseconds(500)
    /// The maximum time for the last write of a task.
    private static let closeTimeout = Duration.seconds(5)

    private let settings: MirrorSettings
    private let task: TaskContext
    private let copies: PartitionCopies
    private let admin: Admin
    private let producer: Producer
    /// Whether the topic is known to exist.
    private var hasTopic = false
    /// The syncs of the write that is in progress or has failed.
    private var unwritten: [OffsetSync] = []
    private var job: Task<Void, Never>?

    init(_ settings: MirrorSettings, _ task: TaskContext, _ copies: PartitionCopies) throws {
        self.settings = settings
        self.task = task
        self.copies = copies
        admin = try settings.admin(settings.syncsLocation, task.log)
        var producing = ProducerSettings(network: NetworkSettings(bootstrap: []))
        try producing.apply(settings.internalClient(settings.syncsLocation, "offset-syncs", task))
        // A write must not create the topic without compaction.
        producing.network.createsTopics = false
        producer = try Producer(producing, logger: task.log)
    }

    /// Starts writing periodically.
    func start() { job = Task { await self.run() } }

    /// Writes the remaining syncs, and closes the clients.
    func close() async {
        job?.cancel()
        await job?.value
        takeSyncs(all: true)
        if !unwritten.isEmpty {
            let last = Task { try await self.write() }
            let timer = Task {
                try await Task.sleep(for: Self.closeTimeout)
                last.cancel()
            }
            if case .failure(let error) = await last.result {
                task.log.warning("task \(task.id) cannot write its last offset syncs: \(error)")
            }
            timer.cancel()
        }
        await producer.abandon()
        await admin.close()
    }

    private func run() async {
        let subject = "topic \(settings.syncsTopicName)"
        var delays = Backoff.mirror
        while !Task.isCancelled {
            // During errors the syncs stay with their partitions, which limit their number.
            if unwritten.isEmpty { takeSyncs(all: false) }
            let done: Void? = await task.attempt(to: "write offset syncs", of: subject) {
                try await write()
            }
            if done != nil { delays.reset() }
            let pause = done == nil ? .milliseconds(delays.next()) : Self.interval
            guard case .success = await result({ try await Task.sleep(for: pause) }) else { return }
        }
    }

    private func takeSyncs(all: Bool) {
        for partition in copies.partitions {
            unwritten += copies.update(partition) { $0.takeSyncs(all: all) } ?? []
        }
    }

    private func write() async throws {
        // After an error the topic is created again, in case it was deleted.
        if !exchange(&hasTopic, with: false) { try await createTopic() }
        let failure = FirstFailure()
        let topic = settings.syncsTopicName
        for sync in unwritten {
            let record = ProducerRecord(
                topic: topic, key: try sync.key(), value: sync.value, headers: sync.headers)
            try await producer.enqueue(record) { outcome in
                guard case .failure(let error) = outcome else { return }
                failure.error.withLock { $0 = $0 ?? error }
            }
        }
        try await producer.flush()
        if let error = failure.error.withLock({ $0 }) { throw error }
        unwritten = []
        hasTopic = true
    }

    private func createTopic() async throws {
        let factor = settings.syncsReplicationFactor
        do throws(ClientError) {
            try await admin.createTopicIfMissing(
                settings.syncsTopicName, partitions: 1,
                replicationFactor: factor == -1 ? nil : Int16(clamping: factor),
                configs: ["cleanup.policy": "compact"])
        } catch {
            let key = MirrorSettings.CodingKeys.syncsReplicationFactor.rawValue
            throw RunFailure("cannot create the topic with \(key)=\(factor): \(error)")
        }
    }

    private final class FirstFailure: Sendable {
        let error = Mutex<ClientError?>(nil)
    }
}

/// Reads the offset-syncs or the checkpoints topic on demand.
struct MirrorTopicReader: Sendable {
    /// The time without progress after which a read fails.
    private static let timeout = Duration.seconds(30)

    let topic: String
    private let consumer: Consumer

    /// - Parameter properties: the consumer's connection and security settings.
    init(_ topic: String, _ properties: [String: String], _ log: Logger) throws {
        self.topic = topic
        var consuming = ConsumerSettings(network: NetworkSettings(bootstrap: []))
        try consuming.apply(properties)
        consuming.network.createsTopics = false
        consuming.offsetReset = .earliest
        consuming.isolation = .readCommitted
        consumer = try Consumer(consuming, logger: log)
    }

    /// Passes the records since the last call to `read`, up to the current end of the topic. A
    /// missing topic counts as empty, and a record without a key or value is skipped.
    nonisolated(nonsending) func readToEnd(
        _ admin: Admin, _ read: (_ key: [UInt8], _ value: [UInt8], [RecordHeader]) -> Void
    ) async throws {
        let described = try await admin.describeTopics([topic])[topic]
        if case .failure(let error)? = described, error.kafkaError == .unknownTopicOrPartition {
            return
        }
        let partitions = (try described?.get().partitions ?? []).map {
            TopicPartition(topic: topic, partition: $0.partition)
        }
        try consumer.assign(partitions)
        consumer.retryFailedPartitions()
        let ends = try await consumer.endOffsets(partitions)
        var deadline = ContinuousClock.now + Self.timeout
        while !hasReached(ends) {
            try Task.checkCancellation()
            guard .now < deadline else { throw ClientError.timedOut("fetching from \(topic)") }
            guard let batch = try await consumer.poll(timeout: .milliseconds(50)) else { continue }
            deadline = .now + Self.timeout
            for record in batch.records {
                if let key = record.key, let value = record.value {
                    read(key, value, record.headers)
                }
            }
        }
    }

    private func hasReached(_ ends: [TopicPartition: Offset]) -> Bool {
        let positions = consumer.positions
        return ends.allSatisfy { $0.value <= positions[$0.key]?.offset ?? Offset(0) }
    }

    /// Closes the consumer.
    func close() async { await consumer.close() }
}

extension MirrorSettings {
    /// The name of the offset-syncs topic, in the cluster that `syncsLocation` selects.
    var syncsTopicName: String {
        replicationPolicy.offsetSyncsTopic(syncsLocation == "source" ? target : source)
    }

    /// Returns the connection and security settings for a client of an internal topic.
    ///
    /// - Parameter side: `source` or `target`.
    func internalClient(_ side: String, _ name: String, _ task: TaskContext) -> [String: String] {
        ClientConfigs(worker: client(side, "consumer"), connector: [:], log: task.log)
            .shared(["client.id": "\(source)->\(target)|\(name)"])
    }
}
