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
        /// partitions until `finishRebalance` is called with it. New partitions that have a ticket
        /// are not fetched until then.
        case rebalance(RebalanceEvent, ticket: UInt64?)
        /// The result of `commit` or `unsubscribe`, with the caller's waiter id.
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
        /// When to check whether the partitions have another leader, if there is no response.
        var overdueAt: ClientInstant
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
    /// The fetched data that the reader has not taken, in order for each partition.
    var chunks: [FetchedChunk] = []
    var idleness = ReaderIdleness()
    /// Whether the reader has requested a record since the last `advance`.
    var hasRead = false
    /// Whether a partition was removed with records that were processed for no transaction.
    var hasLostInput = false
    /// Whether the I/O layer reports all of the reader's activity, so that `max.poll.interval.ms`
    /// can apply.
    package var supervisesReader = false
    /// Whether `assigned` events carry a ticket, because the application has a rebalance handler.
    package var awaitsHandler = false
    var errors: [ClientError] = []
    var warnings: [String] = []
    /// The resets of assigned partitions that `takeResets` has not returned.
    var resets: [TopicPartition: PositionReset] = [:]
    /// The size in bytes of the fetched data that the application has not fully consumed.
    public internal(set) var bufferedBytes = 0
    var offsetQueries: [UInt64: OffsetQuery] = [:]
    var topicWaits: [TopicWait] = []
    var group: ConsumerGroup?
    private var hasReportedLeft = false
    /// The metadata with which the topic IDs of the partitions were last compared.
    var checkedMetadata: (version: Int, clusterID: String?) = (0, nil)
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

    public mutating func takeWarnings() -> [String] {
        defer { warnings = [] }
        return warnings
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
        let removed = order.compactMap { wanted.contains($0) ? nil : partitions[$0] }
        if removed.contains(where: \.hasUnsentInput) { hasLostInput = true }
        if removed.contains(where: { $0.position != nil || $0.resetReason != nil }) {
            group?.hasReleasedPositions = true
        }
        for partition in removed { warnOfSkip(releasing: partition) }
        partitions = partitions.filter { wanted.contains($0.key) }
        resets = resets.filter { wanted.contains($0.key) }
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
        partitions[id]?.recordSeek()
        discard { $0.partition == id }
    }

    /// Seeks to the beginning (`true`) or the end of the partition.
    public mutating func seek(_ id: TopicPartition, toBeginning: Bool) throws(ClientError) {
        try assigned(id).lookUp(toBeginning ? .earliest : .latest, generation: takeGeneration())
        partitions[id]?.recordSeek()
        discard { $0.partition == id }
    }

    /// Pauses or resumes a partition. Its fetched data is kept until others need the room.
    public mutating func setPaused(_ isPaused: Bool, _ id: TopicPartition) throws(ClientError) {
        try assigned(id).isPaused = isPaused
        if !isPaused, chunks.contains(where: { $0.partition == id }) { outputs.append(.readable) }
    }

    /// The paused partitions.
    package var paused: [TopicPartition] { order.filter { partitions[$0]?.isPaused == true } }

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

    /// Emits the `left` output once, when a closing consumer has left its group and closed its
    /// fetch sessions.
    mutating func reportIfLeft() {
        guard sessionsEnd != nil, sessions.isEmpty, hasLeft, !hasReportedLeft else { return }
        hasReportedLeft = true
        outputs.append(.left)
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
        endDepartureWaits(.closed)
        discard { _ in true }
        network.close(now: now)
        _ = network.takeCompletions()
        outputs.append(.readable)
        nextWake = nil
    }
}
