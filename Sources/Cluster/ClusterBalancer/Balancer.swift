import ClusterController
import KafkaWire
import NodeStatus

/// The decisions of the broker that runs the balancer (ADR 95). Its state is soft: a successor
/// finds the moves in progress in the metadata, and plans the rest again.
///
/// A plan is *proposed* at each survey, and *accepted* once nothing holds it and its imbalance has
/// persisted. An accepted plan is kept until it is done or its basis changes, because the parts of
/// different plans could undo each other. All instants are monotonic ms.
struct Balancer {
    /// The metadata and the time of one decision.
    struct Moment: Sendable {
        let controller: Controller
        let settings: BalancerSettings
        let state: BalancerState?
        let clearance: Clearance
        /// `ClusterWatch.changeCount`.
        let changeCount: Int
        let now: Int64

        var image: MetadataImage { controller.image }
        /// Whether the balancer is off, and has left no state.
        var isOff: Bool { settings.mode == .off && state == nil }
        /// The balancer's moves in progress.
        var running: [BalancerMove] { state?.moves.filter { $0.isRunning(in: image) } ?? [] }
        var basis: Basis {
            Basis(changeCount: changeCount, settings: settings, gone: clearance.gone)
        }
    }

    /// The facts whose change voids a plan.
    struct Basis: Equatable, Sendable {
        let changeCount: Int
        let settings: BalancerSettings
        let gone: [Int32]
    }

    /// The progress of the current plan.
    enum Stage: Equatable {
        /// No survey has the current basis.
        case unsurveyed
        /// The plan, which may be empty, may be accepted from then on.
        case proposed(due: Int64)
        case accepted
    }

    private(set) var stage = Stage.unsurveyed
    private(set) var goal: Proposal.Goal?
    private(set) var queue = MoveQueue()
    private(set) var progress = MoveProgress()
    private(set) var problems: [BalancerStatus.Problem] = []
    /// The overfull brokers that may still be freeing space, in ascending order.
    private(set) var settling: [Int32] = []
    private var basis: Basis?
    /// The overfull brokers at the time of the plan.
    private var overfull: Set<Int32> = []
    private var placement = Persistence()
    private var traffic = Persistence()
    /// When a move last took a replica off each broker, for those that did so recently.
    private var lastRemovals: [Int32: Int64] = [:]

    /// Drops the moves that have started, and the plan if it is void or a hold has interrupted it.
    mutating func follow(_ moment: Moment) {
        queue.update(moment.image)
        // The second delay covers the time between two rounds of deletions.
        let freedBefore = moment.now - 2 * moment.settings.deletionDelayMs
        lastRemovals = lastRemovals.filter { $0.value >= freedBefore }
        for broker in moment.state?.moves.flatMap(\.removed) ?? [] {
            lastRemovals[broker] = moment.now
        }
        if let basis, basis != moment.basis {
            placement = Persistence()
            traffic = Persistence()
            self.basis = nil
            dropPlan()
        } else if stage == .accepted, moment.clearance.hold != nil {
            dropPlan()
        } else if stage == .accepted, queue.isEmpty, moment.running.isEmpty {
            dropPlan()
        }
    }

    private mutating func dropPlan() {
        stage = .unsurveyed
        goal = nil
        queue = MoveQueue()
    }

    /// Returns the goals to examine; `nil` if the accepted plan continues.
    func scope(_ moment: Moment, overfull: [Int32]) -> Proposal.Scope? {
        if stage == .accepted, !queue.isEmpty {
            let isOvertaken = goal != .evacuation && !self.overfull.isSuperset(of: overfull)
            guard isOvertaken else { return nil }
        }
        return Proposal.Scope(
            gone: moment.clearance.gone, settling: Set(lastRemovals.keys),
            isBusy: !moment.running.isEmpty)
    }

