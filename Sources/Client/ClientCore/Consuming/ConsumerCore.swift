import KafkaProtocol
public import KafkaWire

/// The state machine of a consumer, without sockets, threads or a clock. It takes the assignment
/// and the time as input, and produces requests and chunks of records.
///
/// Each partition is delivered in offset order, each record once unless the position is moved.
/// Fetched but unconsumed data is limited to `bufferBytes`, so a stalled reader stops fetching. A
/// position is the offset of the next record to deliver to the reader.
public struct ConsumerCore: ClientMachine {
    /// The events and call results that the consumer's state machine emits to its I/O layer.
    public enum Output: Sendable {
        /// Fetched data or an error is ready for the reading task to take.
        case readable
        /// The result of an offset lookup by timestamp (`lookUp`), with the caller's waiter id.
        case offsets(UInt64, Result<[TopicPartition: FoundOffset], ClientError>)
        /// The partitions of a topic (`findPartitions`), with the caller's waiter id.
        case partitions(UInt64, Result<[Int32], ClientError>)
        /// The assignment changes. A revocation carries a ticket number, and the consumer keeps the
        /// partitions until `finishRebalance` is called with it.
        case rebalance(RebalanceEvent, ticket: UInt64?)
        /// The result of an offset commit (`commit`), with the caller's waiter id.
        case committed(UInt64, ClientError?)
        /// These offsets were committed, manually or automatically.
        case hasCommitted([TopicPartition: CommittedOffset])
        /// The group's committed offsets (`fetchCommitted`), with the caller's waiter id.
        case fetched(UInt64, Result<[TopicPartition: CommittedOffset], ClientError>)
        /// `leave` has completed: the consumer has left its group and closed its fetch sessions.
        case left
    }

    typealias Member = GroupMember<Tag>

    enum Tag {
        case fetch(BrokerID)
        case listOffsets(OffsetRequest)
        case epochs([TopicPartition: UInt64])
        case group(GroupCall)
        case closeSession(BrokerID)
    }

    /// A fetch in flight.
    struct FetchInFlight {
        var generations: [TopicPartition: UInt64]
        var bytes: Int
        var usesSession: Bool
    }

    struct TopicWait {
        var waiter: UInt64
        var topic: String
        var deadline: ClientInstant
        /// The client's count of security failures when the wait started. The wait fails early only
        /// after a further one.
        var securityFailures: Int
    }

    public let settings: ConsumerSettings
    var network: Network<Tag>
    var partitions: [TopicPartition: ConsumedPartition] = [:]
    /// The assigned partitions. Each fetch starts at a different one, for fairness.
    var order: [TopicPartition] = []
    var firstInOrder = 0
    /// The broker of the latest fetch. The one after it has the first claim on the buffer.
    var lastBroker = BrokerID.none
    var sessions: [BrokerID: ClientFetchSession] = [:]
    var fetches: [BrokerID: FetchInFlight] = [:]
    /// The deadline for closing the fetch sessions; set once fetching has stopped.
    var sessionsEnd: ClientInstant?
    /// The brokers whose fetch sessions are being closed.
    var closingSessions: Set<BrokerID> = []
    /// The last known wall-clock time, in ms since the epoch, and the instant when it was read.
    var timeOfDay: (timestamp: Int64, at: ClientInstant)?
    private var chunks: [FetchedChunk] = []
    var idleness = ReaderIdleness()
    private var errors: [ClientError] = []
    /// The size in bytes of the fetched data that the application has not fully consumed.
    public private(set) var bufferedBytes = 0
    var offsetQueries: [UInt64: OffsetQuery] = [:]
    var topicWaits: [TopicWait] = []
    var group: ConsumerGroup?
    private var hasReportedLeft = false
    var nextGeneration: UInt64 = 1
    var outputs: [Output] = []
    /// The number of security failures that were already reported to the reader or need no report.
    var reportedSecurityFailures = 0
    var isClosed = false
    public internal(set) var nextWake: ClientInstant?

