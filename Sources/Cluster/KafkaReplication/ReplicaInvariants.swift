import KafkaWire
import LogStorage

/// The invariants that a wrong disk or peer could break. They are checked in release builds too,
/// and a violation fails the partition instead of the process.
extension PartitionReplica {
    /// Takes the replica offline if its state is inconsistent. Returns the violation and the
    /// requests to wake. The owner calls it after a change of role, a follower's append or
    /// truncation, and before retention.
    package func failIfInconsistent() -> (violation: String, wakes: Wakes)? {
        guard currentEpoch != nil, let violation else { return nil }
        return (violation, goOffline(reason: violation))
    }

    private var violation: String? {
        let start = log.logStartOffset
        let end = log.logEndOffset
        guard Offset.zero <= start, start <= highWatermark, highWatermark <= end,
            log.durableOffset <= end
        else {
            return "its offsets are out of order: log start \(start), high watermark "
                + "\(highWatermark), flushed \(log.durableOffset), log end \(end)"
        }
        // Such a log cannot be compared with any other replica's.
        if let epoch = currentEpoch, epoch != .none, log.latestEpoch > epoch, !log.config.isReadOnly
        {
            return "its log has leader epoch \(log.latestEpoch), but the cluster's metadata has "
                + "only reached \(epoch)"
        }
        return nil
    }
}
