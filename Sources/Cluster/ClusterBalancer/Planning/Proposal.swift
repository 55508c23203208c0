import ClusterController
import KafkaWire
import NodeStatus
import Rebalancing

/// A move that has not started.
struct PlannedMove: Sendable {
    let move: BalancerMove
    let name: TopicPartition
    /// The leader at the time of planning, from which the new replicas copy.
    let source: Int32
    let sample: PartitionSample?

    /// The size of one replica.
    var size: Int64 { sample?.size ?? 0 }

    init(_ partition: Survey.Partition, to replicas: [Int32], reason: MoveReason) {
        move = BalancerMove(partition.id, from: partition.replicas, to: replicas, reason: reason)
        name = partition.name
        source = partition.image.leader
        sample = partition.sample
    }
}

/// The moves for the most important goal that is not met, and the goals that no move can meet. It
/// is a deterministic function of a survey.
struct Proposal: Sendable {
    /// The goals, the most important first.
    enum Goal: Sendable {
        /// Replicas leave the brokers that are gone or marked for removal.
        case evacuation
        case diskSpace
        /// Racks, bytes, replicas and preferred leaders.
        case placement
        case traffic
    }

    /// The circumstances of a survey that select the goals.
    struct Scope: Sendable {
        /// The offline brokers to replace.
        var gone: [Int32] = []
        /// Whether the disks show the space that earlier moves have freed.
        var trustsDiskSpace = true
        /// Whether a move is in progress, so that only urgent goals are examined.
        var isBusy = false
    }

    /// The deviation from the mean at which balancing starts, and that at which it aims. The gap
    /// keeps small changes from causing new moves.
    static let tolerance = 0.1
    private static let aim = 0.05

    /// `nil` if there are no moves.
    private(set) var goal: Goal?
    private(set) var moves: [PlannedMove] = []
    private(set) var problems: [BalancerStatus.Problem] = []
    /// For `traffic`, the brokers that have too much.
    private(set) var overloaded: Set<Int32> = []

    /// Creates a proposal without moves.
    init() {}

    init(_ survey: Survey, _ scope: Scope) {
        let leaving = survey.settings.marked.union(scope.gone).intersection(survey.holders)
        let evacuation = Evacuation(of: leaving, survey)
        problems = evacuation.problems + Self.problems(ofSettings: survey)
        if adopt(evacuation.moves, for: .evacuation) { return }
        if scope.trustsDiskSpace {
            let relief = DiskRelief(survey)
            problems += relief.problems
            if adopt(relief.moves, for: .diskSpace) { return }
        }
        // The partitions that a silent broker leads have no size.
        guard !scope.isBusy, survey.silent.isEmpty else { return }
        if adopt(Self.placement(survey), for: .placement) { return }
        let spread = TrafficSpread(survey)
        if adopt(spread.moves, for: .traffic) { overloaded = spread.overloaded }
    }

    private mutating func adopt(_ moves: [PlannedMove], for goal: Goal) -> Bool {
        guard !moves.isEmpty else { return false }
        self.moves = moves
        self.goal = goal
        return true
    }

    private static func placement(_ survey: Survey) -> [PlannedMove] {
        let layout = survey.layout(moving: \.isHealthy)
        func moves(within tolerance: Double) -> [PlannedMove] {
            var goals = RebalanceGoals()
            goals.tolerance = tolerance
            goals.leading = survey.leading
            return FittedPlan(layout, goals, survey).changes.map { partition, change in
                PlannedMove(
                    partition, to: change.to, reason: change.isReorder ? .leaders : .balance)
            }
        }
        let needed = moves(within: tolerance)
        guard !needed.isEmpty else { return [] }
        let thorough = moves(within: aim)
        return thorough.isEmpty ? needed : thorough
    }

    private static func problems(ofSettings survey: Survey) -> [BalancerStatus.Problem] {
        var problems: [BalancerStatus.Problem] = []
        if !survey.silent.isEmpty {
            problems.append(
                .init(
                    "No report has arrived from \(Wording.brokers(survey.silent.sorted())), so only "
                        + "urgent moves between other brokers start. Check the disks there, and "
                        + "the connections between brokers."))
        }
        if let rack = survey.settings.leaderRack,
            !survey.image.brokers.keys.contains(where: { survey.rack(of: $0) == rack })
        {
            let name = String(decoding: rack.prefix(100), as: UTF8.self)
            problems.append(
                .init(
                    "No broker is in rack \(name), so leaders are spread over all racks. Correct "
                        + "or delete martlet.balance.leader.rack."))
        }
        return problems
    }
}

/// A plan whose moves fit on their disks, and keep each partition on as many racks.
struct FittedPlan {
    /// The number of plans that are tried, each without the brokers that the last one overfilled.
    private static let maxAttempts = 3

    /// The changes with their partitions, in the order of the survey.
    private(set) var changes: [(partition: Survey.Partition, change: RebalancePlan.Change)] = []

    init(_ layout: ClusterLayout, _ goals: RebalanceGoals, _ survey: Survey) {
        let room = survey.room
        var full = Set(room.filter { $0.value <= 0 }.keys)
        // A rack all of whose brokers are marked is being given up.
        let keptRacks = Set(
            layout.brokers.map(\.id).filter { !survey.settings.marked.contains($0) }.map(
                survey.rack))
        for _ in 0..<Self.maxAttempts {
            let plan = RebalancePlanner.plan(layout, Self.goals(goals, without: full, of: room))
            let overfilled = admit(plan, room, keptRacks, survey)
            if overfilled.isSubset(of: full) { return }
            full.formUnion(overfilled)
        }
    }

    /// Returns goals under which the full brokers lose replicas, but receive none.
    private static func goals(
        _ goals: RebalanceGoals, without full: Set<Int32>, of room: [Int32: Int64]
    ) -> RebalanceGoals {
        var goals = goals
        if !goals.drained.isEmpty || !goals.evicted.isEmpty {
            goals.excluded = full
        } else if !full.isEmpty {
            goals.filled = Set(room.keys).subtracting(full)
            goals.keepsReplicas = goals.filled.isEmpty
        }
        return goals
    }

    /// Keeps the changes that fit, and returns the brokers that lack the space for others.
    private mutating func admit(
        _ plan: RebalancePlan, _ room: [Int32: Int64], _ keptRacks: Set<[UInt8]?>, _ survey: Survey
    ) -> Set<Int32> {
        var room = room
        var overfilled: Set<Int32> = []
        var racks: [Int32: [UInt8]] = [:]
        for id in survey.image.brokers.keys { racks[id] = survey.rack(of: id) }
        changes = []
        for change in plan.changes {
            let added = change.added
            let lacking = added.filter { room[$0] ?? 0 < max(1, change.size) }
            overfilled.formUnion(lacking)
            guard lacking.isEmpty else { continue }
            if !added.isEmpty {
                let before = Set(change.from.compactMap { racks[$0] }).count {
                    keptRacks.contains($0)
                }
                guard Set(change.to.compactMap { racks[$0] }).count >= before else { continue }
            }
            for broker in added { room[broker]? -= change.size }
            changes.append((survey.partitions[survey.position(of: change.partition)], change))
        }
        return overfilled
    }
}
