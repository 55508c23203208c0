import ClusterController
import KafkaWire
import NodeStatus

extension Balancer {
    /// Returns the status for tools, without `drainedBrokers`.
    func status(_ moment: Moment) -> BalancerStatus {
        let settings = moment.settings
        let running = moment.running
        let (activity, explanation) = activity(moment, running)
        var status = BalancerStatus(
            broker: moment.controller.settings.nodeID, mode: settings.mode.rawValue, activity,
            explanation)
        var work = queue.work
        status.moves = running.compactMap { progress.status(of: $0, moment.image, adding: &work) }
        status.moves += queue.prefix(BalancerStatus.maxPlannedMoves).map {
            BalancerStatus.Move(
                $0.name, from: $0.move.from, to: $0.move.to, reason: $0.move.reason,
                bytes: $0.size * Int64($0.move.added.count))
        }
        status.runningCount = running.count
        status.plannedCount = queue.count
        status.completedCount = max(0, queue.startedCount - running.count)
        status.bytesLeft = work.totalBytes
        status.bytesPerSecond =
            running.isEmpty && stage != .accepted
            ? settings.maxBytesPerSecond : progress.throttle(settings)
        if case .unsupportedNode = moment.clearance.hold, let state = moment.state, !running.isEmpty
        {
            // No step is sent, so the moves keep their stored rates.
            let rates = running.flatMap(\.added).compactMap {
                IncomingMoves(state, on: $0)?.bytesPerSecond
            }
            status.bytesPerSecond = rates.max() ?? 0
        }
        let stall = progress.stall(among: running, moment.image, settings, now: moment.now)
        if !status.moves.isEmpty, stall == nil {
            let copying = work.seconds(at: status.bytesPerSecond, parallelMoves: settings.maxMoves)
            let steps = Int64((queue.count + running.count - 1) / settings.maxMoves + 1)
            status.secondsLeft = copying + (steps * settings.pollMs + 999) / 1000
        }
        status.problems = Array(
            (problems + [stall].compactMap(\.self)).prefix(BalancerStatus.maxProblems))
        return status
    }

    private func activity(
        _ moment: Moment, _ running: [BalancerMove]
    ) -> (BalancerStatus.Activity, String) {
        let settings = moment.settings
        let remark =
            running.isEmpty ? "" : " \(Wording.count(running.count, "move")) still in progress."
        if settings.isPaused, settings.mode == .on {
            return (.paused, "The balancer is paused. Run martlet rebalance resume." + remark)
        }
        if let hold = moment.clearance.hold {
            let isIrrelevant = hold.isPrecaution && (settings.mode != .on || isContent)
            if !isIrrelevant {
                return (hold.isBlocking ? .blocked : .waiting, hold.explanation + remark)
            }
        }
        if stage == .accepted || !running.isEmpty {
            let active = stage == .accepted ? queue.reasons : running.map(\.reason)
            guard settings.isActing else { return (.moving, "Cancelling the moves." + remark) }
            return (.moving, "Moving partitions to \(Self.purposes(active)).")
        }
        guard case .proposed(let due) = stage else { return (.waiting, "Examining the cluster.") }
        if goal == nil, !settling.isEmpty {
            return (
                .waiting,
                "A disk of \(Wording.brokers(settling)) is still more than "
                    + "\(settings.diskPercent)% full. Waiting until the moved replicas are deleted."
            )
        }
        guard goal != nil else {
            return problems.isEmpty
                ? (.idle, "No move would improve the balance.")
                : (.idle, "No move is possible, but some goals are not met.")
        }
        let purposes = Self.purposes(queue.reasons)
        guard settings.mode == .on else {
            return (.advising, "With martlet.balance=on, partitions would move to \(purposes).")
        }
        return (
            .waiting,
            "Partitions will move to \(purposes), if that is still needed in "
                + "\(Wording.duration(ms: max(due - moment.now, settings.pollMs)))."
        )
    }

    /// Whether the last survey found nothing to move.
    private var isContent: Bool {
        if case .proposed = stage { goal == nil } else { false }
    }

    /// Returns the purposes as one phrase.
    static func purposes(_ reasons: [MoveReason]) -> String {
        MoveReason.allCases.filter(reasons.contains).map(\.purpose).joined(separator: ", and to ")
    }
}

extension BalancerStatus {
    /// Replaces the activity, because the balancer's broker has lost its session.
    package mutating func blockWithoutController() {
        activity = .blocked
        explanation =
            "Broker \(broker) cannot reach an active controller, so no move can start or end. "
            + "Run martlet doctor."
        secondsLeft = nil
    }
}

extension MetadataImage {
    /// The registered brokers that are marked for removal and have no replicas, in ascending order.
    /// Operators stop brokers on this evidence, so it is never taken from an earlier survey. It
    /// may visit every partition.
    package var drainedBrokers: [Int32] {
        var drained = brokersMarkedForRemoval.filter { brokers[$0] != nil }
        guard !drained.isEmpty else { return [] }
        for topic in topics.sorted where !drained.isEmpty {
            for partition in topic.partitions { drained.subtract(partition.replicas) }
        }
        return drained.sorted()
    }
}
