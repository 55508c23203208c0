import ConnectWorkerCore
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// A compacted topic that holds state shared by a group's workers. Each worker reads it from the
/// beginning and also writes to it.
final class SharedTopic: Sendable {
    private struct Waiter {
        let ends: [TopicPartition: Offset]
        let continuation: CheckedContinuation<Void, any Error>
    }
    private struct State {
        var waits: [UInt64: Waiter] = [:]
        var lastWait: UInt64 = 0
        /// For each partition, the offset up to which records have been consumed and passed to the
        /// `read` callback.
        var positions: [TopicPartition: Offset] = [:]
        /// The end offsets of a write that could not be read back yet, and the reason.
        var unread: (ends: [TopicPartition: Offset], reason: String)?
        var reading: Task<Void, Never>?
        var isClosed = false
        /// When to repeat a denied creation; `nil` if none is outstanding.
        var nextCreation: ContinuousClock.Instant?

        func hasReached(_ ends: [TopicPartition: Offset]) -> Bool {
            ends.allSatisfy { $1 <= positions[$0] ?? Offset(0) }
        }
    }

    /// The time between attempts to create a topic whose ACL is missing.
    private static let creationInterval = Duration.seconds(10)
    /// The time between attempts to read after an error that the consumer does not retry.
    private static let readInterval = Duration.seconds(1)

    private let topic: StorageTopic
    private let log: Logger
    private let producer: Producer
    private let consumer: Consumer
    /// The client for listing the topic's high watermarks. The `read_committed` consumer's end
    /// offsets would exclude open transactions.
    private let admin: Admin
    private let read: @Sendable ([ConsumerRecord]) -> Void
    private let state = Mutex(State())

    /// - Parameters:
    ///   - read: called with all records, in order within each partition.
    init(
        _ topic: StorageTopic, _ clients: ClientConfigs, clientID: String,
        read: @escaping @Sendable ([ConsumerRecord]) -> Void
    ) throws {
        self.topic = topic
        self.read = read
        log = clients.log
        var producing = ProducerSettings(network: .init(bootstrap: []).ignoringCancellation)
        try producing.apply(
            clients.shared(["client.id": clientID, "delivery.timeout.ms": "2147483647"]))
        producer = try Producer(producing, logger: log)
        var consuming = ConsumerSettings(network: NetworkSettings(bootstrap: []))
        try consuming.apply(
            clients.shared([
                "client.id": clientID, "auto.offset.reset": "earliest",
                "enable.auto.commit": "false", "isolation.level": "read_committed",
            ]))
        consumer = try Consumer(consuming, logger: log)
        var adminSettings = AdminSettings(network: NetworkSettings(bootstrap: []))
        try adminSettings.apply(clients.shared(["client.id": clientID]))
        admin = try Admin(adminSettings, logger: log)
    }

    /// Creates the topic if needed, reads it to the end, and keeps reading in the background. Does
    /// not wait for records after an open transaction, which a killed worker may have left.
    ///
    /// - Parameter requiresRecords: whether a failed read is thrown, and not only logged and
    ///   retried.
    /// - Throws: `RunFailure` for a misconfigured or unreadable topic, or `ClientError`.
    func start(_ admin: Admin, requiresRecords: Bool = true) async throws {
        try await create(admin)
        let partitions = try await consumer.partitions(of: topic.name)
        try await check(admin)
        if topic.partitions == 1, partitions.count != 1 {
            throw RunFailure(
                "the config topic \(topic.name) has \(partitions.count) partitions, but "
                    + "config.storage.topic must have exactly 1 to keep its records in order"
            )
        }
        try consumer.assign(partitions)
        let reading = Task { await self.readOn() }
        state.withLock { $0.reading = reading }
        let ends = try await consumer.endOffsets(partitions)
        do { try await wait(for: ends) } catch { if requiresRecords { throw error } }
    }

