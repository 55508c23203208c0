import KafkaConfig
import KafkaWire

/// A group's effective intervals, in milliseconds.
struct GroupIntervals {
    var sessionTimeoutMs: Int32
    var heartbeatIntervalMs: Int32
    /// The minimum time between two target assignments.
    var assignmentIntervalMs: Int32
}

extension GroupMachine {
    /// Returns the broker's intervals, overridden by the group's configs within the allowed ranges.
    func intervals<Details: GroupDetails>(of groupID: String, _: Details.Type) -> GroupIntervals {
        let configs = environment.metadata.groupConfigs(of: groupID)
        let broker = Details.settings(in: settings)
        let keys = Details.configKeys
        func value(_ key: BoundedGroupKey, _ default: Int32, _ range: ClosedRange<Int32>) -> Int32 {
            guard let own = configs.numberIfSet(key.group) else { return `default` }
            return min(max(Int32(clamping: own), range.lowerBound), range.upperBound)
        }
        return GroupIntervals(
            sessionTimeoutMs: value(
                keys.sessionTimeout, broker.sessionTimeoutMs, broker.sessionTimeoutRange),
            heartbeatIntervalMs: value(
                keys.heartbeatInterval, broker.heartbeatIntervalMs, broker.heartbeatIntervalRange),
            assignmentIntervalMs: value(
                keys.assignmentInterval, broker.assignmentIntervalMs,
                broker.assignmentIntervalRange))
    }
}

extension GroupDraft {
    /// Computes the target assignment for the group epoch, unless the previous one is too recent.
    ///
    /// - Parameter assign: Returns the target of each member, sorted by member id.
    /// - Returns: Whether the target assignment is up to date.
    @discardableResult
    mutating func updateTarget(
        _ intervals: GroupIntervals, now: ClockReading,
        assign: (HeartbeatGroupState<Details>) -> [(key: String, value: Details.Target)]
    ) -> Bool {
        guard state.assignmentEpoch < state.groupEpoch else { return true }
        guard hasElapsed(intervals.assignmentIntervalMs, now) else { return false }
        for (member, target) in assign(state) where state.targets[member] != target {
            write(state.targetRecord(of: member, target))
        }
        write(state.targetRecord(epoch: state.groupEpoch, timestamp: now.wallMs))
        return true
    }

    /// Returns whether the assignment interval has elapsed since the last assignment.
    private func hasElapsed(_ intervalMs: Int32, _ now: ClockReading) -> Bool {
        // A timestamp of 0 means that no assignment was computed yet, or that the group has since
        // been empty. A future timestamp is from another node's clock, so do not wait for it.
        let last = state.assignmentTimestamp
        let isInFuture = last > now.wallMs && !PlantedBug.clockBoundAssignment.isPlanted
        return last == 0 || intervalMs == 0 || isInFuture
            || now.wallMs >= last.saturatingSum(Int64(intervalMs))
    }
}
