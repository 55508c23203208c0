public import KafkaConfig
import KafkaText
import KafkaWire

extension ClockReading {
    /// Returns the monotonic time by which the wall clock has reached `instant`, or 0 if it already
    /// has. The extra millisecond covers the rounding of both clocks.
    func dueMs(forWall instant: Int64) -> Int64 {
        instant <= wallMs
            ? 0 : monotonicMs.saturatingSum(instant.saturatingDifference(wallMs)).saturatingSum(1)
    }
}

/// The effective configs of one share group on a partition leader.
public struct ShareSettings: Equatable, Sendable {
    /// The start of a share-partition that has no stored start offset.
    public enum OffsetReset: Equatable, Sendable {
        case earliest
        case latest
        /// The first record that is at most this many ms old.
        case byDuration(Int64)
    }

    /// `share.record.lock.duration.ms`
    public var lockDurationMs: Int64 = 30_000
    /// `share.delivery.count.limit`
    public var deliveryCountLimit: Int16 = 5
    /// `share.partition.max.record.locks`
    public var maxRecordLocks: Int64 = 2000
    /// `share.auto.offset.reset`
    public var offsetReset = OffsetReset.latest
    /// Whether `share.isolation.level` is `read_committed`.
    public var readsCommitted = false
    /// `share.renew.acknowledge.enable`
    public var allowsRenewal = true
    /// `errors.deadletterqueue.topic.name`; `nil` if the group has no dead letters.
    public var deadLetterTopic: String?
    /// `errors.deadletterqueue.copy.record.enable`
    public var copiesDeadLetters = false
    /// `martlet.share.retry.backoff.ms`
    public var backoffMs: Int64 = 0
    /// `martlet.share.retry.backoff.multiplier`
    public var backoffMultiplier = 2.0
    /// `martlet.share.retry.backoff.max.ms`
    public var maxBackoffMs: Int64 = 300_000
    /// Whether `martlet.share.order` is `key`.
    public var ordersByKey = false
    /// `martlet.share.delay.ms`
    public var delayMs: Int64 = 0
    /// `martlet.share.delay.max.ms`
    public var maxHeaderDelayMs: Int64 = 0
    /// `martlet.share.look.ahead.records`
    public var lookAheadRecords: Int64 = 50_000
    /// `martlet.share.fairness.enable`
    public var isFair = false
    /// The limit of the `RangeBudget`.
    var maxStoredRanges = RangeBudget.maxRanges

    /// Creates the default settings.
    public init() {}

    /// Reads a group's configs. Values outside the broker's bounds are clamped.
    ///
    /// - Parameter stateTopic: the configs that are set on `__share_group_state`.
    public init(group: some ConfigValues, broker: some ConfigValues, stateTopic: some ConfigValues)
    {
        func bounded(_ key: BoundedGroupKey) -> Int64 {
            let value = group.numberIfSet(key.group) ?? broker.number(key.broker)
            return min(max(value, broker.number(key.min)), broker.number(key.max))
        }
        func text(_ key: ConfigKey<String>) -> String { group.text(key) ?? "" }
        lockDurationMs = bounded(.lockDuration)
        deliveryCountLimit = Int16(clamping: bounded(.deliveryCountLimit))
        maxRecordLocks = bounded(.maxRecordLocks)
        offsetReset = Self.offsetReset(text(.shareAutoOffsetReset))
        readsCommitted = text(.shareIsolationLevel).lowercased() == "read_committed"
        allowsRenewal = group.flagIfSet(.shareRenewAcknowledgeEnable) != false
        let topic = text(.errorsDeadletterqueueTopicName)
        deadLetterTopic = topic.isEmpty ? nil : topic
        copiesDeadLetters =
            group.flagIfSet(.errorsDeadletterqueueCopyRecordEnable) == true
        backoffMs = group.numberIfSet(.martletShareRetryBackoffMs) ?? backoffMs
        backoffMultiplier =
            group.realIfSet(.martletShareRetryBackoffMultiplier) ?? backoffMultiplier
        maxBackoffMs = group.numberIfSet(.martletShareRetryBackoffMaxMs) ?? maxBackoffMs
        ordersByKey = text(.martletShareOrder) == "key"
        delayMs = group.numberIfSet(.martletShareDelayMs) ?? delayMs
        maxHeaderDelayMs = group.numberIfSet(.martletShareDelayMaxMs) ?? maxHeaderDelayMs
        lookAheadRecords = group.numberIfSet(.martletShareLookAheadRecords) ?? lookAheadRecords
        isFair = group.flagIfSet(.martletShareFairnessEnable) == true
        if let bytes = stateTopic.numberIfSet(.maxMessageBytes) {
            maxStoredRanges = min(maxStoredRanges, bytes / RangeBudget.bytesPerRange)
        }
    }

    private static func offsetReset(_ text: String) -> OffsetReset {
        guard let rest = text.droppingBytePrefix("by_duration:"),
            let duration = Duration(iso8601: String(rest))
        else { return text == "earliest" ? .earliest : .latest }
        return .byDuration(duration.millisecondsIfRepresentable ?? .max)
    }

    /// Whether the leader must decode each batch to see its keys or headers.
    public var inspectsRecords: Bool { ordersByKey || maxHeaderDelayMs > 0 }

    /// Whether `maxRecordLocks` limits the acquired records. Otherwise, as in Kafka, it limits the
    /// distance from the start offset, so that one waiting record would stop the partition.
    var countsOnlyLocks: Bool { inspectsRecords || backoffMs > 0 || isFair }

    /// Returns whether the results of reading the log with `other` are valid for these settings.
    func readsLike(_ other: ShareSettings) -> Bool {
        ordersByKey == other.ordersByKey && maxHeaderDelayMs == other.maxHeaderDelayMs
            && delayMs == other.delayMs && readsCommitted == other.readsCommitted
    }

    /// Returns the wait in ms after a record's failed delivery number `deliveryCount`. It includes
    /// a jitter of up to 20% that is derived from `offset`.
    func backoff(after deliveryCount: Int16, at offset: Int64) -> Int64 {
        guard backoffMs > 0, deliveryCount > 0 else { return 0 }
        var wait = Double(backoffMs)
        for _ in 1..<deliveryCount where wait < Double(maxBackoffMs) { wait *= backoffMultiplier }
        let capped = wait < Double(maxBackoffMs) ? Int64(wait) : maxBackoffMs
        var jitter = SplitMix64(seed: UInt64(truncatingIfNeeded: offset))
        return capped + 1 + Int64(jitter.next() % UInt64(capped / 5 + 1))
    }
}