    /// Creates the topic if it does not exist.
    ///
    /// - Parameter isOptional: whether a denied creation is only logged, and left to
    ///   `retryCreation`.
    /// - Throws: `RunFailure` if the topic is missing and cannot or may not be created.
    func create(_ admin: Admin, isOptional: Bool = false) async throws {
        guard topic.isCreated else {
            if try await admin.listTopics().contains(where: { $0.name == topic.name }) { return }
            throw RunFailure(
                "the internal topic \(topic.name) does not exist; create it with "
                    + "cleanup.policy=compact, or set \(StorageTopic.creationKey)=true")
        }
        do throws(ClientError) {
            let isNew = try await admin.createTopicIfMissing(
                topic.name, partitions: topic.partitions,
                replicationFactor: topic.replicationFactor, configs: topic.configs)
            if isNew { log.info("created topic \(topic.name)") }
        } catch {
            let problem = "cannot create topic \(topic.name): \(error)"
            if error.kafkaError == .invalidReplicationFactor {
                throw RunFailure(
                    "\(problem). Set \(topic.replicationFactorKey) to at most the number of brokers"
                )
            }
            guard error.isDenial else { throw error }
            guard !isOptional else {
                log.warning("\(problem)")
                return state.withLock { $0.nextCreation = .now }
            }
            throw RunFailure(
                "\(problem) Allow Create, Read and Write on it, or create it with "
                    + "cleanup.policy=compact and allow Read and Write")
        }
    }

    /// Repeats a denied creation if that is due, as the user who writes to the topic. Returns
    /// whether the topic exists. Until it does, a write could create it without compaction.
    func retryCreation() async -> Bool {
        guard let due = state.withLock({ $0.nextCreation }) else { return true }
        guard due <= .now else { return false }
        do {
            try await create(admin)
            state.withLock { $0.nextCreation = nil }
            return true
        } catch {
            log.warning("not writing to the internal topic \(topic.name): \(error)")
            state.withLock { $0.nextCreation = .now + Self.creationInterval }
            return false
        }
    }

    private func check(_ admin: Admin) async throws {
        let resource = ConfigResource.topic(topic.name)
        let reply = try await admin.describeConfigs([resource], names: ["cleanup.policy"])
        guard case .success(let entries)? = reply[resource] else { return }
        let policy = entries.first { $0.name == "cleanup.policy" }?.value ?? "compact"
        guard policy == "compact" else {
            throw RunFailure(
                "the internal topic \(topic.name) has cleanup.policy=\(policy), which would delete "
                    + "the state of the Connect cluster; set it to compact"
            )
        }
    }

    // MARK: Reading

    /// Reads until the task is cancelled, also after errors: a missing ACL or rejected credentials
    /// may be corrected.
    private func readOn() async {
        var nextAttempt: ContinuousClock.Instant?
        while !Task.isCancelled {
            do throws(ClientError) {
                if let due = nextAttempt, due <= .now {
                    nextAttempt = nil
                    consumer.retryFailedPartitions()
                }
                try await readBatch()
                endWaits()
            } catch {
                if Task.isCancelled { break }
                let problem = "cannot read the internal topic \(topic.name): \(error)"
                if error.isRetriable {
                    log.warning("\(problem); retrying")
                } else if nextAttempt == nil {
                    // The other partitions' errors follow, and are reported by a later attempt if
                    // they outlast this one.
                    nextAttempt = .now + Self.readInterval
                    let failure = RunFailure(problem + (error.isDenial ? ". Allow Read on it" : ""))
                    log.error("\(failure); retrying")
                    failWaits(failure)
                }
            }
        }
        state.withLock { $0.isClosed = true }
        failWaits(ClientError.closed)
    }

    private func readBatch() async throws(ClientError) {
        if let batch = try await consumer.poll(timeout: .milliseconds(200)) {
            read(Array(batch.records))
            state.withLock { $0.positions[batch.partition] = batch.nextOffset }
        }
        // While callers wait for end offsets, also advance to the consumer's positions: the log may
        // end with a transaction marker, which is not returned as a record.
        if state.withLock({ !$0.waits.isEmpty }) {
            let positions = consumer.positions.mapValues(\.offset)
            state.withLock { $0.positions.merge(positions) { max($0, $1) } }
        }
    }

