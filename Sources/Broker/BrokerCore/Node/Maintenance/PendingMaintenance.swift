import KafkaReplication
import KafkaWire
import LogStorage

/// The conditions under which maintenance has work although no new event arrives. Each takes the
/// lock of every partition.
extension BrokerView {
    /// Whether a high watermark is below the end of its log, so that it may still advance.
    public var hasUncommittedRecords: Bool {
        anyReplica { $0.currentEpoch != nil && $0.highWatermark < $0.log.logEndOffset }
    }

    /// Whether the `cleanup.policy` of a log has `compact`.
    public var hasCompactedLogs: Bool { anyReplica { $0.log.config.compact } }

    private func anyReplica(_ condition: (PartitionReplica) -> Bool) -> Bool {
        allCells.contains { $0.locked(condition) }
    }
}
