import KafkaWire

/// The replica placement during planning, with each broker's current load. Brokers and partitions
/// are identified by index.
///
/// Partitions are sorted by descending size, then by name, so iterating by index is deterministic
/// for a given layout.
struct ReplicaDistribution {
    /// All brokers, sorted by ID. Those known only from replica assignments receive no new
    /// replicas.
    let brokers: [LayoutBroker]
    /// The partitions with their original assignments.
    let partitions: [LayoutPartition]
    /// The current brokers of each partition.
    private(set) var replicas: [[Int]]
    /// The partitions of each broker, the largest first.
    private(set) var hosted: [[Int]]
    /// The bytes stored on each broker.
    private(set) var bytes: [Int64]
    /// The number of partitions for which each broker is the preferred leader (the first replica).
    private(set) var leaders: [Int]
    /// Each broker's relative share of the data. The participants' weights average 1.
    private(set) var weights: [Double]

    /// Whether some partition is tiered, so that the smallest is not always the cheapest to move.
    let hasTails: Bool
    /// Whether each broker is being drained.
    let isDrained: [Bool]
    /// The brokers whose load is balanced and counts for the mean: those that can accept replicas
    /// and are neither drained nor excluded.
    let participants: [Int]
    /// The brokers that may receive replicas: all participants, or only those to be filled.
    let receivers: [Int]
    /// The rack of each broker as a number; all zero unless every broker in service has one.
    private let racks: [Int]
    private let rackCount: Int

    init(_ layout: ClusterLayout, _ goals: RebalanceGoals) {
        let known = Set(layout.brokers.map(\.id))
        let gone = Set(layout.partitions.flatMap(\.replicas)).subtracting(known)
        brokers =
            (layout.brokers + gone.map { LayoutBroker(id: $0, takesReplicas: false) })
            .sorted { $0.id < $1.id }
        partitions = layout.partitions.sorted { ($1.size, $0.id) < ($0.size, $1.id) }
        hasTails = layout.partitions.contains { $0.tailBytes != nil }
        let layouts = Dictionary(uniqueKeysWithValues: brokers.enumerated().map { ($1.id, $0) })
        replicas = partitions.map { $0.replicas.compactMap { layouts[$0] } }
        hosted = Array(repeating: [], count: brokers.count)
        bytes = Array(repeating: 0, count: brokers.count)
        leaders = Array(repeating: 0, count: brokers.count)
        for (partition, list) in replicas.enumerated() {
            for broker in list {
                hosted[broker].append(partition)
                bytes[broker] += partitions[partition].size
            }
            if let first = list.first { leaders[first] += 1 }
        }
        isDrained = brokers.map { goals.drained.contains($0.id) }
        let drained = isDrained
        let all = brokers
        participants = brokers.indices.filter {
            all[$0].takesReplicas && !drained[$0] && !goals.excluded.contains(all[$0].id)
        }
        receivers = participants.filter {
            goals.filled.isEmpty || goals.filled.contains(all[$0].id)
        }
        (racks, rackCount) = Self.racks(of: brokers, without: drained)
        weights = Self.weights(of: brokers, participants)
    }

    private static func racks(
        of brokers: [LayoutBroker], without drained: [Bool]
    ) -> (racks: [Int], count: Int) {
        guard brokers.allSatisfy({ $0.rack != nil || !$0.takesReplicas }) else {
            return (brokers.map { _ in 0 }, 1)
        }
        // Compare rack names by their UTF-8 bytes, not by Unicode canonical equivalence.
        let names = Set(brokers.compactMap { $0.rack.map { Array($0.utf8) } }).sorted {
            $0.lexicographicallyPrecedes($1)
        }
        let numbers = Dictionary(uniqueKeysWithValues: names.enumerated().map { ($1, $0) })
        let racks = brokers.map { $0.rack.flatMap { numbers[Array($0.utf8)] } ?? -1 }
        let kept = Set(zip(racks, drained).filter { !$0.1 && $0.0 >= 0 }.map(\.0))
        return (racks, max(1, kept.count))
    }

