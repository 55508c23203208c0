import ConnectWorkerCore
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// A compacted topic that holds state shared by a group's workers. Each worker reads it from the
/// beginning and also writes to it.
final class SharedTopic: Sendable {
    /// The response to a deletion of the topic while it is in use.
    enum DeletionPolicy {
        /// Create it again, and read it from the start. The closure is called before that read.
        case recreate(@Sendable () -> Void)
        /// Stop reading and writing, because the reader's state would not match a new topic.
        case stop
    }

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
        var readProblem: String?
        var reading: Task<Void, Never>?
        var watching: Task<Void, Never>?
        var isClosed = false
        /// Whether reading has ended because of `DeletionPolicy.stop`.
        var isLost = false

        func hasReached(_ ends: [TopicPartition: Offset]) -> Bool {
            ends.allSatisfy { $1 <= positions[$0] ?? Offset(0) }
        }
    }

    /// The time between attempts to read after an error that the consumer does not retry.
    private static let readInterval = Duration.seconds(1)
    /// The time between checks that the topic still exists.
    private static let watchInterval = Duration.seconds(5)

    private let topic: StorageTopic
    private let onDeletion: DeletionPolicy
    private let log: Logger
    private let keeper: TopicKeeper
    private let writer: TopicWriter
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
        onDeletion: DeletionPolicy = .recreate({}),
        read: @escaping @Sendable ([ConsumerRecord]) -> Void
    ) throws {
        self.topic = topic
        self.onDeletion = onDeletion
        self.read = read
        log = clients.log
        writer = try TopicWriter(topic.name, clients, clientID: clientID)
        var consuming = ConsumerSettings(network: NetworkSettings(bootstrap: []))
        try consuming.apply(
            clients.shared([
                "client.id": clientID, "auto.offset.reset": "earliest",
                "enable.auto.commit": "false", "isolation.level": "read_committed",
            ]))
        consuming.network.createsTopics = false
        consumer = try Consumer(consuming, logger: log)
        var adminSettings = AdminSettings(network: NetworkSettings(bootstrap: []))
        try adminSettings.apply(clients.shared(["client.id": clientID]))
        admin = try Admin(adminSettings, logger: log)
        let isReplaceable = if case .recreate = onDeletion { true } else { false }
        keeper = TopicKeeper(topic, isReplaceable: isReplaceable, admin, log)
    }

    /// The reasons why the topic cannot be read or written now.
    var problems: [String] {
        if state.withLock({ $0.isLost }) { return [keeper.loss.trace] }
        if let problem = keeper.problem { return [problem] }
        return [state.withLock { $0.readProblem }, writer.problem].compactMap { $0 }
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
        try await keeper.check(admin)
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

    /// Creates the topic if it does not exist, and watches it until `close`.
    ///
    /// - Throws: `RunFailure` if the topic is missing and cannot or may not be created.
    private func create(_ admin: Admin) async throws {
        try await keeper.create(admin)
        state.withLock { state in
            guard state.watching == nil else { return }
            state.watching = Task { [weak self] in
                while case .success = await result({ try await Task.sleep(for: Self.watchInterval) }
                ) {
                    guard let self else { return }
                    await self.inspect()
                }
            }
        }
    }

    private func inspect() async {
        let count = await keeper.inspect()
        // They would wait for a new topic indefinitely, and then be written to it.
        if keeper.isLost { await writer.failPendingWrites() }
        guard let count else { return }
        await writer.recheck(admin)
        let assigned = consumer.assignment.count
        guard assigned > 0, assigned != count else { return }
        let partitions = (0..<Int32(count)).map { TopicPartition(topic: topic.name, partition: $0) }
        do { try consumer.assign(partitions) } catch {
            log.error(
                "cannot read the new partitions of the internal topic \(topic.name): \(error)")
        }
    }

    // MARK: Reading

    /// Reads until the task is cancelled, also after errors: a missing ACL or rejected credentials
    /// may be corrected.
    private func readOn() async {
        var filter = ReadErrorFilter()
        var nextAttempt = ContinuousClock.now
        while !Task.isCancelled, !state.withLock({ $0.isLost }) {
            var errors: [ClientError] = []
            do throws(ClientError) { try await readBatch() } catch { errors = [error] }
            endWaits()
            errors += consumer.readErrors
            report(filter.error(among: errors, now: ClientLoop<ConsumerCore>.now))
            guard !errors.isEmpty, nextAttempt <= .now else { continue }
            nextAttempt = .now + Self.readInterval
            consumer.retryFailedPartitions()
        }
        state.withLock { $0.isClosed = true }
        failWaits(ClientError.closed)
    }

    private func report(_ error: ClientError?) {
        let problem = error.map {
            $0.report(
                "cannot read the internal topic \(topic.name)",
                $0.isDenial ? "Allow Read on it" : nil)
        }
        let old = state.withLock { exchange(&$0.readProblem, with: problem) }
        guard let problem else {
            if old != nil { log.info("the internal topic \(topic.name) is readable again") }
            return
        }
        if old == nil { log.error("\(problem); retrying") }
        if error?.isRetriable == false { failWaits(RunFailure(problem)) }
    }

    private func readBatch() async throws(ClientError) {
        let batch = try await consumer.poll(timeout: .milliseconds(200))
        guard follow(consumer.takeResets()) else { return }
        if let batch {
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

    /// Applies `onDeletion` if the topic was recreated. Returns whether reading continues.
    private func follow(_ resets: [PositionReset]) -> Bool {
        guard !resets.isEmpty else { return true }
        state.withLock { state in
            for reset in resets { state.positions[reset.partition] = reset.offset }
        }
        guard resets.contains(where: { $0.cause == .recreated }) else { return true }
        guard case .recreate(let notify) = onDeletion else {
            log.error("\(keeper.loss)")
            state.withLock { $0.isLost = true }
            failWaits(keeper.loss)
            return false
        }
        // The offsets that callers wait for may belong to the deleted topic.
        state.withLock { $0.unread = nil }
        failWaits(RunFailure("the internal topic \(topic.name) was deleted and created again"))
        notify()
        return true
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
                    if state.isLost { return .failure(keeper.loss) }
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
        if state.withLock({ $0.isLost }) || keeper.isLost { throw keeper.loss }
        // The caller has decided without that write, and could undo or repeat it.
        if let unread = state.withLock({ $0.unread }) {
            throw RunFailure("an earlier change is not applied yet: \(unread.reason)")
        }
        let records = records.map {
            ProducerRecord(topic: topic.name, key: $0.key, value: $0.value)
        }
        let places: [RecordMetadata]
        if let leader {
            places = try await writer.write(records, as: leader)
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
        try await writer.send(records)
    }

    /// Writes records in order, and returns the error of each, or nil if it was written.
    func sendEach(_ records: [(key: [UInt8], value: [UInt8]?)]) async -> [ClientError?] {
        await writer.sendEach(
            records.map { ProducerRecord(topic: topic.name, key: $0.key, value: $0.value) })
    }

    /// Writes a record without waiting for its acknowledgement. A failure is only logged.
    func post(key: [UInt8], value: [UInt8]?) async {
        await writer.post(ProducerRecord(topic: topic.name, key: key, value: value))
    }

    /// Fails the pending writes and all later ones.
    func abandonWrites() async { await writer.close(flushingFor: .zero) }

    /// Closes the clients after flushing pending writes for at most 5 s.
    func close() async {
        await writer.close(flushingFor: .seconds(5))
        let (reading, watching) = state.withLock { ($0.reading, $0.watching) }
        watching?.cancel()
        reading?.cancel()
        await reading?.value
        await consumer.close()
        await admin.close()
    }
}
