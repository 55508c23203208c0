import ClusterController
import KafkaWire
import NodeStatus
import Rebalancing

/// The moves off the brokers that are gone or marked for removal, and the reasons for the replicas
/// that stay.
struct Evacuation {
    /// The partitions with the fewest in-sync replicas come first.
    private(set) var moves: [PlannedMove] = []
    private(set) var problems: [BalancerStatus.Problem] = []

    init(of leaving: Set<Int32>, _ survey: Survey) {
        guard !leaving.isEmpty else { return }
        var goals = RebalanceGoals(drained: leaving)
        goals.leading = survey.leading
        let plan = FittedPlan(survey.layout { $0.obstacle == nil }, goals, survey)
        let copies = plan.changes.filter { !$0.change.isReorder }
        let marked = survey.settings.marked
        moves = copies.map { ($0.partition.image.isr.count, $0) }.sorted { $0.0 < $1.0 }.map {
            let (partition, change) = $1
            let isDrain = change.from.allSatisfy { change.to.contains($0) || marked.contains($0) }
            return PlannedMove(partition, to: change.to, reason: isDrain ? .drain : .replace)
        }
        let targets = Dictionary(
            uniqueKeysWithValues: copies.map { ($0.partition.id, $0.change.to) })
        let staying = survey.partitions.filter {
            (targets[$0.id] ?? $0.replicas).contains(where: leaving.contains)
        }
        for obstacle in [nil] + Survey.Obstacle.allCases {
            let affected = staying.filter { $0.obstacle == obstacle }
            guard let first = affected.first, let cause = Self.cause(obstacle) else { continue }
            let brokers = leaving.intersection(affected.flatMap(\.replicas)).sorted()
            problems.append(
                .init(
                    "\(Wording.count(affected.count, "partition")) cannot leave "
                        + "\(Wording.brokers(brokers)): \(cause)", example: first.name))
        }
    }

    /// Returns the cause and the remedy; `nil` for an obstacle that passes.
    private static func cause(_ obstacle: Survey.Obstacle?) -> String? {
        switch obstacle {
        case nil:
            "no other broker can take the replica, with free space and without reducing the "
                + "number of racks. Add a broker, or lower the replication factor."
        case .leaderless:
            "there is no leader to copy from. Restart a broker that has the records."
        case .damaged:
            "a replica is damaged or differs, so a move could discard the only intact copy. "
                + "Run martlet scrub status."
        case .minimumAboveReplicas:
            "min.insync.replicas exceeds the replication factor, so acks=all writes would fail "
                + "during a move. Set the topic's min.insync.replicas to its replication factor."
        case .moving, .unreported: nil
        }
    }
}

/// The moves off the disks that are fuller than `martlet.balance.disk.percent`.
struct DiskRelief {
    private(set) var moves: [PlannedMove] = []
    private(set) var problems: [BalancerStatus.Problem] = []

    init(_ survey: Survey) {
        let overfull = survey.overfull
        guard !overfull.isEmpty else { return }
        let largest = survey.room.values.max() ?? 0
        var candidates: [Int32: [Survey.Partition]] = [:]
        for broker in overfull { candidates[broker] = [] }
        for partition in survey.partitions
        where partition.obstacle == nil && partition.size > 0 && partition.size <= largest {
            for broker in partition.replicas { candidates[broker]?.append(partition) }
        }
        var goals = RebalanceGoals()
        goals.leading = survey.leading
        for broker in overfull {
            Self.evict(from: broker, among: candidates[broker] ?? [], survey, &goals.evicted)
        }
        if !goals.evicted.isEmpty {
            moves = FittedPlan(survey.layout { $0.obstacle == nil }, goals, survey).changes
                .filter { !$0.change.isReorder }
                .map { PlannedMove($0.partition, to: $0.change.to, reason: .disk) }
        }
        let relieved = Set(moves.flatMap(\.move.removed))
        let stuck = overfull.filter { !relieved.contains($0) }
        guard !stuck.isEmpty else { return }
        problems.append(
            .init(
                "A disk of \(Wording.brokers(stuck)) is more than \(survey.settings.diskPercent)% "
                    + "full, and no other broker can take its replicas. Add a broker or disk "
                    + "space, or shorten the retention."))
    }

    /// Selects few replicas that bring each overfull disk of a broker below the margin.
    private static func evict(
        from broker: Int32, among candidates: [Survey.Partition], _ survey: Survey,
        _ evicted: inout [TopicPartition: Int32]
    ) {
        let directories = survey.load.brokers[broker]?.directories ?? []
        let percent = survey.settings.diskPercent
        for directory in directories where directory.room(upTo: percent) < 0 {
            var excess = -directory.room(upTo: percent - Survey.diskMargin)
            // A full disk withdraws its replicas, which then name no directory.
            let local = candidates.filter { partition in
                evicted[partition.name] == nil
                    && (directories.count == 1 || partition.image.isWithdrawn(broker)
                        || partition.image.directory(of: broker) == directory.id)
            }.sorted { $0.size > $1.size }
            for partition in local where partition.size <= excess {
                evicted[partition.name] = broker
                excess -= partition.size
            }
            if excess > 0, let smallest = local.last(where: { evicted[$0.name] == nil }) {
                evicted[smallest.name] = broker
            }
        }
    }
}