    private func failWaits(_ error: any Error) {
        let waits = state.withLock { state in
            defer { state.waits = [:] }
            return state.waits.values
        }
        for wait in waits { wait.continuation.resume(throwing: error) }
    }

    private func endWaits() {
        let ended = state.withLock { state in
            if let unread = state.unread, state.hasReached(unread.ends) { state.unread = nil }
            let ended = state.waits.filter { state.hasReached($0.value.ends) }
            for id in ended.keys { state.waits[id] = nil }
            return ended.values
        }
        for wait in ended { wait.continuation.resume() }
    }

    /// Waits until all records now in the topic have been read and all currently open transactions
    /// have ended.
    func refresh() async throws {
        try await wait(for: admin.confirmedEndOffsets(consumer.assignment, for: consumer))
        try Task.checkCancellation()
    }

    /// Waits until the reader reaches `ends`. Returns immediately if the task is cancelled.
    ///
    /// - Throws: `RunFailure` if a read fails first, or `ClientError.closed`.
    private func wait(for ends: [TopicPartition: Offset]) async throws {
        let id = state.withLock { state in
            state.lastWait += 1
            return state.lastWait
        }
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation {
                (continuation: CheckedContinuation<Void, any Error>) in
                let outcome = state.withLock { state -> Result<Void, any Error>? in
                    if state.hasReached(ends) || Task.isCancelled { return .success(()) }
                    if state.isClosed { return .failure(ClientError.closed) }
                    state.waits[id] = Waiter(ends: ends, continuation: continuation)
                    return nil
                }
                if let outcome { continuation.resume(with: outcome) }
            }
        } onCancel: {
            state.withLock { $0.waits.removeValue(forKey: id) }?.continuation.resume()
        }
    }

    // MARK: Writing

    /// Writes records in order, and waits until they have been read back.
    ///
    /// - Parameter leader: the transactional writer to use instead of the worker's producer.
    func write(
        _ records: [(key: [UInt8], value: [UInt8]?)], as leader: LeaderWriter? = nil
    ) async throws {
        // The caller has decided without that write, and could undo or repeat it.
        if let unread = state.withLock({ $0.unread }) {
            throw RunFailure("an earlier change is not applied yet: \(unread.reason)")
        }
        let records = records.map {
            ProducerRecord(topic: topic.name, key: $0.key, value: $0.value)
        }
        let places: [RecordMetadata]
        if let leader {
            places = try await leader.write(records)
        } else {
            places = try await send(records)
        }
        var ends: [TopicPartition: Offset] = [:]
        for place in places {
            guard let offset = place.offset else { continue }
            ends[TopicPartition(topic: topic.name, partition: place.partition)] = offset + 1
        }
        do { try await wait(for: ends) } catch {
            state.withLock { $0.unread = (ends, "\(error)") }
            throw RunFailure("the change is stored, but not applied yet: \(error)")
        }
    }

    /// Writes records in order, and waits until they are acknowledged.
    @discardableResult
    func send(_ records: [ProducerRecord]) async throws(ClientError) -> [RecordMetadata] {
        var places: [RecordMetadata] = []
        for record in records { places.append(try await producer.send(record)) }
        return places
    }

    /// Writes a record without waiting for its acknowledgement.
    func post(key: [UInt8], value: [UInt8]?) async {
        let log = log
        let name = topic.name
        do throws(ClientError) {
            try await producer.enqueue(ProducerRecord(topic: name, key: key, value: value)) {
                if case .failure(let error) = $0 {
                    log.error("cannot write to the internal topic \(name): \(error)")
                }
            }
        } catch { log.error("cannot write to the internal topic \(name): \(error)") }
    }

    /// Closes the clients after flushing pending writes for at most 5 s.
    func close() async {
        await producer.abandon(afterFlushingFor: .seconds(5))
        let reading = state.withLock { $0.reading }
        reading?.cancel()
        await reading?.value
        await consumer.close()
        await admin.close()
    }
}
