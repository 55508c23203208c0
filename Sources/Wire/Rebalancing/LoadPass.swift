import KafkaWire

/// One pass that moves replicas until every participating broker's bytes or replica count is in the
/// balanced range, or no move helps.
///
/// Two brokers between which no move helps are not examined again in the same pass. A later move
/// may unblock them, so the caller repeats passes until one moves nothing.
struct LoadPass {
    private typealias Move = (partition: Int, source: Int, target: Int)

    private let measure: LoadDimension
    /// The byte balance, which moves that balance replica counts must not worsen.
    private let bytes: LoadDimension?
    /// The brokers for which a move may still help, furthest from the balanced range first.
    private var worst: BrokerOrder
    /// The brokers that may receive replicas, least loaded first.
    private var lightest: BrokerOrder
    /// The brokers that may lose replicas, most loaded first.
    private var heaviest: BrokerOrder
    /// For each source, the brokers to which no move helped; empty if there are none.
    private var failedTargets: [[Bool]]
    /// For each source, the racks to which none of its replicas may move; empty if there are none.
    private var closedRacks: [[Bool]]
    /// The number of brokers and replicas that were examined without finding a move.
    private(set) var misses = 0

    init(_ kind: LoadDimension.Kind, _ state: ReplicaDistribution, _ goals: RebalanceGoals) {
        let measure = LoadDimension(kind, of: state, goals)
        self.measure = measure
        bytes = kind == .bytes ? nil : LoadDimension(.bytes, of: state, goals)
        worst = BrokerOrder(state.participants) { -measure.violation(measure.load(of: $0, state)) }
        lightest = BrokerOrder(state.receivers) { measure.load(of: $0, state) }
        heaviest = BrokerOrder(state.participants) { -measure.load(of: $0, state) }
        failedTargets = Array(repeating: [], count: state.brokers.count)
        closedRacks = Array(repeating: [], count: state.brokers.count)
    }

    /// Runs the pass. Returns whether any replica moved.
    mutating func run(on state: inout ReplicaDistribution) -> Bool {
        var hasMoved = false
        while let entry = worst.entries.first, entry.key < 0 {
            guard let move = move(for: entry.broker, state) else {
                worst.update(entry.broker, from: entry.key, to: nil)
                continue
            }
            let sourceLoad = measure.load(of: move.source, state)
            let targetLoad = measure.load(of: move.target, state)
            state.move(move.partition, from: move.source, to: move.target)
            update(move.source, from: sourceLoad, state)
            update(move.target, from: targetLoad, state)
            hasMoved = true
        }
        return hasMoved
    }

    private mutating func update(_ broker: Int, from old: Double, _ state: ReplicaDistribution) {
        let new = measure.load(of: broker, state)
        worst.update(broker, from: -measure.violation(old), to: -measure.violation(new))
        lightest.update(broker, from: old, to: new)
        heaviest.update(broker, from: -old, to: -new)
    }

    /// Returns a replica move that helps a broker outside the balanced range: from it to one of the
    /// least loaded brokers, or to it from one of the most loaded.
    private mutating func move(for broker: Int, _ state: ReplicaDistribution) -> Move? {
        let isHigh = measure.load(of: broker, state) > measure.upper
        guard isHigh || state.isReceiver[broker] else { return nil }
        let limit = isHigh ? measure.mean : -measure.mean
        for other in isHigh ? lightest.entries : heaviest.entries {
            guard other.key < limit else { break }
            let (source, target) = isHigh ? (broker, other.broker) : (other.broker, broker)
            if !closedRacks[source].isEmpty, closedRacks[source][state.racks[target]] { continue }
            if !failedTargets[source].isEmpty, failedTargets[source][target] { continue }
            let range = candidates(from: source, to: target, state)
            if let partition = replica(in: range, from: source, to: target, state) {
                return (partition, source, target)
            }
            misses += 1 + range.count
            recordFailure(from: source, to: target, state)
        }
        return nil
    }

    private mutating func recordFailure(
        from source: Int, to target: Int, _ state: ReplicaDistribution
    ) {
        let rack = state.racks[target]
        if state.movable[source].contains(where: { state.mayMove($0, from: source, toRack: rack) })
        {
            if failedTargets[source].isEmpty {
                failedTargets[source] = Array(repeating: false, count: state.brokers.count)
            }
            failedTargets[source][target] = true
        } else {
            if closedRacks[source].isEmpty {
                closedRacks[source] = Array(repeating: false, count: state.rackLimit)
            }
            closedRacks[source][rack] = true
        }
    }