    /// Replaces the plan. `moment` is that of `scope`, and `queue` has the proposal's moves.
    mutating func propose(
        _ proposal: Proposal, _ queue: MoveQueue, _ moment: Moment, overfull: [Int32]
    ) {
        problems = proposal.problems
        self.overfull = Set(overfull)
        settling = overfull.filter { lastRemovals[$0] != nil }
        basis = moment.basis
        // The last moves of the accepted plan are still in progress.
        if stage == .accepted, self.queue.isEmpty, proposal.goal == nil { return }
        let settings = moment.settings
        let now = moment.now
        var due = now
        if proposal.goal == .placement {
            due = placement.recordImbalance(of: [], settings, now: now)
        } else if proposal.goal != .evacuation, proposal.goal != .diskSpace {
            placement.recordCalm(settings, now: now)
        }
        // Restarts and absences shift traffic for a while.
        if proposal.goal != .traffic || moment.clearance.hold != nil {
            traffic.recordCalm(settings, now: now)
        }
        if proposal.goal == .traffic {
            due = traffic.recordImbalance(of: proposal.overloaded, settings, now: now)
        }
        goal = proposal.goal
        self.queue = queue
        stage = .proposed(due: due)
    }

    /// Accepts a fresh plan if it is due. Returns whether it did.
    mutating func accept(_ moment: Moment) -> Bool {
        guard case .proposed(let due) = stage, let goal, due <= moment.now,
            moment.settings.isActing, moment.clearance.hold == nil
        else { return false }
        if goal == .placement { placement.recordCorrection() }
        if goal == .traffic { traffic.recordCorrection() }
        stage = .accepted
        return true
    }

    /// Returns the next moves to start, whose brokers must report first.
    mutating func candidates(_ moment: Moment) -> [PlannedMove] {
        guard stage == .accepted else { return [] }
        return queue.select(besides: moment.running, moment.image, limit: moment.settings.maxMoves)
    }

    /// Returns the step that follows from fresh reports, or `nil` if nothing changes, and the
    /// causes of the moves that it cancels.
    mutating func step(
        _ moment: Moment, _ load: ClusterLoad, candidates: [PlannedMove]
    ) -> (step: BalancerStep?, cancellations: [String]) {
        let running = moment.running
        let causes = running.map { Self.cancellation(of: $0, moment, load) }
        let kept = zip(running, causes).filter { $1 == nil }.map(\.0)
        let starting = candidates.filter { planned in
            let move = planned.move
            let brokers = (move.from + move.to).filter {
                moment.image.isActive($0)
            }
            return stage == .accepted && moment.image[move.partition]?.replicas == move.from
                && brokers.allSatisfy { load.brokers[$0] != nil }
                && Self.cancellation(of: move, moment, load) == nil
        }
        progress.update(running: running, starting: starting, moment.image, load)
        var state = moment.state ?? BalancerState()
        state.moves = progress.throttled(kept + starting.map(\.move), moment.image, moment.settings)
        var step = BalancerStep(broker: moment.controller.settings.nodeID, state: state)
        step.gone = moment.clearance.gone
        step.isLast = moment.settings.mode != .on
        let isNeeded = step.isLast ? moment.state != nil : state != moment.state
        // A controller without the feature would store the step as a config.
        if case .unsupportedNode = moment.clearance.hold { return (nil, []) }
        return (isNeeded ? step : nil, causes.compactMap(\.self))
    }

    /// Returns why a move must not continue, as a clause; `nil` if it may.
    private static func cancellation(
        of move: BalancerMove, _ moment: Moment, _ load: ClusterLoad
    ) -> String? {
        let settings = moment.settings
        guard settings.isActing else {
            return settings.mode == .on ? "the balancer is paused" : "martlet.balance is not on"
        }
        if case .otherBalancer = moment.clearance.hold { return "another balancer is present" }
        if load.damaged.contains(move.partition) { return "a replica is damaged" }
        for broker in move.added {
            if moment.clearance.gone.contains(broker) { return "broker \(broker) is gone" }
            if settings.marked.contains(broker) { return "broker \(broker) is marked for removal" }
            if load.isOverfull(broker, percent: settings.diskPercent) {
                return "a disk of broker \(broker) is filling up"
            }
        }
        for broker in move.removed where !settings.marked.contains(broker) {
            if move.reason == .drain {
                return "broker \(broker) is not marked for removal any more"
            }
            if move.reason == .replace, moment.image.isActive(broker),
                !PlantedBug.balancerKeptReplacement.isPlanted
            {
                return "broker \(broker) has returned"
            }
        }
        return nil
    }
}
