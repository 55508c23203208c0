/// A group's key, with the broker's keys for its default and its bounds.
package struct BoundedGroupKey: Sendable {
    package let group: ConfigKey<Int64>
    package let broker: ConfigKey<Int64>
    package let min: ConfigKey<Int64>
    package let max: ConfigKey<Int64>

    /// `share.record.lock.duration.ms`
    package static let lockDuration = BoundedGroupKey(
        group: .shareRecordLockDurationMs, broker: .groupShareRecordLockDurationMs,
        min: .groupShareMinRecordLockDurationMs, max: .groupShareMaxRecordLockDurationMs)
    /// `share.delivery.count.limit`
    package static let deliveryCountLimit = BoundedGroupKey(
        group: .shareDeliveryCountLimit, broker: .groupShareDeliveryCountLimit,
        min: .groupShareMinDeliveryCountLimit, max: .groupShareMaxDeliveryCountLimit)
    /// `share.partition.max.record.locks`
    package static let maxRecordLocks = BoundedGroupKey(
        group: .sharePartitionMaxRecordLocks, broker: .groupSharePartitionMaxRecordLocks,
        min: .groupShareMinPartitionMaxRecordLocks, max: .groupShareMaxPartitionMaxRecordLocks)
}

/// The keys that consumer, share and streams groups each have under their own prefix.
package struct MembershipKeys: Sendable {
    package let sessionTimeout: BoundedGroupKey
    package let heartbeatInterval: BoundedGroupKey
    package let assignmentInterval: BoundedGroupKey
    /// The broker's limit on the members of a group.
    package let maxSize: ConfigKey<Int64>

    /// The keys of consumer groups.
    package static let consumer = MembershipKeys(
        sessionTimeout: BoundedGroupKey(
            group: .consumerSessionTimeoutMs, broker: .groupConsumerSessionTimeoutMs,
            min: .groupConsumerMinSessionTimeoutMs, max: .groupConsumerMaxSessionTimeoutMs),
        heartbeatInterval: BoundedGroupKey(
            group: .consumerHeartbeatIntervalMs, broker: .groupConsumerHeartbeatIntervalMs,
            min: .groupConsumerMinHeartbeatIntervalMs, max: .groupConsumerMaxHeartbeatIntervalMs),
        assignmentInterval: BoundedGroupKey(
            group: .consumerAssignmentIntervalMs, broker: .groupConsumerAssignmentIntervalMs,
            min: .groupConsumerMinAssignmentIntervalMs, max: .groupConsumerMaxAssignmentIntervalMs),
        maxSize: .groupConsumerMaxSize)

    /// The keys of share groups.
    package static let share = MembershipKeys(
        sessionTimeout: BoundedGroupKey(
            group: .shareSessionTimeoutMs, broker: .groupShareSessionTimeoutMs,
            min: .groupShareMinSessionTimeoutMs, max: .groupShareMaxSessionTimeoutMs),
        heartbeatInterval: BoundedGroupKey(
            group: .shareHeartbeatIntervalMs, broker: .groupShareHeartbeatIntervalMs,
            min: .groupShareMinHeartbeatIntervalMs, max: .groupShareMaxHeartbeatIntervalMs),
        assignmentInterval: BoundedGroupKey(
            group: .shareAssignmentIntervalMs, broker: .groupShareAssignmentIntervalMs,
            min: .groupShareMinAssignmentIntervalMs, max: .groupShareMaxAssignmentIntervalMs),
        maxSize: .groupShareMaxSize)

    /// The keys of streams groups.
    package static let streams = MembershipKeys(
        sessionTimeout: BoundedGroupKey(
            group: .streamsSessionTimeoutMs, broker: .groupStreamsSessionTimeoutMs,
            min: .groupStreamsMinSessionTimeoutMs, max: .groupStreamsMaxSessionTimeoutMs),
        heartbeatInterval: BoundedGroupKey(
            group: .streamsHeartbeatIntervalMs, broker: .groupStreamsHeartbeatIntervalMs,
            min: .groupStreamsMinHeartbeatIntervalMs, max: .groupStreamsMaxHeartbeatIntervalMs),
        assignmentInterval: BoundedGroupKey(
            group: .streamsAssignmentIntervalMs, broker: .groupStreamsAssignmentIntervalMs,
            min: .groupStreamsMinAssignmentIntervalMs, max: .groupStreamsMaxAssignmentIntervalMs),
        maxSize: .groupStreamsMaxSize)
}
