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

    /// Returns the plan for a layout.
    package static func plan(_ layout: ClusterLayout, _ goals: RebalanceGoals) -> RebalancePlan {
        var planner = RebalancePlanner(layout, goals)
        planner.run()
        return RebalancePlan(changes: planner.state.changes, problems: planner.problems)
    }

    private init(_ layout: ClusterLayout, _ goals: RebalanceGoals) {
        state = ReplicaDistribution(layout, goals)
        self.goals = goals
    }

    private mutating func run() {
        drain()
        if goals.drained.isEmpty || !goals.filled.isEmpty {
            // Repeat until no replica moves. Every move reduces the rack or load imbalance, so the
            // loop terminates.
            while true {
                let spread = goals.filled.isEmpty && spreadOverRacks()
                let bytes = even(.bytes)
                let replicas = even(.replicas)
                if !spread && !bytes && !replicas { break }
            }
        }
        LeaderSpread(goals).apply(to: &state)
    }

    // MARK: Drain

    /// Moves every replica off the drained brokers.
    private mutating func drain() {
        for partition in state.partitions.indices {
            let drained = state.replicas[partition].filter { state.isDrained[$0] }
            for source in drained {
                guard state.partitions[partition].isMovable else {
                    problems.append(
                        "\(name(partition)) stays on broker \(state.brokers[source].id): its topic "
                            + "is excluded.")
                    continue
                }
                let target =
                    best(state.receivers, for: partition, source)
                    ?? best(state.participants, for: partition, source)
                guard let target else {
                    problems.append(
                        "\(name(partition)) stays on broker \(state.brokers[source].id): no "
                            + "other broker can accept it.")
                    continue
                }
                state.move(partition, from: source, to: target)
            }
        }
    }

    private func name(_ partition: Int) -> String { "\(state.partitions[partition].id)" }

    /// Returns the candidate that gives the partition the best rack spread, breaking ties by lowest
    /// load.
    private func best(_ candidates: [Int], for partition: Int, _ source: Int) -> Int? {
        let bytes = LoadDimension(.bytes, of: state, goals)
        let replicas = LoadDimension(.replicas, of: state, goals)
        func rank(_ broker: Int) -> (rackImbalance: Int, load: Double) {
            let load =
                bytes.load(of: broker, state) / (bytes.mean + Double(goals.slackBytes) + 1)
                + replicas.load(of: broker, state) / (replicas.mean + 1)
            return (state.rackImbalance(state.replacing(partition, source, by: broker)), load)
        }
        return candidates.filter { !state.replicas[partition].contains($0) }
            .map { (broker: $0, rank: rank($0)) }.min { $0.rank < $1.rank }?.broker
    }

    // MARK: Racks

    /// Moves replicas off racks that hold too many replicas of their partition. Returns whether any
    /// moved.
    private mutating func spreadOverRacks() -> Bool {
        var hasMoved = false
        for partition in state.partitions.indices where state.partitions[partition].isMovable {
            while let (source, target) = repair(partition) {
                state.move(partition, from: source, to: target)
                hasMoved = true
            }
        }
        return hasMoved
    }

    private func repair(_ partition: Int) -> (source: Int, target: Int)? {
        let now = state.rackImbalance(state.replicas[partition])
        guard now > state.minRackImbalance(state.replicas[partition].count) else { return nil }
        for source in state.replicas[partition].reversed() where state.participants.contains(source)
        {
            guard let target = best(state.receivers, for: partition, source) else { continue }
            if state.rackImbalance(state.replacing(partition, source, by: target)) < now {
                return (source, target)
            }
        }
        return nil
    }

    // MARK: Bytes and replicas

    /// Moves replicas until every participating broker's bytes or replica count is in the balanced
    /// range, or no move helps. Returns whether any moved. A later move may unblock a broker that
    /// was stuck, so the caller repeats this until it returns false.
    private mutating func even(_ kind: LoadDimension.Kind) -> Bool {
        let measure = LoadDimension(kind, of: state, goals)
        let bytes = kind == .bytes ? nil : LoadDimension(.bytes, of: state, goals)
        var stuck: Set<Int> = []
        var hasMoved = false
        while let broker = worst(measure, except: stuck) {
            guard let move = move(for: broker, measure, keeping: bytes) else {
                stuck.insert(broker)
                continue
            }
            state.move(move.partition, from: move.source, to: move.target)
            hasMoved = true
        }
        return hasMoved
    }

    private func worst(_ measure: LoadDimension, except stuck: Set<Int>) -> Int? {
        var worst: (broker: Int, violation: Double)?
        for broker in state.participants where !stuck.contains(broker) {
            let violation = measure.violation(measure.load(of: broker, state))
            if violation > worst?.violation ?? 0 { worst = (broker, violation) }
        }
        return worst?.broker
    }

    private typealias Move = (partition: Int, source: Int, target: Int)

    /// Returns a replica move that helps a broker outside the balanced range: from it to one of the
    /// least loaded brokers, or to it from one of the most loaded.
    private func move(
        for broker: Int, _ measure: LoadDimension, keeping bytes: LoadDimension?
    ) -> Move? {
        func load(_ broker: Int) -> Double { measure.load(of: broker, state) }
        let isHigh = load(broker) > measure.upper
        guard isHigh || state.receivers.contains(broker) else { return nil }
        let others = (isHigh ? state.receivers : state.participants).filter { $0 != broker }
            .map { (broker: $0, load: load($0)) }
            .filter { isHigh ? $0.load < measure.mean : $0.load > measure.mean }
            .sorted { isHigh ? $0.load < $1.load : $0.load > $1.load }
        for other in others {
            let (source, target) = isHigh ? (broker, other.broker) : (other.broker, broker)
            if let partition = replica(from: source, to: target, measure, keeping: bytes) {
                return (partition, source, target)
            }
        }
        return nil
    }

    /// Selects the replica to move between two brokers: the cheapest to copy that brings both into
    /// the balanced range; otherwise the largest that takes neither past the mean; otherwise the
    /// cheapest that helps. When balancing replica counts, it is always the cheapest that helps.
    private func replica(
        from source: Int, to target: Int, _ measure: LoadDimension, keeping bytes: LoadDimension?
    ) -> Int? {
        let hosted = state.hosted[source]
        func helps(_ partition: Int) -> Bool {
            measure.gain(of: partition, from: source, to: target, state) >= 1
                && bytes.map { $0.gain(of: partition, from: source, to: target, state) >= 0 }
                    ?? true
                && state.mayMove(partition, from: source, to: target)
        }
        if measure.kind == .replicas { return cheapest(hosted[...], where: helps) }
        let excess = measure.load(of: source, state) - measure.upper
        let surplus = measure.load(of: source, state) - measure.mean
        let shortage = measure.lower - measure.load(of: target, state)
        let room = measure.mean - measure.load(of: target, state)
        // Replicas are sorted largest first. Count the leading ones that would take a broker past
        // the mean, and those that are large enough to bring both brokers into the balanced range.
        let fitting = hosted.prefixLength { partition in
            measure.load(of: partition, on: source, state) > surplus
                || measure.load(of: partition, on: target, state) > room
        }
        let enough = hosted.prefixLength { partition in
            measure.load(of: partition, on: source, state) >= excess
                && measure.load(of: partition, on: target, state) >= shortage
        }
        return cheapest(hosted[min(fitting, enough)..<enough], where: helps)
            ?? largest(hosted[max(fitting, enough)...], where: helps)
            ?? cheapest(hosted[..<fitting], where: helps)
    }

    /// Returns the partition that helps and has the most local bytes that need not be copied; among
    /// equals, the largest.
    private func largest(_ candidates: ArraySlice<Int>, where helps: (Int) -> Bool) -> Int? {
        guard state.hasTails else { return candidates.first(where: helps) }
        var best: (partition: Int, saved: Int64)?
        for partition in candidates {
            let saved = state.partitions[partition].size - state.partitions[partition].copyBytes
            if let best, best.saved >= saved { continue }
            if helps(partition) { best = (partition, saved) }
        }
        return best?.partition
    }

    /// Returns the partition that helps and copies the fewest bytes. `candidates` are sorted
    /// largest first.
    private func cheapest(_ candidates: ArraySlice<Int>, where helps: (Int) -> Bool) -> Int? {
        guard state.hasTails else { return candidates.last(where: helps) }
        var best: (partition: Int, bytes: Int64)?
        for partition in candidates.reversed() {
            let bytes = state.partitions[partition].copyBytes
            if let best, best.bytes <= bytes { continue }
            if helps(partition) { best = (partition, bytes) }
        }
        return best?.partition
    }
}