    /// Returns weights proportional to disk capacity, or equal weights if any capacity is unknown.
    private static func weights(of brokers: [LayoutBroker], _ participants: [Int]) -> [Double] {
        let sizes = participants.compactMap { brokers[$0].capacity }.filter { $0 > 0 }
        guard sizes.count == participants.count, !sizes.isEmpty else {
            return brokers.map { _ in 1 }
        }
        let mean = sizes.reduce(0) { $0 + Double($1) } / Double(sizes.count)
        return brokers.map { broker in
            broker.capacity.flatMap { $0 > 0 ? Double($0) / mean : nil } ?? 1
        }
    }

    // MARK: Rules

    /// Returns a score for how unevenly these brokers are spread over racks. It is lowest for the
    /// most even spread, and always 0 without racks.
    func rackImbalance(_ list: [Int]) -> Int {
        guard rackCount > 1 else { return 0 }
        var counts: [Int: Int] = [:]
        for broker in list { counts[racks[broker], default: 0] += 1 }
        return counts.values.reduce(0) { $0 + $1 * $1 }
    }

    /// Returns the lowest `rackImbalance` score that `count` replicas can have, which is that of an
    /// even spread over the racks.
    func minRackImbalance(_ count: Int) -> Int {
        guard rackCount > 1 else { return 0 }
        let (each, rest) = count.quotientAndRemainder(dividingBy: rackCount)
        return rest * (each + 1) * (each + 1) + (rackCount - rest) * each * each
    }

    /// Returns the brokers of `partition` with `source` replaced by `target`.
    func replacing(_ partition: Int, _ source: Int, by target: Int) -> [Int] {
        replicas[partition].map { $0 == source ? target : $0 }
    }

    /// Returns whether the move is allowed: the partition is movable, has no replica on the target,
    /// and its rack spread does not get worse.
    func mayMove(_ partition: Int, from source: Int, to target: Int) -> Bool {
        guard partitions[partition].isMovable, !replicas[partition].contains(target) else {
            return false
        }
        guard rackCount > 1, racks[source] != racks[target] else { return true }
        return rackImbalance(replacing(partition, source, by: target))
            <= rackImbalance(replicas[partition])
    }

    // MARK: Changes

    /// Moves a replica, keeping its position in the preference order.
    mutating func move(_ partition: Int, from source: Int, to target: Int) {
        guard let place = replicas[partition].firstIndex(of: source) else { return }
        replicas[partition][place] = target
        bytes[source] -= partitions[partition].size
        bytes[target] += partitions[partition].size
        let old = hosted[source].prefixLength { $0 < partition }
        let new = hosted[target].prefixLength { $0 < partition }
        hosted[source].remove(at: old)
        hosted[target].insert(partition, at: new)
        guard place == 0 else { return }
        leaders[source] -= 1
        leaders[target] += 1
    }

    /// Makes a replica the preferred leader by swapping it with the current one.
    mutating func lead(_ partition: Int, by broker: Int) {
        guard let place = replicas[partition].firstIndex(of: broker), place > 0 else { return }
        leaders[replicas[partition][0]] -= 1
        leaders[broker] += 1
        replicas[partition].swapAt(0, place)
    }

    /// The changes from the original layout, sorted by partition.
    var changes: [RebalancePlan.Change] {
        partitions.indices.compactMap { index in
            let target = replicas[index].map { brokers[$0].id }
            guard target != partitions[index].replicas else { return nil }
            return RebalancePlan.Change(
                partition: partitions[index].id, from: partitions[index].replicas, to: target,
                size: partitions[index].copyBytes)
        }.sorted { $0.partition < $1.partition }
    }
}

extension [Int] {
    /// Returns the number of leading elements that satisfy `predicate`, by binary search. All
    /// matching elements must precede the others.
    func prefixLength(where predicate: (Int) -> Bool) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if predicate(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
