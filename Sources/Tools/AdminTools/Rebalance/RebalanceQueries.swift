import BlockingAdmin
import MartletClient
import Rebalancing
import ToolSupport

/// The cluster requests that `rebalance` needs in addition to those of `reassign-partitions`.
struct RebalanceQueries {
    private let cluster: AdminSession

    init(_ cluster: AdminSession) { self.cluster = cluster }

    /// Returns the layout of all partitions and all registered brokers, including offline ones.
    ///
    /// - Parameter isMovable: which topics a plan may change.
    func layout(_ isMovable: (String) -> Bool) throws -> ClusterLayout {
        let nodes = try cluster.call {
            try await $0.describeCluster(includingFenced: true).nodes
        }
        let alive = nodes.filter { !$0.isFenced }.map(\.id)
        let disks = try cluster.call { try await $0.describeLogDirs(of: alive) }
            .unwrapped { "Broker \($0)" }
        let topics = try cluster.call { try await $0.describeTopics(nil) }.unwrapped {
            "Topic '\($0)'"
        }
        return ClusterLayout(
            nodes, disks: disks, topics: topics.values, tails: try tailBytes(),
            marked: try cluster.call { try await $0.markedBrokers() }, isMovable: isMovable)
    }

    /// Returns the bytes that a new replica of each tiered partition would copy.
    func tailBytes() throws -> [TopicPartition: Int64] {
        try cluster.call { admin in
            let brokers = try await admin.describeCluster().nodes.map(\.id)
            return await admin.tailBytes(of: brokers)
        }
    }

    /// Elects the preferred leader of each partition where needed. Returns a message for each
    /// failure.
    func electPreferred(_ partitions: [TopicPartition]) throws -> [String] {
        guard !partitions.isEmpty else { return [] }
        let results = try cluster.call {
            try await $0.electLeadersInBatches(.preferred, partitions)
        }
        return results.sorted { $0.key < $1.key }.compactMap { partition, result in
            guard case .failure(let error) = result, error.kafkaError != .electionNotNeeded else {
                return nil
            }
            return "Preferred leader election failed for \(partition): \(error.cause)"
        }
    }
}
