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
        /// The brokers whose disks may not show the space that moves have freed yet.
        var settling: Set<Int32> = []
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

    init(_ survey: Survey, _ scope: Scope) {
        let leaving = survey.settings.marked.union(scope.gone).intersection(survey.holders)
        let evacuation = Evacuation(of: leaving, survey)
        problems = evacuation.problems + Self.problems(ofBrokers: survey)
        if adopt(evacuation.moves, for: .evacuation) { return }
        let relief = DiskRelief(survey, except: scope.settling)
        problems += relief.problems
        if adopt(relief.moves, for: .diskSpace) { return }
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

    private static func problems(ofBrokers survey: Survey) -> [BalancerStatus.Problem] {
        var problems: [BalancerStatus.Problem] = []
        let storeless = survey.storeless.sorted()
        if !storeless.isEmpty {
            problems.append(
                .init(
                    "No replica moves to \(Wording.brokers(storeless)), because the cluster has "
                        + "tiered topics, and their store is not available there. Set "
                        + "martlet.remote.storage to the cluster's store, and restart."))
        }
        let failed = survey.withFailedDisk.subtracting(survey.settings.marked).sorted()
        if !failed.isEmpty {
            problems.append(
                .init(
                    "A log directory of \(Wording.brokers(failed)) has failed, and its replicas "
                        + "are not rebuilt elsewhere. Replace the disk, or add the broker to "
                        + "martlet.balance.remove.brokers."))
        }
        // Another kind of node sends no reports, and is a hold of its own.
        let silent = survey.silent.sorted().filter {
            survey.image.brokers[$0]?.features[SupportedFeatures.balancer] != nil
        }
        if !silent.isEmpty {
            problems.append(
                .init(
                    "No report has arrived from \(Wording.brokers(silent)), so only "
                        + "urgent moves between other brokers start. Check the disks there, and "
                        + "the connections between brokers."))
        }
        if let rack = survey.settings.leaderRack,
            !survey.image.brokers.keys.contains(where: { survey.image.rack(of: $0) == rack })
        {
            let name = String(decoding: rack.string.utf8.prefix(100), as: UTF8.self)
            problems.append(
                .init(
                    "No broker is in rack \(name), so leaders are spread over all racks. Correct "
                        + "or delete martlet.balance.leader.rack."))
        }
        return problems
    }
}
