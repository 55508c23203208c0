/// Computes replica placements. It is a deterministic function from a layout to a plan, and does
/// not access the cluster.
///
/// Every plan satisfies these invariants: each partition keeps its replica count, with each replica
/// on a different broker; drained, excluded and offline brokers receive no replicas; no partition's
/// rack spread gets worse, unless draining a broker leaves no alternative; and planning again for
/// the resulting layout yields an empty plan. The last holds because every move lowers the tuple
/// (rack violations, bytes outside their band, replicas outside their band) lexicographically, and
/// planning stops only when no such move exists.
package struct RebalancePlanner {
    private var state: ReplicaDistribution
    private let goals: RebalanceGoals
    private var problems: [String] = []
    /// The number of brokers and replicas that were examined without finding a move, which is the
    /// part of the work that does not follow from the size of the plan.
    private(set) var misses = 0

    /// The plan, once `run` has returned.
    var plan: RebalancePlan { RebalancePlan(changes: state.changes, problems: problems) }

    /// Returns the plan for a layout.
    package static func plan(_ layout: ClusterLayout, _ goals: RebalanceGoals) -> RebalancePlan {
        var planner = RebalancePlanner(layout, goals)
        planner.run()
        return planner.plan
    }

    init(_ layout: ClusterLayout, _ goals: RebalanceGoals) {
        state = ReplicaDistribution(layout, goals)
        self.goals = goals
    }

    /// Computes the plan.
    mutating func run() {
        drain()
        if !goals.keepsReplicas, !movesNamedReplicas || !goals.filled.isEmpty {
            // Repeat until no replica moves. Every move reduces the rack or load imbalance, so the
            // loop terminates.
            while true {
                let spread = goals.filled.isEmpty && spreadOverRacks()
                let bytes = even(.bytes)
                let replicas = even(.replicas)
                if !spread && !bytes && !replicas { break }
            }
        }
        var leaders = LeaderSpread(&state, goals)
        leaders.apply(to: &state)
        misses += leaders.misses
    }

    /// Runs one pass that balances bytes or replica counts. Returns whether any replica moved.
    private mutating func even(_ kind: LoadDimension.Kind) -> Bool {
        var pass = LoadPass(kind, state, goals)
        let hasMoved = pass.run(on: &state)
        misses += pass.misses
        return hasMoved
    }

    // MARK: Drain

    private var movesNamedReplicas: Bool { !goals.drained.isEmpty || !goals.evicted.isEmpty }

    /// Moves the evicted replicas, and every replica of the drained brokers.
    private mutating func drain() {
        guard movesNamedReplicas else { return }
        var receivers = ReplicaTargets(state.receivers, state, goals)
        var participants = ReplicaTargets(state.participants, state, goals)
        for partition in state.partitions.indices {
            let evicted = goals.evicted[state.partitions[partition].id]
            let drained = state.replicas[partition].filter {
                state.isDrained[$0] || state.brokers[$0].id == evicted
            }
            for source in drained {
                guard state.partitions[partition].isMovable else {
                    problems.append(
                        "\(name(partition)) stays on broker \(state.brokers[source].id): its topic "
                            + "is excluded.")
                    continue
                }
                let target =
                    receivers.best(for: partition, source, state)
                    ?? participants.best(for: partition, source, state)
                guard let target else {
                    problems.append(
                        "\(name(partition)) stays on broker \(state.brokers[source].id): no "
                            + "other broker can accept it.")
                    continue
                }
                state.move(partition, from: source, to: target)
                receivers.update(target, state)
                participants.update(target, state)
            }
        }
    }

    private func name(_ partition: Int) -> String { "\(state.partitions[partition].id)" }

    // MARK: Racks

    /// Moves replicas off racks that hold too many replicas of their partition. Returns whether any
    /// moved.
    private mutating func spreadOverRacks() -> Bool {
        var hasMoved = false
        var targets = ReplicaTargets(state.receivers, state, goals)
        for partition in state.partitions.indices where state.partitions[partition].isMovable {
            while let (source, target) = repair(partition, targets) {
                state.move(partition, from: source, to: target)
                targets.update(source, state)
                targets.update(target, state)
                hasMoved = true
            }
        }
        return hasMoved
    }

    private func repair(
        _ partition: Int, _ targets: ReplicaTargets
    ) -> (source: Int, target: Int)? {
        let now = state.rackImbalance(state.replicas[partition])
        guard now > state.minRackImbalance(state.replicas[partition].count) else { return nil }
        for source in state.replicas[partition].reversed() where state.isParticipant[source] {
            guard let target = targets.best(for: partition, source, state) else { continue }
            if state.rackImbalance(state.replacing(partition, source, by: target)) < now {
                return (source, target)
            }
        }
        return nil
    }
}
