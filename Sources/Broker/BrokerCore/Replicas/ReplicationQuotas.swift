import PartitionCells

/// The token buckets for throttled replication: bytes sent to followers and bytes fetched from
/// leaders.
struct ReplicationQuotas: Sendable {
    let leader: RateBucket
    let follower: RateBucket

    init(makeLock: () -> any PartitionLock) {
        leader = RateBucket(lock: makeLock())
        follower = RateBucket(lock: makeLock())
    }
}
