import KafkaProtocol
import KafkaRecords
import KafkaText
public import KafkaWire

/// The state machine of a producer, without sockets, threads or a clock. It takes records and the
/// time as input, and produces requests and record results.
///
/// With idempotence, a record is written at most once, and a partition's records are written in
/// `append` order despite retries. The producer bumps its epoch if the broker loses track of it
/// (KIP-360). Each record succeeds or fails exactly once, at most `deliveryTimeout` after its batch
/// was created.
public struct ProducerCore: ClientMachine {
    /// The events and call results that the producer's state machine emits to its I/O layer.
    public enum Output: Sendable {
        /// Records that have callbacks were acknowledged.
        case delivered(Deliveries)
        /// All `count` records of a batch failed. `handlers` are the callbacks of those that have
        /// one.
        case failed(ClientError, TopicPartition, count: Int, handlers: [RecordHandler])
        /// A wait for buffer space or topic metadata has ended. Retry the `append` unless there is
        /// an error.
        case resumed(UInt64, ClientError?)
        /// All records appended before this `flush` have completed.
        case flushed(UInt64)
        /// A transaction call has completed.
        case transaction(UInt64, ClientError?)
    }

    /// The result of appending a record to the producer's buffer.
    public enum AppendOutcome: Sendable {
        /// The record is buffered. If `wakes` is true, a batch was created or filled, and the I/O
        /// layer must call `advance` soon.
        case appended(wakes: Bool)
        /// The buffer is full. Call `waitForRoom`, then retry.
        case full
        /// The topic's metadata is unknown. Call `waitForTopic`, then retry.
        case topicUnknown
        /// The record cannot be sent.
        case refused(ClientError)
    }

    enum Tag {
        case produce(UInt64)
        case initProducerID
        case findCoordinator
        case findGroup(UInt64)
        case initTransactions
        case addPartitions([PartitionQueue])
        case addOffsets(String)
        case txnOffsets(UInt64)
        case endTransaction(commits: Bool)
    }

    /// The producer's id and epoch (KIP-98).
    enum Identity {
        case needed(notBefore: ClientInstant?)
        case asked
        case known(ProducerID, epoch: Int16)
    }

    public let settings: ProducerSettings
    var network: Network<Tag>
    var topics: UTF8Dictionary<TopicQueues> = [:]
    /// The topic of the last record, cached because most records go to the same topic.
    var recent: TopicQueues?
    /// The partition queues that have pending batches, in the order in which they got them. Each
    /// round of sending starts at a different one, for fairness.
    var listed: [PartitionQueue] = []
    var firstListed = 0
    var identity = Identity.needed(notBefore: nil)
    var identityFailures = 0
    var sent: [UInt64: [(queue: PartitionQueue, batch: ProducerBatch)]] = [:]
    var nextRequest: UInt64 = 0
    private var nextBatch: UInt64 = 0
    var waits = BlockedCallers()
    /// The transaction state; `nil` unless the producer has a transactional id.
    let transaction: TransactionState?
    var outputs: [Output] = []
    /// The size in bytes of the records that have not completed.
    public internal(set) var bufferedBytes = 0
    /// The number of batches that have not completed.
    var incomplete = 0
    /// The failures that flushes must still report.
    package var failures = UnreportedFailures()
    /// The fatal error that prevents further sends.
    var fatal: ClientError?
    public internal(set) var nextWake: ClientInstant?

    /// - Throws: `invalidSetting`.
    public init(_ settings: ProducerSettings, seed: UInt64) throws(ClientError) {
        try settings.validate()
        self.settings = settings
        network = Network(.producer, settings.network, seed: seed)
        transaction = settings.transactionalID.map { TransactionState(id: $0) }
        network.telemetry.labels["transactional_id"] = settings.transactionalID
    }

    public var telemetry: ClientTelemetry {
        get { network.telemetry }
        _modify { yield &network.telemetry }
    }
    public mutating func takeEffects() -> [ConnectionEffect] { network.takeEffects() }
    public mutating func takeOutputs() -> [Output] {
        defer { outputs = [] }
        return outputs
    }

    // MARK: Records

    /// Appends a record to its partition's open batch.
    ///
    /// - Parameters:
    ///   - handler: returned in the `delivered` or `failed` output; `nil` for no callback.
    ///   - timestamp: the wall-clock time in ms since the epoch, used if the record has no
    ///     timestamp.
    ///   - now: evaluated only when a new batch is created.
    public mutating func append(
        _ record: ProducerRecord, handler: RecordHandler?, timestamp: Int64,
        now: @autoclosure () -> ClientInstant
    ) -> AppendOutcome {
        append(record, handler: handler, sender: nil, timestamp: timestamp, now: now())
    }

    /// Appends a record, whose failure is kept in `failures` if it has a `sender`.
    package mutating func append(
        _ record: ProducerRecord, handler: RecordHandler?, sender: SenderID?, timestamp: Int64,
        now: @autoclosure () -> ClientInstant
    ) -> AppendOutcome {
        if let fatal { return .refused(fatal) }
        if let rejection = transaction?.rejection { return .refused(rejection) }
        guard let topic = queues(of: record.topic) else { return .topicUnknown }
        let size = record.estimatedSize
        guard size <= settings.largestRecord else {
            let limit = settings.largestRecord + RecordBatchHeader.byteCount
            return .refused(.recordTooLarge(bytes: size, limit: limit))
        }
        guard bufferedBytes == 0 || bufferedBytes + size <= settings.bufferMemory else {
            return .full
        }
        topic.follow(network.metadata)
        let wanted = record.partition ?? settings.partitioner?(record, topic.partitions.count)
        guard let queue = topic.queue(for: record, wanted: wanted, settings, using: &network.random)
        else {
            return .refused(
                .invalidRecord("topic \(record.topic) has no partition \(wanted ?? -1)"))
        }
        return add(record, size, to: queue, of: topic, handler, sender, timestamp, now)
    }

