import KafkaProtocol
import KafkaWire

/// Replay, loading and unloading of classic groups.
extension GroupMachine {
    /// Applies a classic group's record. A `nil` value deletes the group.
    func replay(_ key: GroupMetadataKey, _ value: GroupMetadataValue?) {
        groups[key.group] = value.map { .classic(ClassicGroup(key.group, $0)) }
    }

    /// Creates an empty group for a committed offset if no group has that id.
    func replayGroupOfCommit(_ group: String) {
        guard groups[group] == nil else { return }
        groups[group] = .classic(ClassicGroup(group, stateSinceMs: -1))
    }

    /// Starts the members' sessions once the log is loaded.
    func classicLoaded(_ group: ClassicGroup, _ now: ClockReading) {
        for member in group.sortedMembers { scheduleSession(member, of: group, now) }
        // The size limit may have been lowered; a rebalance enforces it.
        if group.members.count > Int(settings.maxSize) { prepareRebalance(group, now) }
    }

    /// Fails all pending JoinGroup and SyncGroup requests with `error`.
    func classicUnload(_ group: ClassicGroup, _ error: KafkaError) {
        for member in group.sortedMembers {
            respondToJoin(member, error: error)
            respondToSync(member, error: error)
        }
    }
}
