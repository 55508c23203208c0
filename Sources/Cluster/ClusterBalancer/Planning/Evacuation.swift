import ClusterController
import KafkaWire
import NodeStatus
import Rebalancing

/// The moves off the brokers that are gone or marked for removal, and the reasons for the replicas
/// that stay.
struct Evacuation {
    /// Sorted by the number of in-sync replicas, the fewest first.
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
        let room = survey.room
        var causes: [String] = []
        var affected: [String: [Survey.Partition]] = [:]
        for partition in staying {
            guard let cause = Self.cause(partition, leaving, room, survey) else { continue }
            if affected[cause] == nil { causes.append(cause) }
            affected[cause, default: []].append(partition)
        }
        problems = causes.map { cause in
            let partitions = affected[cause] ?? []
            let brokers = leaving.intersection(partitions.flatMap(\.replicas)).sorted()
            return .init(
                "\(Wording.count(partitions.count, "partition")) cannot leave "
                    + "\(Wording.brokers(brokers)): \(cause)", example: partitions.first?.name)
        }
    }

    /// Returns why a partition stays, and the remedy; `nil` for an obstacle that passes.
    private static func cause(
        _ partition: Survey.Partition, _ leaving: Set<Int32>, _ room: [Int32: Int64],
        _ survey: Survey
    ) -> String? {
        switch partition.obstacle {
        case nil: shortage(partition, leaving, room, survey)
        case .leaderless: "there is no leader to copy from. Restart a broker that has the records."
        case .damaged:
            "a replica is damaged or differs, so a move could discard the only intact copy. "
                + "Run martlet scrub status."
        case .minimumAboveReplicas:
            "min.insync.replicas exceeds the replication factor, so acks=all writes would fail "
                + "during a move. Set the topic's min.insync.replicas to its replication factor."
        case .moving, .unreported: nil
        }
    }

    /// Returns the resource that a movable partition lacks.
    private static func shortage(
        _ partition: Survey.Partition, _ leaving: Set<Int32>, _ room: [Int32: Int64],
        _ survey: Survey
    ) -> String {
        let needed = partition.replicas.count(where: leaving.contains)
        guard room.count - partition.replicas.count(where: { room[$0] != nil }) >= needed else {
            return "too few other brokers accept replicas. Add a broker, or uncordon or unmark one."
        }
        let kept = Set(partition.replicas.filter { !leaving.contains($0) }.map(survey.image.rack))
        let left = Set(partition.replicas.compactMap(survey.image.rack)).filter {
            !kept.contains($0)
        }
        guard left.isEmpty || survey.receivingRacks.contains(where: { !kept.contains($0) }) else {
            return "they would be on fewer racks. Add or uncordon a broker in the same rack. To "
                + "remove a whole rack, drain it with martlet rebalance execute --drain."
        }
        return "the disks of the brokers that could take them would be more than "
            + "\(survey.settings.diskPercent - Survey.diskMargin)% full. Add a broker, free disk "
            + "space, or raise martlet.balance.disk.percent."
    }
}

/// The moves off the disks that are fuller than `martlet.balance.disk.percent`.
struct DiskRelief {
    private(set) var moves: [PlannedMove] = []
    private(set) var problems: [BalancerStatus.Problem] = []

    /// - Parameter settling: the brokers to skip, because they are still freeing space.
    init(_ survey: Survey, except settling: Set<Int32>) {
        let overfull = survey.overfull.filter { !settling.contains($0) }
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
        let holders = Set(survey.holders)
        let causes = [
            (
                stuck.filter(holders.contains),
                "no other broker can take its replicas. Delete any strays that martlet doctor lists, "
                    + "add a broker or disk space, or shorten the retention."
            ),
            (
                stuck.filter { !holders.contains($0) },
                "it has no replicas. Delete the other files, such as the strays that martlet doctor "
                    + "lists."
            ),
        ]
        problems = causes.filter { !$0.0.isEmpty }.map { brokers, cause in
            .init(
                "A disk of \(Wording.brokers(brokers)) is more than \(survey.settings.diskPercent)% "
                    + "full, and \(cause)")
        }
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
