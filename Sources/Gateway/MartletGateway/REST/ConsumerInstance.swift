import ClientCore
import KafkaText
import KafkaWire
import Logging
import MartletClient
import RESTCore
import SharedFetching

/// Identifies a consumer instance.
struct ConsumerName: Hashable, Sendable {
    let group: UTF8Key
    let instance: UTF8Key

    init(group: String, instance: String) {
        self.group = UTF8Key(group)
        self.instance = UTF8Key(instance)
    }
}

/// A REST Proxy v2 consumer instance: a Kafka consumer that persists across HTTP requests.
///
/// With auto-commit, the records of a read are committed within `auto.commit.interval.ms` of the
/// next read, when partitions are revoked, and on close. A client that fails before its next read
/// receives the records again.
actor ConsumerInstance {
    struct Options: Sendable {
        var format = EmbeddedFormat.binary
        /// The decoder for keys and values with a schema; nil for the binary and JSON formats.
        var schemas: SchemaRecords?
        var timeout = Duration.seconds(1)
        var minBytes = 1
        var commitsAutomatically = true
    }

    /// The minimum time between replacements of a failed consumer.
    private static let replacementInterval = Duration.seconds(1)

    nonisolated let options: Options
    nonisolated let group: CommitBatcher.Group
    private let settings: ConsumerSettings
    private let log: Logger
    /// The Kafka consumer, which is created by the first subscription or assignment.
    private var reader: SharingConsumer?
    private var consumer: Consumer? { reader?.consumer }
    private let fetch: SharedFetch
    private let authentication: Authentication
    private let commits: CommitBatcher
    private(set) var topics: [String] = []
    private var pattern: SubscriptionPattern?
    /// Fetched records that did not fit into the last response.
    private var rest: ConsumerBatch?
    /// An error that followed the records of the last response. The next read reports it.
    private var deferredError: ClientError?
    /// Whether a poll has failed. The read after the error's report retries the failed partitions.
    private var needsRetry = false
    private var readErrors = ReadErrorFilter<ContinuousClock.Instant>()
    /// The error that made the instance replace its consumer, until the new one has joined.
    private var replacement: (cause: ClientError, at: ContinuousClock.Instant)?
    /// The uncommitted position of each partition after the records returned so far.
    private var read: [TopicPartition: CommittedOffset] = [:]
    /// The offsets that can be auto-committed: the positions when the latest read request started.
    /// By requesting more records, the client acknowledges the earlier ones.
    private var handled: [TopicPartition: CommittedOffset] = [:]
    /// The last batch that was read from each assigned partition.
    private var origins: [TopicPartition: ConsumedInput] = [:]
    /// The ID of the topic that each partition's last records were read from. It outlasts a
    /// rebalance, because the client may still send their offsets.
    private var topicIDs: [TopicPartition: KafkaUUID] = [:]
    /// The delayed auto-commit of a group member.
    private var committer: Task<Void, Never>?
    /// Whether this manually assigned instance is registered for its group's next batched commit.
    private var awaitsBatchedCommit = false
    private var isReading = false
    private var isClosed = false
    /// Stops the periodic recheck of the credentials of the user who created the instance.
    private var stopObserving: (@Sendable () -> Void)?

    init(
        _ settings: ConsumerSettings, _ options: Options, _ user: UserClients,
        _ commits: CommitBatcher, log: Logger
    ) {
        self.settings = settings
        self.options = options
        group = .init(id: UTF8Key(settings.group?.id ?? ""), login: user.login)
        fetch = user.fetch
        authentication = user.authentication
        self.commits = commits
        self.log = log
    }

    /// Calls `onRejection` if Kafka rejects the owner's credentials before the instance is closed.
    func observeCredentials(onRejection: @escaping @Sendable () -> Void) {
        guard !isClosed else { return }
        stopObserving = authentication.observe { _ in onRejection() }
    }

    // MARK: Subscription and assignment

    private func openConsumer() throws(ClientError) -> SharingConsumer {
        guard !isClosed else { throw .invalidState("the consumer instance has been deleted") }
        if let reader { return reader }
        let new = SharingConsumer(try Consumer(settings, logger: log), fetch)
        reader = new
        return new
    }

    /// Returns the consumer.
    ///
    /// - Throws: 409, 40903 if it has no subscription or assignment.
    private func reading() throws(RESTError) -> SharingConsumer {
        guard let reader else {
            throw RESTError(
                409, 40903,
                "Illegal state: the consumer instance has no subscription or assignment. "
                    + "Subscribe to topics or assign partitions first")
        }
        return reader
    }

    func subscribe(to topics: [String]) throws {
        try openConsumer().consumer.subscribe(to: topics) { [weak self] in await self?.rebalance($0)
        }
        self.topics = topics
        pattern = nil
    }

    func subscribe(pattern text: String) throws {
        let pattern = try SubscriptionPattern(text)
        try openConsumer().consumer.subscribe(
            pattern: text, matching: { pattern.matches($0) },
            onRebalance: { [weak self] in await self?.rebalance($0) })
        topics = [text]
        self.pattern = pattern
    }

    /// Leaves the group. A later subscription rejoins it.
    func unsubscribe() async {
        let old = reader
        committer?.cancel()
        await commitAutomatically(read)
        reader = nil
        pattern = nil
        deferredError = nil
        replacement = nil
        topics = []
        rest = nil
        read = [:]
        handled = [:]
        origins = [:]
        topicIDs = [:]
        await old?.close()
    }

    /// Subscribes again with a new consumer if an error has ended the membership for good. Its
    /// partitions were lost then, so they continue at the group's committed offsets.
    ///
    /// - Throws: that error, so that the client receives it even if the new consumer joins at once.
    private func replaceFailedConsumer() throws {
        guard let old = reader, old.consumer.hasFailed, let cause = old.consumer.readErrors.first,
            replacement.map({ .now >= $0.at + Self.replacementInterval }) ?? true
        else { return }
        if replacement?.cause != cause {
            log.warning("A consumer instance of \(group.id) has failed, and rejoins: \(cause)")
        }
        replacement = (cause, .now)
        reader = SharingConsumer(try Consumer(settings, logger: log), fetch)
        Task { await old.close() }
        if pattern != nil, let text = topics.first {
            try subscribe(pattern: text)
        } else {
            try subscribe(to: topics)
        }
        throw cause
    }

    func assign(_ partitions: [TopicPartition]) throws {
        try openConsumer().move { consumer throws(ClientError) in try consumer.assign(partitions) }
        let assigned = Set(partitions)
        if let id = rest?.partition, !assigned.contains(id) { rest = nil }
        origins = origins.filter { assigned.contains($0.key) }
    }

    var assignment: [TopicPartition] { consumer?.assignment ?? [] }

    private func rebalance(_ event: RebalanceEvent) async {
        do { try reader?.move() } catch {
            log.warning("A consumer instance of \(group.id) cannot resume fetching: \(error)")
        }
        switch event {
        case .assigned: return
        case .revoked(let partitions):
            await commitAutomatically(read)
            forget(partitions)
        case .lost(let partitions): forget(partitions)
        }
    }

    private func forget(_ partitions: [TopicPartition]) {
        for id in partitions {
            read[id] = nil
            handled[id] = nil
            origins[id] = nil
        }
        if let id = rest?.partition, partitions.contains(id) { rest = nil }
    }

    /// Returns whether the offsets that were read from a partition are void, because its topic was
    /// recreated, or a rebalance has overtaken the read.
    private func isStale(_ id: TopicPartition) -> Bool {
        origins[id].map { consumer?.owns($0) == false } ?? false
    }

    private func withoutStale(_ offsets: [TopicPartition: CommittedOffset])
        -> [TopicPartition: CommittedOffset]
    {
        offsets.filter { !isStale($0.key) }
    }

    // MARK: Positions

    func seek(_ offsets: [TopicPartition: Offset]) throws {
        try reading().move { consumer throws(ClientError) in
            for (id, offset) in offsets { try consumer.seek(id, to: offset) }
        }
        restart(Array(offsets.keys))
    }

    func seek(_ times: [TopicPartition: Int64]) async throws {
        let consumer = try reading().consumer
        guard !times.isEmpty else { return }
        var offsets: [TopicPartition: Offset] = [:]
        var late: [TopicPartition] = []
        for (id, found) in try await consumer.offsets(for: times) {
            if let offset = found.offset { offsets[id] = offset } else { late.append(id) }
        }
        try seek(offsets)
        if !late.isEmpty { try seek(toBeginning: false, late) }
    }

    func seek(toBeginning: Bool, _ partitions: [TopicPartition]) throws {
        try reading().move { consumer throws(ClientError) in
            if toBeginning {
                try consumer.seekToBeginning(partitions)
            } else {
                try consumer.seekToEnd(partitions)
            }
        }
        restart(partitions)
    }

    /// Forgets the records that were read before a seek.
    private func restart(_ partitions: [TopicPartition]) {
        forget(partitions)
        for id in partitions { topicIDs[id] = nil }
    }

    // MARK: Offsets

    /// Commits these offsets or, if nil, the positions after all records returned so far.
    func commit(_ offsets: [TopicPartition: CommittedOffset]?) async throws {
        let consumer = try reading().consumer
        let offsets = offsets ?? withoutStale(read)
        guard !offsets.isEmpty else { return }
        // A later auto-commit must not overwrite this commit with older offsets.
        for id in offsets.keys { handled[id] = nil }
        let sources = topicIDs.filter { offsets[$0.key] != nil }
        await commits.settle(group)
        try await consumer.commit(offsets, topicIDs: sources)
        recordCommitted(offsets)
    }

    /// Removes and returns the offsets that this instance contributes to its group's batched
    /// commit.
    func joinBatchedCommit() -> CommitBatcher.Offsets {
        awaitsBatchedCommit = false
        guard topics.isEmpty else { return .init() }
        defer { handled = [:] }
        let offsets = withoutStale(handled)
        return .init(offsets: offsets, topicIDs: topicIDs.filter { offsets[$0.key] != nil })
    }

    func recordCommitted(_ offsets: [TopicPartition: CommittedOffset]) {
        for (id, offset) in offsets where read[id] == offset { read[id] = nil }
    }

    func committed(
        _ partitions: [TopicPartition]?
    ) async throws -> [TopicPartition: CommittedOffset] {
        let consumer = try reading().consumer
        return try await consumer.committed(partitions ?? consumer.assignment)
    }

    /// Schedules an auto-commit after 80 to 100% of `auto.commit.interval.ms`. The jitter spreads
    /// the commits of the thousands of instances that one record may wake. The delay is long
    /// because each commit slows the node's other clients.
    private func commitSoon() async {
        handled = read
        guard options.commitsAutomatically, !read.isEmpty else { return }
        var delay: Duration { (settings.group?.commitInterval ?? .zero) * .random(in: 0.8...1) }
        if topics.isEmpty {
            guard !awaitsBatchedCommit else { return }
            awaitsBatchedCommit = true
            return await commits.add(self, after: delay)
        }
        guard committer == nil else { return }
        committer = Task {
            // The sleep is cancelled when the instance closes, which commits on its own.
            try? await Task.sleep(for: delay)
            committer = nil
            if !Task.isCancelled { await commitAutomatically(handled) }
        }
    }

    private func commitAutomatically(_ offsets: [TopicPartition: CommittedOffset]) async {
        // Do not auto-commit once the credentials are rejected: the last read may have returned a
        // 401 instead of its records.
        guard options.commitsAutomatically, consumer != nil, !authentication.isRejected else {
            return
        }
        do { try await commit(withoutStale(offsets)) } catch {
            // Only log the failure: the uncommitted records will be delivered again.
            log.info("A consumer instance of \(group.id) failed to commit offsets: \(error)")
        }
    }

    // MARK: Reading

    /// Returns records as a JSON array. Waits for the first ones, then returns once no more are
    /// buffered.
    ///
    /// - Parameter memory: grows with the response, which ends early if the budget is exhausted.
    /// - Throws: 409, 40903 while another request is reading. Instead of an empty array, the error
    ///   that keeps the consumer from reading.
    func records(
        timeout: Duration?, maxBytes: Int, reserving memory: MemoryBudget.Reservation
    ) async throws -> [UInt8] {
        guard !isReading else {
            throw RESTError(
                409, 40903,
                "Illegal state: another request is reading from this consumer instance. Wait "
                    + "for it to complete"
            )
        }
        isReading = true
        defer { isReading = false }
        let reader = try await startRead()
        var records = ConsumedRecords(options.format)
        let end = ContinuousClock.now + (timeout ?? options.timeout)
        while records.isEmpty || records.bytes.count < maxBytes {
            if rest == nil {
                let wait = records.bytes.count > options.minBytes ? .zero : end - .now
                do throws(ClientError) {
                    rest = try await reader.poll(timeout: max(wait, .zero))
                } catch {
                    needsRetry = true
                    // The records collected so far count as read, so they must be returned.
                    if records.isEmpty { throw error }
                    deferredError = error
                }
            }
            if try rewindRecreatedTopics(reader) { continue }
            guard let batch = rest else { break }
            let topicID = reader.consumer.topicIDs(of: [batch.partition])[batch.partition]
            let isCurrent = reader.consumer.owns(ConsumedInput(after: batch))
            let (given, failure) = await add(batch, to: &records, upTo: maxBytes)
            // A seek or a rebalance has dropped the batch while its records were decoded.
            guard rest != nil else { break }
            if given > 0 {
                if isStale(batch.partition) { handled[batch.partition] = nil }
                origins[batch.partition] = ConsumedInput(after: batch)
                if isCurrent { topicIDs[batch.partition] = topicID }
                let next =
                    given < batch.records.count
                    ? batch.records[given - 1].offset + 1 : batch.nextOffset
                read[batch.partition] = CommittedOffset(next, leaderEpoch: batch.leaderEpoch)
            }
            rest = given < batch.records.count ? batch.dropFirst(given) : nil
            if let failure {
                if records.isEmpty { throw failure }
                break
            }
            let size = records.bytes.count * MemoryCost.perProcessedByte
            guard rest == nil, memory.growIfAvailable(to: size) else { break }
        }
        if records.isEmpty, let failure = pattern?.failure { throw failure }
        if let error = readError(of: reader.consumer), records.isEmpty { throw error }
        records.end()
        return records.bytes
    }

    /// Acknowledges the earlier reads, and retries a failed consumer or partitions.
    private func startRead() async throws -> SharingConsumer {
        await commitSoon()
        if let error = deferredError.take() { throw error }
        try replaceFailedConsumer()
        let reader = try reading()
        if needsRetry { reader.consumer.retryFailedPartitions() }
        needsRetry = false
        // The wait for records counts toward the duration of a retriable error.
        _ = readError(of: reader.consumer)
        return reader
    }

    /// Returns the error that keeps the consumer from reading. A missing topic is not one, because
    /// clients subscribe to topics before they are created.
    private func readError(of consumer: Consumer) -> ClientError? {
        if consumer.groupMetadata?.memberID.isEmpty == false { replacement = nil }
        let errors = consumer.readErrors.filter { !$0.isMissingTopic }
        return readErrors.error(among: errors, now: .now) ?? replacement?.cause
    }

    /// Returns to the start of each recreated topic in which `auto.offset.reset` has skipped
    /// records, since all were written after the instance started reading. Returns whether it has.
    private func rewindRecreatedTopics(_ reader: SharingConsumer) throws -> Bool {
        let resets = reader.consumer.takeResets().filter { $0.cause == .recreated }
        guard !resets.isEmpty, settings.offsetReset != .earliest else { return false }
        try seek(toBeginning: true, resets.map(\.partition))
        return true
    }

    /// Adds the records that fit, at least one. Returns their number and any error that stopped it.
    private func add(
        _ batch: ConsumerBatch, to records: inout ConsumedRecords, upTo maxBytes: Int
    ) async -> (given: Int, failure: RESTError?) {
        var given = 0
        for record in batch.records {
            let size = (record.keySize ?? 0) + (record.valueSize ?? 0)
            guard records.isEmpty || records.bytes.count + size <= maxBytes else { break }
            do throws(RESTError) {
                var key = record.key
                var value = record.value
                if let schemas = options.schemas {
                    key = try await decode(key, isKey: true, of: record, schemas)
                    value = try await decode(value, isKey: false, of: record, schemas)
                }
                try records.add(
                    topic: record.topic, partition: record.partition,
                    offset: record.offset.rawValue, key: key, value: value)
            } catch { return (given, error) }
            given += 1
        }
        return (given, nil)
    }

    private func decode(
        _ data: [UInt8]?, isKey: Bool, of record: ConsumerRecord, _ schemas: SchemaRecords
    ) async throws(RESTError) -> [UInt8]? {
        do throws(RESTError) {
            return try await schemas.decode(data, of: record.topic, isKey: isKey)
        } catch {
            throw RESTError(
                error.status, error.code,
                "The record at offset \(record.offset) of \(record.topic)-\(record.partition): "
                    + error.message)
        }
    }

    /// Leaves the group and closes the connections.
    func close() async {
        isClosed = true
        stopObserving?()
        await unsubscribe()
    }
}
