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

    public var consumer = Consumer()
    public var streams = Streams()

    /// The `group.streams.` keys (KIP-1071).
    public struct Streams: Equatable, Sendable {
        /// `session.timeout.ms`, and the range allowed for group overrides.
        public var sessionTimeoutMs: Int32 = 45_000
        public var sessionTimeoutRange: ClosedRange<Int32> = 45_000...60_000
        /// `heartbeat.interval.ms`, and the range allowed for group overrides.
        public var heartbeatIntervalMs: Int32 = 5000
        public var heartbeatIntervalRange: ClosedRange<Int32> = 5000...15_000
        /// `assignment.interval.ms`, and the range allowed for group overrides.
        public var assignmentIntervalMs: Int32 = 1000
        public var assignmentIntervalRange: ClosedRange<Int32> = 0...15_000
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
        /// `max.size`: the maximum number of members in a group.
        public var maxSize: Int32 = .max
        public init() {}
    }

    /// The `group.consumer.` keys (KIP-848).
    public struct Consumer: Equatable, Sendable {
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
        /// `assignors`, the first being the default: names or Kafka's class names.
        public var assignors = ["uniform", "range"]
        /// `migration.policy`: `bidirectional`, `upgrade`, `downgrade` or `disabled`.
        public var migrationPolicy = "bidirectional"
        /// `regex.refresh.interval.ms`
        public var regexRefreshIntervalMs: Int32 = 600_000
        public init() {}
    }

    /// Kafka's defaults.
    public init() {}

    /// Reads every key through `value`, which returns `nil` for an unset key.
    public init(_ value: (String) -> ConfigValue?) {
        self.init()
        read(value("group.min.session.timeout.ms"), &minSessionTimeoutMs)
        read(value("group.max.session.timeout.ms"), &maxSessionTimeoutMs)
        read(value("group.initial.rebalance.delay.ms"), &initialRebalanceDelayMs)
        read(value("group.max.size"), &maxSize)
        read(value("offset.metadata.max.bytes"), &offsetMetadataMaxBytes)
        if let minutes = value("offsets.retention.minutes")?.number {
            offsetsRetentionMs = minutes * 60_000
        }
        read(value("offsets.retention.check.interval.ms"), &offsetsRetentionCheckIntervalMs)
        read(value("group.coordinator.rebalance.protocols"), &rebalanceProtocols)
        readConsumer(value)
        readStreams(value)
    }

    private mutating func readStreams(_ value: (String) -> ConfigValue?) {
        let defaults = Streams()
        func streams(_ key: String) -> ConfigValue? { value("group.streams.\(key)") }
        func range(_ key: String, _ default: ClosedRange<Int32>) -> ClosedRange<Int32> {
            self.range(streams, key, `default`)
        }
        read(streams("session.timeout.ms"), &self.streams.sessionTimeoutMs)
        self.streams.sessionTimeoutRange = range("session.timeout.ms", defaults.sessionTimeoutRange)
        read(streams("heartbeat.interval.ms"), &self.streams.heartbeatIntervalMs)
        self.streams.heartbeatIntervalRange = range(
            "heartbeat.interval.ms", defaults.heartbeatIntervalRange)
        read(streams("assignment.interval.ms"), &self.streams.assignmentIntervalMs)
        self.streams.assignmentIntervalRange = range(
            "assignment.interval.ms", defaults.assignmentIntervalRange)
        read(streams("task.offset.interval.ms"), &self.streams.offsetIntervalMs)
        read(streams("min.task.offset.interval.ms"), &self.streams.minOffsetIntervalMs)
        read(streams("initial.rebalance.delay.ms"), &self.streams.initialDelayMs)
        read(streams("acceptable.recovery.lag"), &self.streams.acceptableLag)
        read(streams("num.standby.replicas"), &self.streams.standbys)
        read(streams("max.standby.replicas"), &self.streams.maxStandbys)
        read(streams("rack.aware.assignment.tags"), &self.streams.tags)
        read(streams("max.size"), &self.streams.maxSize)
    }

    /// Returns the range allowed for group overrides of a key.
    private func range(
        _ value: (String) -> ConfigValue?, _ key: String, _ default: ClosedRange<Int32>
    ) -> ClosedRange<Int32> {
        var low = `default`.lowerBound
        var high = `default`.upperBound
        read(value("min.\(key)"), &low)
        read(value("max.\(key)"), &high)
        return low...max(low, high)
    }

    private mutating func readConsumer(_ value: (String) -> ConfigValue?) {
        func consumer(_ key: String) -> ConfigValue? { value("group.consumer.\(key)") }
        func range(_ key: String, _ default: ClosedRange<Int32>) -> ClosedRange<Int32> {
            self.range(consumer, key, `default`)
        }
        let defaults = Consumer()
        read(consumer("session.timeout.ms"), &self.consumer.sessionTimeoutMs)
        self.consumer.sessionTimeoutRange = range(
            "session.timeout.ms", defaults.sessionTimeoutRange)
        read(consumer("heartbeat.interval.ms"), &self.consumer.heartbeatIntervalMs)
        self.consumer.heartbeatIntervalRange = range(
            "heartbeat.interval.ms", defaults.heartbeatIntervalRange)
        read(consumer("assignment.interval.ms"), &self.consumer.assignmentIntervalMs)
        self.consumer.assignmentIntervalRange = range(
            "assignment.interval.ms", defaults.assignmentIntervalRange)
        read(consumer("max.size"), &self.consumer.maxSize)
        read(consumer("assignors"), &self.consumer.assignors)
        if let policy = consumer("migration.policy")?.text {
            self.consumer.migrationPolicy = policy.lowercased()
        }
        read(consumer("regex.refresh.interval.ms"), &self.consumer.regexRefreshIntervalMs)
    }

    private func read<Number: FixedWidthInteger>(_ value: ConfigValue?, _ number: inout Number) {
        if let value = value?.number { number = Number(clamping: value) }
    }

    private func read(_ value: ConfigValue?, _ list: inout [String]) {
        if let value = value?.list { list = value }
    }
}
