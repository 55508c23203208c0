import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import RemoteLog

extension BrokerView {
    /// Returns the status of the tiered and read-only partitions that this node leads, in order of
    /// name.
    ///
    /// - Parameter now: milliseconds since 1970.
    func tierStatuses(now: Int64) -> [PartitionTierStatus] {
        guard let gauges = tieringMetrics?.snapshot.partitions else { return [] }
        return allCells.compactMap { cell in
            cell.locked { replica in
                let log = replica.log
                guard replica.leaderEpoch != nil, let mode = log.config.tiering?.mode else {
                    return nil
                }
                var status = PartitionTierStatus(cell.topicPartition)
                let skipped =
                    mode == .tiered && settings.replication.skipsUploaded ? log.uploadedEnd : nil
                status.copyBytes = Int64(
                    skipped.map(log.sizeInBytes(endingAbove:)) ?? log.sizeInBytes)
                if let gauge = gauges[cell.topicPartition] {
                    let isKnown = cell.remote != nil || gauge.remoteBytes > 0
                    status.remoteBytes = isKnown ? Int64(gauge.remoteBytes) : nil
                    status.problem = gauge.problem
                    status.lagBytes = Int64(gauge.copyLagBytes)
                    status.lagMs = gauge.copyDueSinceMs.map { max(0, now - $0) } ?? 0
                } else if let segments = cell.remote?.catalog.segments {
                    status.remoteBytes = segments.reduce(0) { $0 + Int64($1.size) }
                }
                return status
            }
        }
    }
}