    public init(_ settings: ConsumerSettings, seed: UInt64) {
        self.settings = settings
        network = Network(.consumer, settings.network, seed: seed)
        group = settings.group.map { ConsumerGroup($0) }
        network.telemetry.labels["client_rack"] = settings.rack.isEmpty ? nil : settings.rack
        network.telemetry.labels["group_id"] = settings.group?.id
        network.telemetry.labels["group_instance_id"] = settings.group?.instanceID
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

    // MARK: Subscription and assignment

    /// Replaces the assignment. Previously assigned partitions keep their positions. New ones start
    /// at the committed offset if there is a group, and otherwise according to `auto.offset.reset`.
    ///
    /// - Throws: `invalidState` if the consumer has a subscription.
    public mutating func assign(
        _ wanted: [TopicPartition], now: ClientInstant
    ) throws(ClientError) {
        guard group?.subscription == nil else {
            throw .invalidState(
                "cannot assign partitions manually to a consumer that has subscribed")
        }
        let fresh = Set(wanted).subtracting(order).sorted()
        replaceAssignment(Array(Set(wanted)))
        guard group == nil else { return awaitCommitted(fresh, now) }
        for id in fresh where settings.positionSearch == nil { partitions[id]?.state = .failed() }
    }

    mutating func replaceAssignment(_ wanted: [TopicPartition]) {
        let wanted = Set(wanted)
        partitions = partitions.filter { wanted.contains($0.key) }
        for id in wanted.sorted() where partitions[id] == nil {
            partitions[id] = ConsumedPartition(
                id, generation: takeGeneration(), settings.positionSearch ?? .latest)
        }
        order = wanted.sorted()
        discard { !wanted.contains($0.partition) }
        followTopics()
    }

    /// The assigned partitions.
    public var assignment: [TopicPartition] { order }

    /// Sets the position to `offset`, and drops the data fetched for the old position.
    /// - Throws: `invalidState` if the partition is not assigned.
    public mutating func seek(
        _ id: TopicPartition, to offset: Offset, epoch: LeaderEpoch = .none
    ) throws(ClientError) {
        try assigned(id).seek(to: offset, epoch: epoch, generation: takeGeneration())
        discard { $0.partition == id }
    }

    /// Seeks to the beginning (`true`) or the end of the partition.
    public mutating func seek(_ id: TopicPartition, toBeginning: Bool) throws(ClientError) {
        try assigned(id).lookUp(toBeginning ? .earliest : .latest, generation: takeGeneration())
        discard { $0.partition == id }
    }

    /// Pauses or resumes a partition. Data that is already fetched is kept.
    public mutating func setPaused(_ isPaused: Bool, _ id: TopicPartition) throws(ClientError) {
        try assigned(id).isPaused = isPaused
        if !isPaused, chunks.contains(where: { $0.partition == id }) { outputs.append(.readable) }
    }

    /// Returns the offset of the next record to deliver; `nil` while it is being looked up.
    public func position(_ id: TopicPartition) throws(ClientError) -> Offset? {
        try assigned(id).position
    }

    /// Returns the number of records after the position; `nil` if unknown.
    public func lag(_ id: TopicPartition) -> Int64? {
        guard let partition = partitions[id], let position = partition.position else { return nil }
        let end =
            settings.isolation == .readCommitted
            ? partition.lastStableOffset : partition.highWatermark
        return end.map { max(0, $0 - position) }
    }

    private func assigned(_ id: TopicPartition) throws(ClientError) -> ConsumedPartition {
        guard let partition = partitions[id] else {
            throw .invalidState("partition \(id) is not assigned to this consumer")
        }
        return partition
    }

    mutating func takeGeneration() -> UInt64 {
        defer { nextGeneration += 1 }
        return nextGeneration
    }

    // MARK: Record delivery

    /// Removes and returns the oldest fetched data (chunk) of a partition that is neither paused
    /// nor being revoked.
    public mutating func takeChunk() -> FetchedChunk? {
        let place = chunks.firstIndex { chunk in
            partitions[chunk.partition].map { !$0.isPaused && !$0.isRevoked } ?? false
        }
        return place.map { chunks.remove(at: $0) }
    }

    /// Removes and returns the oldest error not yet reported to the reader.
    public mutating func takeError() -> ClientError? {
        errors.isEmpty ? nil : errors.removeFirst()
    }

    /// Releases the buffer space of fetched data that was fully consumed or dropped.
    public mutating func release(_ chunk: FetchedChunk) {
        bufferedBytes -= chunk.size
        network.statistics.consumedBytes += chunk.size
        if let partition = partitions[chunk.partition], partition.generation == chunk.generation {
            partition.bufferedBytes -= chunk.size
        }
    }

    /// Stops consuming the partition of a chunk that cannot be decoded, until a seek or retry. The
    /// position stays before the corrupt batch, and the data fetched after it is dropped. The
    /// caller must still `release` the chunk.
    package mutating func failPartition(of chunk: FetchedChunk) {
        guard let partition = partitions[chunk.partition], partition.generation == chunk.generation
        else { return }
        partition.generation = takeGeneration()
        partition.bufferedBytes = 0
        partition.fetchOffset = partition.position ?? chunk.fetchOffset
        partition.fetchEpoch = partition.positionEpoch
        partition.state = .failed()
        discard { $0.partition == chunk.partition }
    }

    /// Stops fetching a partition, and reports why.
    mutating func fail(
        _ partition: ConsumedPartition, _ error: ClientError, search: OffsetSearch? = nil
    ) {
        partition.state = .failed(error, search: search)
        emit(error)
    }

    /// Repeats the fetches and position lookups that failed, after a backoff. Unreported denials
    /// are dropped, because each partition of a topic has one. Other errors must be taken first.
    package mutating func retryFailedPartitions(now: ClientInstant) {
        for id in order {
            guard let partition = partitions[id],
                case .failed(let error, let search) = partition.state,
                search != nil || partition.position != nil
            else { continue }
            if let unreported = errors.firstIndex(where: { $0 == error }) {
                guard error?.kafkaError == .topicAuthorizationFailed else { continue }
                errors.remove(at: unreported)
            }
            partition.state = search.map { .unknown($0) } ?? .fetching
            delay(partition, now)
        }
    }

    /// Records that the reader has started waiting for records.
    public mutating func readerWaits(_ now: ClientInstant) { idleness.beginWait(now) }

    /// Records that the reader has stopped waiting.
    public mutating func readerStoppedWaiting(_ now: ClientInstant) { idleness.endWait(now) }

    /// Returns whether data that was fetched under this generation of the partition's position is
    /// still valid: the partition is still assigned, and its position has not been moved since.
    public func isCurrent(_ id: TopicPartition, generation: UInt64) -> Bool {
        partitions[id]?.generation == generation
    }

    /// Records that the reader has processed all records before `offset`, `count` of them since the
    /// last call.
    public mutating func consumed(
        _ id: TopicPartition, generation: UInt64, to offset: Offset, epoch: LeaderEpoch,
        count: Int = 0
    ) {
        network.statistics.recordsConsumed += count
        guard let partition = partitions[id], partition.generation == generation else { return }
        partition.position = offset
        partition.positionEpoch = epoch
    }

    /// Emits the `left` output once, when a closing consumer has left its group and closed its
    /// fetch sessions.
    mutating func reportIfLeft() {
        guard sessionsEnd != nil, sessions.isEmpty, hasLeft, !hasReportedLeft else { return }
        hasReportedLeft = true
        outputs.append(.left)
    }

    mutating func keep(_ chunk: FetchedChunk) {
        chunks.append(chunk)
        bufferedBytes += chunk.size
        partitions[chunk.partition]?.bufferedBytes += chunk.size
        outputs.append(.readable)
    }

    mutating func emit(_ error: ClientError) {
        // Do not queue an error again while an equal one is still waiting for the application.
        guard !errors.contains(error) else { return }
        errors.append(error)
        outputs.append(.readable)
    }

    private mutating func discard(where isUnwanted: (FetchedChunk) -> Bool) {
        for chunk in chunks where isUnwanted(chunk) { bufferedBytes -= chunk.size }
        chunks.removeAll(where: isUnwanted)
    }

    // MARK: Queries

    /// Looks up offsets by timestamp in ms (-1 for the end, -2 for the beginning). The result is an
    /// `offsets` output.
    public mutating func lookUp(
        _ timestamps: [TopicPartition: Int64], waiter: UInt64, now: ClientInstant
    ) {
        guard !isClosed else { return outputs.append(.offsets(waiter, .failure(.closed))) }
        offsetQueries[waiter] = OffsetQuery(
            deadline: now + settings.apiTimeout, securityFailures: network.securityFailures,
            open: timestamps)
        for id in timestamps.keys.sorted() { network.refresh.add(id.topic) }
    }

    /// Looks up a topic's partitions. The result is a `partitions` output.
    public mutating func findPartitions(of topic: String, waiter: UInt64, now: ClientInstant) {
        guard !isClosed else { return outputs.append(.partitions(waiter, .failure(.closed))) }
        network.refresh.add(topic)
        topicWaits.append(
            .init(
                waiter: waiter, topic: topic, deadline: now + settings.apiTimeout,
                securityFailures: network.securityFailures))
    }

    /// Replaces the cached leaders that are older than these.
    package mutating func adopt(_ leaders: PartitionLeaders) {
        for (id, leader) in leaders {
            _ = network.metadata.adopt(leader: leader.id, epoch: leader.epoch, of: id, at: nil)
        }
    }

    /// Stops consuming, fails pending calls with `closed`, and closes the connections.
    public mutating func shutDown(now: ClientInstant) {
        isClosed = true
        for id in offsetQueries.keys.sorted() { outputs.append(.offsets(id, .failure(.closed))) }
        for wait in topicWaits { outputs.append(.partitions(wait.waiter, .failure(.closed))) }
        offsetQueries = [:]
        topicWaits = []
        dropCommits(.closed, all: true)
        dropOffsetFetches(.closed)
        network.close(now: now)
        _ = network.takeCompletions()
        outputs.append(.readable)
        nextWake = nil
    }
}