    private mutating func add(
        _ record: ProducerRecord, _ size: Int, to queue: PartitionQueue, of topic: TopicQueues,
        _ handler: RecordHandler?, _ sender: SenderID?, _ timestamp: Int64,
        _ now: () -> ClientInstant
    ) -> AppendOutcome {
        var wakes = false
        transaction?.enlist(queue)
        if let open = queue.open, open.reserved + size > settings.batchSize { queue.close(open) }
        let batch: ProducerBatch
        if let open = queue.open {
            batch = open
        } else {
            let now = now()
            topic.lastUsed = now
            batch = begin(queue, now)
            wakes = true
        }
        let added = batch.append(
            record, timestamp: record.timestamp ?? timestamp, handler: handler)
        if let sender, batch.senders.last != sender { batch.senders.append(sender) }
        bufferedBytes += added
        if batch.reserved >= settings.batchSize {
            queue.close(batch)
            wakes = true
        }
        if record.partition == nil, record.key == nil || topic.sticky.current == queue.partition {
            topic.sticky.count(added, limit: settings.batchSize)
        }
        return .appended(wakes: wakes)
    }

    private mutating func begin(_ queue: PartitionQueue, _ now: ClientInstant) -> ProducerBatch {
        let batch = ProducerBatch(
            queue, number: nextBatch, settings, now: now)
        nextBatch += 1
        incomplete += 1
        queue.open = batch
        list(queue)
        return batch
    }

    mutating func list(_ queue: PartitionQueue) {
        guard !queue.isListed else { return }
        queue.isListed = true
        listed.append(queue)
    }

    // MARK: Waits

    /// Emits `resumed` once the buffer has space for the record, or `maxBlock` expires.
    public mutating func waitForRoom(
        _ record: ProducerRecord, waiter: UInt64, now: ClientInstant
    ) {
        if let fatal { return outputs.append(.resumed(waiter, fatal)) }
        waits.room.append(
            .init(waiter: waiter, size: record.estimatedSize, deadline: now + settings.maxBlock))
    }

    /// Emits `resumed` once the topic's metadata is known, the topic turns out to be unusable, or
    /// `maxBlock` expires.
    public mutating func waitForTopic(_ topic: String, waiter: UInt64, now: ClientInstant) {
        if let fatal { return outputs.append(.resumed(waiter, fatal)) }
        want(topic)
        // A cached error may be outdated, so wait for a fresh response.
        if network.metadata.topics[topic]?.error != nil { network.metadata.forget([topic]) }
        network.refresh.request()
        waits.topics.append(
            .init(
                waiter: waiter, topic: topic, deadline: now + settings.maxBlock,
                securityFailures: network.securityFailures))
    }

    /// Emits `flushed` once all records appended so far have completed. Batches do not linger in
    /// the meantime.
    public mutating func flush(waiter: UInt64) {
        guard fatal == nil else { return outputs.append(.flushed(waiter)) }
        waits.flushes.append(.init(waiter: waiter, before: nextBatch, remaining: incomplete))
    }

    /// Returns a topic's partition count, which is known once `waitForTopic` has succeeded.
    public func partitionCount(of topic: String) -> Int? {
        network.metadata.topics[topic].flatMap { $0.error == nil ? $0.partitions.count : nil }
    }

    /// The fatal error that prevents further sends; `nil` while the producer is usable.
    public var failure: ClientError? { fatal }

    /// Why buffered records cannot be sent, if their topic is missing or its leader is unreachable.
    public var obstacle: String? {
        guard incomplete > 0 || !waits.topics.isEmpty else { return nil }
        if let problem = network.lastProblem { return "no broker is reachable; \(problem)" }
        return listed.lazy.compactMap(obstacle(of:)).first
    }

    private func obstacle(of queue: PartitionQueue) -> String? {
        guard queue.all.contains(where: { !$0.isDone }) else { return nil }
        if network.metadata.topics[queue.topic]?.error == .unknownTopicOrPartition {
            return "topic \(queue.topic) does not exist"
        }
        guard let leader = network.metadata.partition(queue.id)?.leader else { return nil }
        if leader == .none { return "\(queue.id) has no leader" }
        return network.unreachable(.broker(leader), after: 0).map {
            "broker \(leader), the leader of \(queue.id), is unreachable: \($0)"
        }
    }

    /// Shuts down immediately. Incomplete records and calls fail with `closed`.
    public mutating func shutDown(now: ClientInstant) { fail(.closed, now: now) }

    /// Fails the producer permanently, along with all pending records and calls.
    mutating func fail(_ error: ClientError, now: ClientInstant) {
        guard fatal == nil else { return }
        fatal = error
        for queue in listed {
            for batch in queue.all where !batch.isDone { end(batch, of: queue, .failure(error)) }
            queue.isListed = false
        }
        listed = []
        sent = [:]
        outputs += waits.endAll(error)
        if let transaction {
            let waits = transaction.beginnings.map(\.waiter) + transaction.offsets.map(\.waiter)
            for waiter in waits { outputs.append(.transaction(waiter, error)) }
            if let wait = transaction.ending { outputs.append(.transaction(wait.waiter, error)) }
            transaction.beginnings = []
            transaction.ending = nil
            transaction.clear()
        }
        network.close(now: now)
        _ = network.takeCompletions()
        nextWake = nil
    }
}

extension ProducerSettings {
    /// The maximum estimated size of a record in bytes: the smaller of `max.request.size` and
    /// `buffer.memory`, minus a batch header.
    package var largestRecord: Int {
        min(maxRequestSize, bufferMemory) - RecordBatchHeader.byteCount
    }
}
