import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import PartitionCells
import RemoteLog

extension TieringMetrics {
    /// Returns the status of those of `cells` that are tiered or read-only, and led by this node.
    ///
    /// - Parameters:
    ///   - skipsUploaded: whether a new replica copies only the segments that are not uploaded.
    ///   - now: milliseconds since 1970.
    package func statuses(of cells: [PartitionCell], skipsUploaded: Bool, now: Int64)
        -> [PartitionTierStatus]
    {
        let gauges = snapshot.partitions
        return cells.compactMap { cell in
            cell.locked { replica in
                let log = replica.log
                guard replica.leaderEpoch != nil, let mode = log.config.tiering?.mode else {
                    return nil
                }
                var status = PartitionTierStatus(cell.topicPartition)
                let skipped = mode == .tiered && skipsUploaded ? log.uploadedEnd : nil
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