    /// Returns the positions in `state.movable[source]` of the replicas whose size does not rule
    /// out a move to `target`. The gain in bytes is a concave function of the size, and 0 for an
    /// empty replica, so the replicas that are too large are a prefix.
    private func candidates(
        from source: Int, to target: Int, _ state: ReplicaDistribution
    ) -> Range<Int> {
        let movable = state.movable[source]
        let sizes = bytes ?? measure
        func isTooLarge(_ partition: Int) -> Bool {
            // The margin of one byte absorbs rounding errors.
            sizes.gain(of: partition, from: source, to: target, state) < -1
        }
        var end = movable.count
        if measure.kind == .bytes { end = movable.partitionPoint { state.partitions[$0].size > 0 } }
        guard end > 0, !isTooLarge(movable[end - 1]) else { return 0..<0 }
        // Replica counts change by the same amount with any partition.
        guard bytes == nil || measure.gain(of: movable[0], from: source, to: target, state) >= 1
        else { return 0..<0 }
        return min(end, movable.partitionPoint(where: isTooLarge))..<end
    }

    /// Selects the replica to move between two brokers: the cheapest to copy that brings both into
    /// the balanced range; otherwise the largest that takes neither past the mean; otherwise the
    /// cheapest that helps. When balancing replica counts, it is always the cheapest that helps.
    private func replica(
        in range: Range<Int>, from source: Int, to target: Int, _ state: ReplicaDistribution
    ) -> Int? {
        guard !range.isEmpty else { return nil }
        let movable = state.movable[source]
        func helps(_ partition: Int) -> Bool {
            guard state.mayMove(partition, from: source, to: target) else { return false }
            guard let bytes else {
                return measure.gain(of: partition, from: source, to: target, state) >= 1
            }
            return bytes.gain(of: partition, from: source, to: target, state) >= 0
        }
        func slice(_ start: Int, _ end: Int) -> ArraySlice<Int> {
            movable[(start..<end).clamped(to: range)]
        }
        if measure.kind == .replicas { return state.cheapest(movable[range], where: helps) }
        let excess = measure.load(of: source, state) - measure.upper
        let surplus = measure.load(of: source, state) - measure.mean
        let shortage = measure.lower - measure.load(of: target, state)
        let room = measure.mean - measure.load(of: target, state)
        // Replicas are sorted largest first. Count the leading ones that would take a broker past
        // the mean, and those that are large enough to bring both brokers into the balanced range.
        let fitting = movable.partitionPoint { partition in
            measure.load(of: partition, on: source, state) > surplus
                || measure.load(of: partition, on: target, state) > room
        }
        let enough = movable.partitionPoint { partition in
            measure.load(of: partition, on: source, state) >= excess
                && measure.load(of: partition, on: target, state) >= shortage
        }
        return state.cheapest(slice(min(fitting, enough), enough), where: helps)
            ?? state.largest(slice(max(fitting, enough), movable.count), where: helps)
            ?? state.cheapest(slice(0, fitting), where: helps)
    }
}

extension ReplicaDistribution {
    /// Returns the partition that helps and has the most local bytes that need not be copied; among
    /// equals, the largest.
    fileprivate func largest(_ candidates: ArraySlice<Int>, where helps: (Int) -> Bool) -> Int? {
        guard hasTails else { return candidates.first(where: helps) }
        var best: (partition: Int, saved: Int64)?
        for partition in candidates {
            let saved = partitions[partition].size - partitions[partition].copyBytes
            if let best, best.saved >= saved { continue }
            if helps(partition) { best = (partition, saved) }
        }
        return best?.partition
    }

    /// Returns the partition that helps and copies the fewest bytes. `candidates` are sorted
    /// largest first.
    fileprivate func cheapest(_ candidates: ArraySlice<Int>, where helps: (Int) -> Bool) -> Int? {
        guard hasTails else { return candidates.last(where: helps) }
        var best: (partition: Int, bytes: Int64)?
        for partition in candidates.reversed() {
            let bytes = partitions[partition].copyBytes
            if let best, best.bytes <= bytes { continue }
            if helps(partition) { best = (partition, bytes) }
        }
        return best?.partition
    }
}
