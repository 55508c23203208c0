import ClusterBalancer
import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

extension FetchedPartition {
    /// Charges the received bytes to the partition's throttle and returns how long it must wait. A
    /// partition that has caught up does not wait.
    func throttle(
        _ data: FetchResponse.PartitionData,
        at position: PartitionReplica.FetchPosition, now: ClockReading, on loop: BrokerLoop
    ) -> Int64? {
        guard case .inFrame(let range) = data.records, let (bucket, rate) = throttle(in: loop.view)
        else { return nil }
        bucket.use(range.count, rate: rate, now: now)
        guard position.offset.rawValue < data.highWatermark else { return nil }
        return throttledPauseMs(now, on: loop)
    }

    /// Returns how long a lagging partition must wait for its throttle, or `nil` if it may
    /// continue. It is rechecked every second, because the throttle may be removed.
    func throttledPauseMs(
        _ now: ClockReading, on loop: BrokerLoop
    ) -> Int64? {
        guard let (bucket, rate) = throttle(in: loop.view) else { return nil }
        return bucket.pauseMs(rate: rate, now: now).map { min($0, 1000) }
    }

    /// Returns the balancer's throttle for one of its moves, and otherwise the follower replication
    /// throttle (KIP-73) if it applies.
    private func throttle(in view: BrokerView) -> (bucket: RateBucket, rate: Int64)? {
        let node = view.settings.nodeID.rawValue
        if let incoming = view.balancer?.incoming, let bucket = view.balancer?.board.throttle,
            incoming.throttles(BalancedPartition(cell), on: node, in: view.image)
        {
            return (bucket, incoming.bytesPerSecond)
        }
        guard let rate = view.settings.replication.followerThrottledRate,
            let bucket = view.quotas?.follower
        else { return nil }
        let partition = cell.topicPartition.partition
        let applies = cell.locked {
            $0.log.config.followerThrottled.contains(partition: partition, broker: node)
        }
        return applies ? (bucket, rate) : nil
    }
}
