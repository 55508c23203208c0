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
    /// The preferred leader of each partition; -1 if it has no replicas.
    private(set) var preferred: [Int]
    /// The partitions of each broker that a plan may change, the largest first.
    private(set) var movable: [[Int]]
    /// The number of replicas on each broker.
    private(set) var replicaCounts: [Int]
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
    /// Whether each broker is in `participants`.
    let isParticipant: [Bool]
    /// Whether each broker is in `receivers`.
    let isReceiver: [Bool]
    /// The rack of each broker as a number; all zero unless every broker in service has one.
    let racks: [Int]
    /// A number above all those in `racks`.
    let rackLimit: Int
    /// The number of named racks that keep a broker.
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
        preferred = replicas.map { $0.first ?? -1 }
        movable = Array(repeating: [], count: brokers.count)
        replicaCounts = Array(repeating: 0, count: brokers.count)
        bytes = Array(repeating: 0, count: brokers.count)
        leaders = Array(repeating: 0, count: brokers.count)
        for (partition, list) in replicas.enumerated() {
            for broker in list {
                if partitions[partition].isMovable { movable[broker].append(partition) }
                replicaCounts[broker] += 1
                bytes[broker] += partitions[partition].size
            }
            if let first = list.first { leaders[first] += 1 }
        }
        isDrained = brokers.map { goals.drained.contains($0.id) }
        let drained = isDrained
        let all = brokers
        let takesPart = all.indices.map {
            all[$0].takesReplicas && !drained[$0] && !goals.excluded.contains(all[$0].id)
        }
        let receives = all.indices.map {
            takesPart[$0] && (goals.filled.isEmpty || goals.filled.contains(all[$0].id))
        }
        isParticipant = takesPart
        isReceiver = receives
        participants = all.indices.filter { takesPart[$0] }
        receivers = all.indices.filter { receives[$0] }
        (racks, rackCount) = Self.racks(of: brokers, without: drained)
        rackLimit = (racks.max() ?? 0) + 1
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
        let racks = brokers.map { $0.rack.flatMap { numbers[Array($0.utf8)] } ?? names.count }
        let kept = Set(zip(racks, drained).filter { !$0.1 && $0.0 < names.count }.map(\.0))
        return kept.count > 1 ? (racks, kept.count) : (brokers.map { _ in 0 }, 1)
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
        // The sum of the squares of the racks' replica counts.
        return list.reduce(0) { sum, broker in sum + list.count { racks[$0] == racks[broker] } }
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

    /// Returns whether a movable partition has no replica on the target, and the move does not
    /// worsen its rack spread.
    func mayMove(_ partition: Int, from source: Int, to target: Int) -> Bool {
        mayMove(partition, from: source, toRack: racks[target])
            && !replicas[partition].contains(target)
    }

    /// Returns whether moving a replica to `rack` does not worsen the partition's rack spread.
    func mayMove(_ partition: Int, from source: Int, toRack rack: Int) -> Bool {
        let own = racks[source]
        guard own != rack else { return true }
        var surplus = 0
        for broker in replicas[partition] {
            if racks[broker] == own { surplus += 1 } else if racks[broker] == rack { surplus -= 1 }
        }
        return surplus > 0
    }

    // MARK: Changes

    /// Moves a replica of a movable partition, keeping its position in the preference order.
    mutating func move(_ partition: Int, from source: Int, to target: Int) {
        guard let place = replicas[partition].firstIndex(of: source) else { return }
        replicas[partition][place] = target
        bytes[source] -= partitions[partition].size
        bytes[target] += partitions[partition].size
        replicaCounts[source] -= 1
        replicaCounts[target] += 1
        let old = movable[source].partitionPoint { $0 < partition }
        let new = movable[target].partitionPoint { $0 < partition }
        movable[source].remove(at: old)
        movable[target].insert(partition, at: new)
        guard place == 0 else { return }
        preferred[partition] = target
        leaders[source] -= 1
        leaders[target] += 1
    }

    /// Makes a replica the preferred leader by swapping it with the current one.
    mutating func lead(_ partition: Int, by broker: Int) {
        guard let place = replicas[partition].firstIndex(of: broker), place > 0 else { return }
        leaders[replicas[partition][0]] -= 1
        leaders[broker] += 1
        preferred[partition] = broker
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
