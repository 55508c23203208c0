import KafkaConfig

/// A snapshot of the broker's group coordinator configs. Times are in milliseconds.
public struct GroupSettings: Equatable, Sendable {
    /// `group.coordinator.rebalance.protocols`
    public var rebalanceProtocols = ["classic", "consumer", "streams"]

    /// `group.min.session.timeout.ms`
    public var minSessionTimeoutMs: Int32 = 6000
    /// `group.max.session.timeout.ms`
    public var maxSessionTimeoutMs: Int32 = 1_800_000
    /// `group.initial.rebalance.delay.ms`
    public var initialRebalanceDelayMs: Int32 = 3000
    /// `group.max.size`: the maximum number of members in a classic group.
    public var maxSize: Int32 = .max

    /// `offset.metadata.max.bytes`: the maximum size of the metadata of a committed offset.
    public var offsetMetadataMaxBytes: Int32 = 4096
    /// `offsets.retention.minutes`, in ms.
    public var offsetsRetentionMs: Int64 = 10_080 * 60_000
    /// `offsets.retention.check.interval.ms`
    public var offsetsRetentionCheckIntervalMs: Int64 = 600_000

    /// The `group.consumer.`, `group.streams.` and `group.share.` keys that all three types have.
    public var consumer = Membership()
    public var streams = Membership()
    public var share = Membership(maxSize: 200)
    /// `group.share.initialize.retry.interval.ms`
    public var shareInitializeRetryMs: Int64 = 30_000
    public var shareState = ShareState()

    /// `group.consumer.assignors`, the first being the default: names or Kafka's class names.
    public var consumerAssignors = ["uniform", "range"]
    /// `group.consumer.migration.policy`: `bidirectional`, `upgrade`, `downgrade` or `disabled`.
    public var migrationPolicy = "bidirectional"
    /// `group.consumer.regex.refresh.interval.ms`
    public var regexRefreshIntervalMs: Int32 = 600_000
    public var streamsTasks = Tasks()

    /// The keys that every heartbeat-based group type has under its own prefix.
    public struct Membership: Equatable, Sendable {
        /// `session.timeout.ms`, and the range allowed for group overrides.
        public var sessionTimeoutMs: Int32 = 45_000
        public var sessionTimeoutRange: ClosedRange<Int32> = 45_000...60_000
        /// `heartbeat.interval.ms`, and the range allowed for group overrides.
        public var heartbeatIntervalMs: Int32 = 5000
        public var heartbeatIntervalRange: ClosedRange<Int32> = 5000...15_000
        /// `assignment.interval.ms`, and the range allowed for group overrides.
        public var assignmentIntervalMs: Int32 = 1000
        public var assignmentIntervalRange: ClosedRange<Int32> = 0...15_000
        /// `max.size`: the maximum number of members in a group.
        public var maxSize: Int32 = .max
    }

    /// The `group.streams.` keys for task assignment (KIP-1071).
    public struct Tasks: Equatable, Sendable {
        /// `task.offset.interval.ms`, and the minimum allowed for group overrides.
        public var offsetIntervalMs: Int32 = 60_000
        public var minOffsetIntervalMs: Int32 = 15_000
        /// `initial.rebalance.delay.ms`
        public var initialDelayMs: Int32 = 3000
        /// `acceptable.recovery.lag`
        public var acceptableLag: Int64 = 10_000
        /// `num.standby.replicas`, and the maximum allowed for group overrides.
        public var standbys: Int32 = 0
        public var maxStandbys: Int32 = 2
        /// `rack.aware.assignment.tags`
        public var tags: [String] = []
    }

    /// The `share.coordinator.` keys.
    public struct ShareState: Equatable, Sendable {
        /// `snapshot.update.records.per.snapshot`
        public var updatesPerSnapshot = 500
        /// `cold.partition.snapshot.interval.ms`
        public var idleSnapshotIntervalMs: Int64 = 300_000
        /// `state.topic.prune.interval.ms`
        public var pruneIntervalMs: Int64 = 300_000
        /// `write.timeout.ms`
        public var writeTimeoutMs: Int64 = 5000
    }

