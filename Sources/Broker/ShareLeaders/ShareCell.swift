import KafkaCoordinators
import KafkaReplication
import KafkaWire
import PartitionCells
import SharePartitions

/// The `ShareLeader` of one share-partition, protected by a lock (ADR 39).
///
/// Any event loop runs an event under the lock, and performs the returned effects after releasing
/// it (`ShareDriver`). The lock is taken before the partition's.
package final class ShareCell: @unchecked Sendable {
    // Sendable: `leader` is accessed only with `lock` held.
    package let key: SharePartitionKey
    package let partition: PartitionCell
    /// The leader epoch with which the state is read and written.
    package let leaderEpoch: LeaderEpoch
    private unowned let registry: ShareRegistry
    private let lock: any PartitionLock
    private let leader: ShareLeader

    package init(
        _ key: SharePartitionKey, _ partition: PartitionCell, leaderEpoch: LeaderEpoch,
        registry: ShareRegistry, hashSeed: UInt64, now: ClockReading
    ) {
        self.key = key
        self.partition = partition
        self.leaderEpoch = leaderEpoch
        self.registry = registry
        lock = registry.makeLock()
        leader = ShareLeader(
            key, partition, leaderEpoch: leaderEpoch, registry: registry, hashSeed: hashSeed,
            now: now)
    }

    var id: TopicIDPartition { TopicIDPartition(key.topicID, key.partition) }

    /// Runs one event. Returns its value, and the effects that the caller must perform in order.
    ///
    /// - Parameter settings: returns the group's configs in the metadata at `imageOffset`.
    package func run<Value>(
        imageOffset: Offset, settings: () -> ShareSettings, now: ClockReading,
        _ event: (ShareLeader) -> Value
    ) -> (value: Value, effects: [ShareEffect]) {
        lock.enter()
        defer { lock.leave() }
        let wasUnloaded = leader.isUnloaded
        leader.begin(imageOffset: imageOffset, settings: settings, now: now)
        let value = event(leader)
        // A fetch that finds the cell unloaded must not find it in the registry again.
        if leader.isUnloaded, !wasUnloaded { registry.remove(self) }
        return (value, leader.end(now: now))
    }

    /// Records the ticket of the requested watch. Returns whether the watch is still needed.
    package func watchStarted(_ ticket: WaitTicket) -> Bool {
        lock.locked { leader.watchStarted(ticket) }
    }

    /// Returns the current state for metrics and tools, or `nil` unless it is loaded and valid.
    package func report(now: ClockReading) -> ShareReport? {
        lock.locked { leader.report(now: now) }
    }
}
