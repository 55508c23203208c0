import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage

extension FetchedPartition {
    /// Charges the received bytes to the follower replication throttle (KIP-73) and returns how
    /// long the partition must wait. A partition that has caught up does not wait.
    func throttle(
        _ data: FetchResponse.PartitionData,
        at position: PartitionReplica.FetchPosition, now: ClockReading, on loop: BrokerLoop
    ) -> Int64? {
        let rate = loop.view.settings.replication.followerThrottledRate
        guard rate != nil, case .inFrame(let range) = data.records, isThrottled(on: loop)
        else { return nil }
        loop.view.quotas?.follower.use(range.count, rate: rate, now: now)
        guard position.offset.rawValue < data.highWatermark else { return nil }
        return throttledPauseMs(now, on: loop)
    }

    /// Returns how long a lagging partition must wait for the replication throttle, or `nil` if it
    /// may continue. It is rechecked every second, because the throttle may be removed.
    func throttledPauseMs(
        _ now: ClockReading, on loop: BrokerLoop
    ) -> Int64? {
        guard let rate = loop.view.settings.replication.followerThrottledRate,
            isThrottled(on: loop)
        else { return nil }
        return loop.view.quotas?.follower.pauseMs(rate: rate, now: now).map { min($0, 1000) }
    }

    private func isThrottled(on loop: BrokerLoop) -> Bool {
        let name = cell.topicPartition
        return cell.locked {
            $0.log.config.followerThrottled.contains(
                partition: name.partition, broker: loop.view.settings.nodeID.rawValue)
        }
    }
}