    /// Creates settings with Kafka's defaults.
    public init() {}

    /// Reads the broker's configs. A key without a value keeps its default.
    public init(_ configs: some ConfigValues) {
        self.init()
        configs.read(.groupMinSessionTimeoutMs, &minSessionTimeoutMs)
        configs.read(.groupMaxSessionTimeoutMs, &maxSessionTimeoutMs)
        configs.read(.groupInitialRebalanceDelayMs, &initialRebalanceDelayMs)
        configs.read(.groupMaxSize, &maxSize)
        configs.read(.offsetMetadataMaxBytes, &offsetMetadataMaxBytes)
        if let minutes = configs.numberIfSet(.offsetsRetentionMinutes) {
            offsetsRetentionMs = minutes * 60_000
        }
        configs.read(.offsetsRetentionCheckIntervalMs, &offsetsRetentionCheckIntervalMs)
        configs.read(.groupCoordinatorRebalanceProtocols, &rebalanceProtocols)
        consumer.load(.consumer, configs)
        configs.read(.groupConsumerAssignors, &consumerAssignors)
        if let policy = configs.text(.groupConsumerMigrationPolicy) {
            migrationPolicy = policy.lowercased()
        }
        configs.read(.groupConsumerRegexRefreshIntervalMs, &regexRefreshIntervalMs)
        streams.load(.streams, configs)
        streamsTasks.load(configs)
        share.load(.share, configs)
        configs.read(.groupShareInitializeRetryIntervalMs, &shareInitializeRetryMs)
        shareState.load(configs)
    }
}

extension GroupSettings.ShareState {
    fileprivate mutating func load(_ configs: some ConfigValues) {
        configs.read(.shareCoordinatorSnapshotUpdateRecordsPerSnapshot, &updatesPerSnapshot)
        configs.read(.shareCoordinatorColdPartitionSnapshotIntervalMs, &idleSnapshotIntervalMs)
        configs.read(.shareCoordinatorStateTopicPruneIntervalMs, &pruneIntervalMs)
        configs.read(.shareCoordinatorWriteTimeoutMs, &writeTimeoutMs)
    }
}

extension GroupSettings.Membership {
    fileprivate mutating func load(_ keys: MembershipKeys, _ configs: some ConfigValues) {
        func read(_ key: BoundedGroupKey, _ number: inout Int32, _ range: inout ClosedRange<Int32>)
        {
            var low = range.lowerBound
            var high = range.upperBound
            configs.read(key.broker, &number)
            configs.read(key.min, &low)
            configs.read(key.max, &high)
            range = low...max(low, high)
        }
        read(keys.sessionTimeout, &sessionTimeoutMs, &sessionTimeoutRange)
        read(keys.heartbeatInterval, &heartbeatIntervalMs, &heartbeatIntervalRange)
        read(keys.assignmentInterval, &assignmentIntervalMs, &assignmentIntervalRange)
        configs.read(keys.maxSize, &maxSize)
    }
}

extension GroupSettings.Tasks {
    fileprivate mutating func load(_ configs: some ConfigValues) {
        configs.read(.groupStreamsTaskOffsetIntervalMs, &offsetIntervalMs)
        configs.read(.groupStreamsMinTaskOffsetIntervalMs, &minOffsetIntervalMs)
        configs.read(.groupStreamsInitialRebalanceDelayMs, &initialDelayMs)
        configs.read(.groupStreamsAcceptableRecoveryLag, &acceptableLag)
        configs.read(.groupStreamsNumStandbyReplicas, &standbys)
        configs.read(.groupStreamsMaxStandbyReplicas, &maxStandbys)
        configs.read(.groupStreamsRackAwareAssignmentTags, &tags)
    }
}
