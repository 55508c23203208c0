import ClusterController
import KafkaCoordinators
import KafkaReplication
import KafkaWire
import LogStorage

extension ShareMachine: HostedMachine {
    func adopt(_ view: BrokerView) {
        if view.hasNewerGroupEnvironment(than: environment) { environment = view.groupEnvironment }
    }

    static func perform(
        _ command: ShareCommand, of cell: ShardCell<ShareMachine>, on loop: BrokerLoop,
        now: ClockReading
    ) {
        switch command {
        case .prune(let offset):
            // Hold the shard's lock, so that no load can be reading the deleted records. The new
            // log start offset need not be durable, because replaying older records is harmless.
            cell.read { _ in
                cell.partition.locked { replica in
                    guard replica.leaderEpoch != nil, offset <= replica.highWatermark,
                        !cell.partition.holds.keepsStart,
                        (try? replica.log.deleteRecords(before: offset)) != nil
                    else { return }
                    loop.emit(.wake(replica.logStartOffsetMoved()))
                }
            }
        }
    }
}

extension BrokerView {
    /// Returns the id of the broker that coordinates a share-partition, -1 if there is none at the
    /// moment, or `nil` if `__share_group_state` does not exist.
    func shareCoordinator(of key: SharePartitionKey) -> Int32? {
        guard let partitions = image.topics[TopicName.shareGroupState]?.partitions,
            !partitions.isEmpty
        else { return nil }
        return partitions[Int(key.statePartition(of: Int32(clamping: partitions.count)))].leader
    }

    /// Returns the shard that stores a share-partition, or `nil` if it is not on this broker.
    func shareShard(of key: SharePartitionKey) -> ShardCell<ShareMachine>? {
        guard let count = image.topics[TopicName.shareGroupState]?.partitions.count, count > 0
        else { return nil }
        return coordinators.shares[key.statePartition(of: Int32(clamping: count))]
    }
}
