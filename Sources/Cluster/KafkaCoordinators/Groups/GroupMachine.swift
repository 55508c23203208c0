public import KafkaProtocol
import KafkaText
public import KafkaWire

/// The groups and committed offsets of one partition of `__consumer_offsets`.
///
/// Each API is an extension in its own file, under `Classic`, `Consumer` (KIP-848), `Streams`
/// (KIP-1071), `Share` (KIP-932), `Offsets` or `Listing`. `Heartbeat` has the parts that consumer,
/// streams and share groups have in common. Responses match those of Kafka 4.4.
public final class GroupMachine: CoordinatorMachine {
    public var outbox = CoordinatorOutbox<GroupRecord, GroupCommand>()
    /// The settings and cluster metadata. It must be set before any operation, but replay does not
    /// need it.
    public var environment = GroupEnvironment.none {
        didSet {
            if environment.metadata.version != oldValue.metadata.version { applyTopicChanges() }
        }
    }
    var groups = SlotTable<UTF8Key, Group>()
    /// The share groups that may have state in each topic.
    var shareGroupsByTopic = TopicIndex<KafkaUUID, UTF8Key>()
    /// The check for expired offsets that is in progress, or the next one.
    var expirySweep = Sweep()
    var offsets = OffsetStore()
    var timers = GroupTimers()
    /// The number of epochs that share groups have started since the load.
    public internal(set) var shareRebalances = 0
    var topicSubscriptions = TopicSubscriptions()
    var random: any RandomNumberGenerator & Sendable

    /// Creates an empty machine, into which the log is then replayed.
    ///
    /// - Parameter random: The generator for member ids.
    public init(random: any RandomNumberGenerator & Sendable) { self.random = random }

    var settings: GroupSettings { environment.settings }

    // MARK: Replay

    public func replay(_ record: GroupRecord, at offset: Offset, by writer: RecordWriter) {
        switch record {
        case .offsetCommit(let key, let value):
            if value != nil { replayGroupOfCommit(key.group) }
            offsets.replay(key, value, at: offset, by: writer)
        case .groupMetadata(let key, let value): replay(key, value)
        case .consumerGroup, .partitionMetadata, .memberMetadata, .targetMetadata, .targetMember,
            .currentAssignment, .regularExpression:
            replay(record, of: ConsumerGroupDetails.self)
        case .streamsGroup, .streamsMember, .streamsTarget, .streamsTargetMember,
            .streamsAssignment, .streamsTopology:
            replay(record, of: StreamsGroupDetails.self)
        case .shareMember, .shareGroup, .shareTarget, .shareTargetMember, .shareAssignment,
            .sharePartitions:
            replayShare(record)
        }
    }

    public func replay(_ marker: CoordinatorMarker) {
        offsets.end(marker.producerID, isCommit: marker.marker.isCommit)
    }

    // MARK: Lifecycle

    public func loaded(_ now: ClockReading) {
        // Create an empty group for committed offsets that have none, so that they can be listed,
        // deleted and expired. Martlet 0.1.0 could leave such offsets: it deleted a group but wrote
        // the tombstones of its offsets under a different, Unicode-equivalent id.
        let orphans = (offsets.committed.groupIDs + offsets.open.groupIDs).filter {
            groups[$0] == nil
        }
        for name in orphans.sortedByBytes() { replayGroupOfCommit(name) }
        for group in groups.values {
            switch group {
            case .classic(let group): classicLoaded(group, now)
            case .consumer(let group): startTimers(of: group, now)
            case .streams(let group): startTimers(of: group, now)
            case .share(let group): startTimers(of: group, now)
            }
        }
        scheduleOffsetExpiry(now)
    }

    public func unload(_ error: KafkaError) {
        for case .classic(let group) in groups.values { classicUnload(group, error) }
    }

    public var nextDeadline: Int64? { timers.next }

    public func timersDue(_ now: ClockReading, expiryMs: Int64) {
        var budget = WorkBudget()
        while !budget.isSpent, let timer = timers.popDue(by: now.monotonicMs) {
            budget.spend(WorkBudget.operation)
            switch timer.kind {
            case .classicSession: classicSessionExpired(timer, now)
            case .classicJoin: classicJoinExpired(timer, now)
            case .classicSync: classicSyncExpired(timer, now)
            case .offsetExpiry: expireOffsets(now, expiryMs: expiryMs, &budget)
            case .memberSession, .memberRevocation, .consumerJoin, .consumerSync:
                memberTimerExpired(timer, now)
            case .streamsDelay: streamsDelayExpired(timer.group, now)
            }
        }
    }

    // MARK: Effects

    /// Responds to a caller. If an earlier write is lost, the result of `onLoss` is sent instead.
    func reply(
        to caller: Caller, _ message: any KafkaMessage,
        onLoss: @escaping @Sendable (KafkaError) -> any KafkaMessage
    ) {
        outbox.reply(CoordinatorReply(message, to: caller, onLoss: onLoss))
    }

    /// Appends records without replaying them, because the state already reflects them. Classic
    /// groups change in memory and persist only the state that must survive.
    func writeWithoutReplay(_ records: [GroupRecord]) {
        outbox.append(records, as: .coordinator)
    }
}

/// Actions that the group coordinator delegates to the broker.
public enum GroupCommand: Sendable {
    /// Creates the topics of a streams application. The result is passed to `topicsCreated`.
    case createTopics([CreateTopicsRequest.CreatableTopic], group: String)
    /// Initializes share-partitions of one group. The results are passed to
    /// `shareStateInitialized`.
    case initializeShareState([ShareStateOperation])
}
