import MartletClient
import ToolSupport

/// Replication throttles for reassignments: a rate per broker, and the replicas that it applies to.
struct ReplicationThrottles {
    private static let leaderReplicas = "leader.replication.throttled.replicas"
    private static let followerReplicas = "follower.replication.throttled.replicas"
    private static let leaderRate = "leader.replication.throttled.rate"
    private static let followerRate = "follower.replication.throttled.rate"
    private static let directoryRate = "replica.alter.log.dirs.io.max.bytes.per.second"

    /// The maximum length of a config value in bytes.
    static let maxValueBytes = Int(Int16.max)

    /// Brokers that a partition is copied from and to.
    struct Move: Equatable {
        var sources: Set<Int32>
        var destinations: Set<Int32>
    }

    private let cluster: AdminSession
    private let console: Console

    init(_ cluster: AdminSession, _ console: Console) {
        self.cluster = cluster
        self.console = console
    }

    /// Returns the source and destination brokers of each partition to throttle: those of the
    /// reassignments in progress, and of the new ones that lead from `current` to `targets`.
    static func moves(
        ongoing: [TopicPartition: OngoingReassignment], targets: [TopicPartition: [Int32]],
        current: [TopicPartition: [Int32]]
    ) -> [TopicPartition: Move] {
        var moves = ongoing.mapValues { reassignment in
            Move(
                sources: Set(reassignment.replicas).subtracting(reassignment.adding),
                destinations: Set(reassignment.adding))
        }
        for (partition, replicas) in targets {
            let sources = moves[partition]?.sources ?? Set(current[partition] ?? [])
            moves[partition] = Move(
                sources: sources, destinations: Set(replicas).subtracting(sources))
        }
        return moves
    }

    /// Returns each topic's throttled replicas as `partition:broker` lists: sources as leaders,
    /// destinations as followers. A list that is too long for a config value becomes `*`, which
    /// throttles all of the topic's replicas that are out of sync.
    static func replicas(
        _ moves: [TopicPartition: Move]
    ) -> [(topic: String, leaders: String, followers: String)] {
        func text(_ moves: [(TopicPartition, Move)], _ side: (Move) -> Set<Int32>) -> String {
            let list = moves.flatMap { partition, move in
                side(move).map { "\(partition.partition):\($0)" }
            }.sorted().joined(separator: ",")
            return list.utf8.count > maxValueBytes ? "*" : list
        }
        return Dictionary(grouping: moves, by: \.key.topic).sorted { $0.key < $1.key }.map {
            topic, moves in
            let moves = moves.map { ($0.key, $0.value) }
            return (topic, text(moves, \.sources), text(moves, \.destinations))
        }
    }

    /// Throttles inter-broker replication to `rate` bytes per second.
    ///
    /// - Parameter online: the brokers that are online. An offline source is skipped: it sends no
    ///   data, and its configs cannot be altered.
    func limit(_ moves: [TopicPartition: Move], to rate: Int64, online: Set<Int32>) throws {
        try cluster.alterConfigs(
            Self.replicas(moves).map { topic, leaders, followers in
                (
                    .topic(topic),
                    [(Self.leaderReplicas, leaders), (Self.followerReplicas, followers)]
                )
            })
        let brokers = moves.values.reduce(into: Set<Int32>()) {
            $0.formUnion($1.sources.filter(online.contains))
            $0.formUnion($1.destinations)
        }
        try alter(brokers, [(Self.leaderRate, "\(rate)"), (Self.followerRate, "\(rate)")])
        console.print("The inter-broker throttle limit was set to \(rate) B/s")
    }

    /// Throttles moves between the log directories of `brokers` to `rate` bytes per second.
    func limitDirectories(of brokers: Set<Int32>, to rate: Int64) throws {
        try alter(brokers, [(Self.directoryRate, "\(rate)")])
        console.print("The replica-alter-dir throttle limit was set to \(rate) B/s")
    }

    private func alter(
        _ brokers: Set<Int32>, _ changes: [(name: String, value: String?)]
    ) throws {
        try cluster.alterConfigs(brokers.sorted().map { (.broker(BrokerID($0)), changes) })
    }

    /// Removes all throttles from `brokers` and from the plan's topics. Unless the session connects
    /// to controllers, `brokers` are those that are online, and the plan's other brokers are
    /// reported instead, because only a broker itself accepts changes to its configs.
    func clear(_ plan: ReassignmentPlan, brokers: [Int32]) throws {
        let others = Set(plan.targets.flatMap(\.replicas)).subtracting(brokers).sorted()
        let all = Set(brokers).union(cluster.asksControllers ? others : [])
        let names = all.sorted().map(String.init).joined(separator: ",")
        console.print(
            "Clearing broker-level throttles on broker\(all.count == 1 ? "" : "s") \(names)")
        try alter(
            all,
            [(Self.leaderRate, nil), (Self.followerRate, nil), (Self.directoryRate, nil)])
        let topics = plan.topicNames
        console.print(
            "Clearing topic-level throttles on topic\(topics.count == 1 ? "" : "s") "
                + topics.joined(separator: ","))
        try cluster.alterConfigs(
            topics.map { (.topic($0), [(Self.leaderReplicas, nil), (Self.followerReplicas, nil)]) })
        guard !cluster.asksControllers, !others.isEmpty else { return }
        console.error(
            "Warning: Throttles cannot be cleared on offline \(Formatting.brokers(others)). If any "
                + "were set, verify the plan again after a restart of each broker.")
    }
}
