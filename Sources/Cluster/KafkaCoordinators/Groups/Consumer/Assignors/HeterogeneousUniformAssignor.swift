import KafkaWire

/// The uniform assignor for members with different subscriptions.
///
/// It first assigns the unowned partitions, starting with the topics that have the most partitions
/// per subscriber. It then moves as few partitions as possible, topic by topic, from more to less
/// loaded subscribers. It stops when no owner of a topic's partition has two more partitions than
/// another subscriber of that topic, or after `maxRounds`.
///
/// Both steps use water-filling: each member's load from other topics is fixed, and the topic's
/// partitions fill the lowest loads first.
struct HeterogeneousUniformAssignor {
    /// The maximum number of balancing passes over all topics. Moves in one topic can unbalance
    /// another; each pass roughly halves the remaining imbalance.
    private static let maxRounds = 16

    private var board: PartitionOwners

    init(_ task: AssignmentTask) { board = PartitionOwners(task) }

    consuming func assign() -> [PartitionsByTopic] {
        let order = topicsByDemand()
        for topic in order { assignUnowned(topic) }
        // A topic with a single subscriber cannot be rebalanced.
        let movable = order.filter { board.subscribers[$0].count > 1 }
        for _ in 0..<Self.maxRounds {
            var moved = 0
            for topic in movable { moved += level(topic) }
            if moved == 0 { break }
        }
        return board.assignment()
    }

    /// Returns the subscribed topics, ordered by most partitions per subscriber, then by fewest
    /// subscribers.
    private func topicsByDemand() -> [Int] {
        board.topics.indices.filter { !board.subscribers[$0].isEmpty }.sorted { a, b in
            let sizeA = board.partitionCount(of: a)
            let sizeB = board.partitionCount(of: b)
            let countA = board.subscribers[a].count
            let countB = board.subscribers[b].count
            if sizeA * countB != sizeB * countA { return sizeA * countB > sizeB * countA }
            return (countA, a) < (countB, b)
        }
    }

    private mutating func assignUnowned(_ topic: Int) {
        let free = (0..<board.partitionCount(of: topic)).filter { board.owner(topic, $0) == nil }
        let subscribers = board.subscribers[topic]
        let solver = WaterFillingSolver(fixed: subscribers.map { board.loads[$0] }, held: nil)
        assignUnits(free[...], of: topic, solver.distribute(free.count), from: subscribers)
    }

    /// Balances the subscribers of `topic` and returns the number of partitions moved.
    private mutating func level(_ topic: Int) -> Int {
        let subscribers = board.subscribers[topic]
        let positions = Dictionary(uniqueKeysWithValues: zip(subscribers, subscribers.indices))
        var held = Array(repeating: 0, count: subscribers.count)
        let owners = (0..<board.partitionCount(of: topic)).map { partition in
            board.owner(topic, partition).flatMap { positions[$0] }
        }
        for case let position? in owners { held[position] += 1 }
        let fixed = subscribers.indices.map { board.loads[subscribers[$0]] - held[$0] }
        let requested = WaterFillingSolver(fixed: fixed, held: held).distribute(owners.count)
        guard requested != held else { return 0 }
        var moving: [Int] = []
        var kept = Array(repeating: 0, count: subscribers.count)
        for (partition, position) in owners.enumerated() {
            if let position, kept[position] < requested[position] {
                kept[position] += 1
            } else {
                moving.append(partition)
            }
        }
        let missing = zip(requested, kept).map { $0 - $1 }
        assignUnits(moving[...], of: topic, missing, from: subscribers)
        return moving.count
    }

    private mutating func assignUnits(
        _ partitions: ArraySlice<Int>, of topic: Int, _ counts: [Int], from members: [Int]
    ) {
        var rest = partitions
        for (member, count) in zip(members, counts) {
            for partition in rest.prefix(count) { board.give(topic, partition, to: member) }
            rest = rest.dropFirst(count)
        }
    }
}

/// A water-filling solver, which distributes a topic's partitions (units) over its subscribers
/// (columns) so that their total loads (heights) end up as even as possible.
private struct WaterFillingSolver {
    /// Each subscriber's load before the distribution, in partitions.
    let fixed: [Int]
    /// The number of the topic's partitions that each subscriber owns now. After an even split,
    /// leftover partitions go first to subscribers that can keep one instead of losing it.
    let held: [Int]?

    /// Distributes `units` partitions and returns the number that each subscriber receives.
    func distribute(_ units: Int) -> [Int] {
        guard units > 0 else { return Array(repeating: 0, count: fixed.count) }
        let (level, odd) = level(units)
        var result = fixed.map { max(0, level - $0) }
        let reached = fixed.indices.filter { fixed[$0] <= level }
        let keepers = reached.filter { holds($0, more: result[$0]) }
        let others = reached.filter { !holds($0, more: result[$0]) }
        for column in (keepers + others).prefix(odd) { result[column] += 1 }
        return result
    }

    private func holds(_ column: Int, more count: Int) -> Bool { (held?[column] ?? 0) > count }

    /// Returns the load to which `units` partitions raise the least loaded subscribers, and the
    /// number of subscribers that get one extra partition.
    private func level(_ units: Int) -> (level: Int, odd: Int) {
        let heights = fixed.sorted()
        var rest = units
        var level = heights[0]
        for (below, height) in heights.enumerated().dropFirst() {
            let need = (height - level) * below
            if need > rest { return (level + rest / below, rest % below) }
            rest -= need
            level = height
        }
        return (level + rest / heights.count, rest % heights.count)
    }
}
