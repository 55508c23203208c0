import KafkaWire
import LogStorage

@testable import KafkaReplication

extension PartitionReplica {
    /// Makes broker 1 the leader and only replica.
    func becomeLeader(epoch: LeaderEpoch, durability: Durability) -> Wakes {
        adopt(
            PartitionAssignment(
                leader: BrokerID(1), leaderEpoch: epoch, partitionEpoch: epoch.rawValue,
                replicas: [BrokerID(1)], isr: [BrokerID(1)]),
            as: BrokerID(1), durability: durability)
    }
}
