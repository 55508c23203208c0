/// Balances preferred leaders by reordering replicas, without moving any data.
///
/// If an overloaded and an underloaded broker share no partition, leadership is shifted through
/// other brokers: each step of the shortest path transfers one partition.
struct LeaderSpread {
    /// One transfer of a chain: the partition, its new preferred leader, and the broker from which
    /// the search arrived.
    private typealias Step = (partition: Int, leader: Int, previous: Int)

    /// Whether each broker may gain or lose leaderships.
    private let isCandidate: [Bool]
    private let candidates: [Int]
    private let upper: Int
    private let lower: Int
    /// The step by which a search reached each broker.
    private var steps: [Step]
    /// The number of the search that last reached each broker; `.max` if the broker cannot be part
    /// of a chain.
    private var reachedIn: [Int] = []
    private var search = 0
    /// The number of replicas that were examined by searches that found no chain.
    private(set) var misses = 0

    /// First hands the partitions to the brokers of `goals.leading`, if they have a replica.
    init(_ state: inout ReplicaDistribution, _ goals: RebalanceGoals) {
        let isCandidate = zip(state.brokers, state.isParticipant).map { broker, isParticipant in
            isParticipant && goals.leading?.contains(broker.id) != false
        }
        self.isCandidate = isCandidate
        candidates = state.participants.filter { isCandidate[$0] }
        if let leading = goals.leading { state.gatherLeaders(from: leading, on: isCandidate) }
        let total = candidates.reduce(0) { $0 + state.leaders[$1] }
        let mean = Double(total) / Double(max(1, candidates.count))
        let counts = RebalanceGoals.balancedCounts(around: mean, tolerance: goals.tolerance)
        upper = counts.upperBound
        lower = counts.lowerBound
        steps = Array(repeating: (0, 0, 0), count: state.brokers.count)
    }

    /// Reorders replicas until all brokers that take part in the rebalance are the preferred leader
    /// of about as many partitions, or no transfer of leadership is possible.
    mutating func apply(to state: inout ReplicaDistribution) {
        // Repeat until nothing changes, because leadership transfers may enable others.
        while true {
            let hasShed = pass(over: &state, sheds: true)
            let hasGained = pass(over: &state, sheds: false)
            if !hasShed && !hasGained { return }
        }
    }

    /// Transfers preferred leadership from the brokers with too many leaders if `sheds`, and
    /// otherwise to those with too few. Returns whether any was transferred.
    private mutating func pass(over state: inout ReplicaDistribution, sheds: Bool) -> Bool {
        reachedIn = isCandidate.map { $0 ? 0 : Int.max }
        let sign = sheds ? -1 : 1
        let limit = Double(sheds ? -upper : lower)
        var order = BrokerOrder(candidates) { Double(sign * state.leaders[$0]) }
        var hasMoved = false
        while let start = order.entries.first, start.key < limit {
            guard let end = chainEnd(from: start.broker, state, sheds: sheds) else {
                order.update(start.broker, from: start.key, to: nil)
                continue
            }
            let endKey = Double(sign * state.leaders[end])
            var broker = end
            while broker != start.broker {
                state.lead(steps[broker].partition, by: steps[broker].leader)
                broker = steps[broker].previous
            }
            order.update(start.broker, from: start.key, to: start.key + 1)
            order.update(end, from: endKey, to: endKey - 1)
            hasMoved = true
        }
        return hasMoved
    }

    /// Searches breadth-first for the nearest broker that can take a leadership from `start` if
    /// `sheds`, and otherwise give it one. `steps` then leads back from that broker.
    private mutating func chainEnd(
        from start: Int, _ state: ReplicaDistribution, sheds: Bool
    ) -> Int? {
        guard reachedIn[start] != .max else { return nil }
        search += 1
        reachedIn[start] = search
        var queue = [start]
        var next = 0
        while next < queue.count {
            let broker = queue[next]
            next += 1
            for partition in state.movable[broker] {
                let leader = state.preferred[partition]
                if sheds, leader == broker {
                    for other in state.replicas[partition] where reachedIn[other] < search {
                        reachedIn[other] = search
                        steps[other] = (partition, other, broker)
                        if state.leaders[other] < upper { return other }
                        queue.append(other)
                    }
                } else if !sheds, reachedIn[leader] < search {
                    reachedIn[leader] = search
                    steps[leader] = (partition, broker, broker)
                    if state.leaders[leader] > lower { return leader }
                    queue.append(leader)
                }
            }
        }
        // No chain leads out of these brokers, so the remaining searches of the pass skip them.
        for broker in queue {
            reachedIn[broker] = .max
            misses += state.movable[broker].count
        }
        return nil
    }
}

extension ReplicaDistribution {
    /// Gives each movable partition whose preferred leader is not in `leading` to the candidate
    /// among its replicas that leads the fewest.
    fileprivate mutating func gatherLeaders(from leading: Set<Int32>, on isCandidate: [Bool]) {
        for partition in partitions.indices where partitions[partition].isMovable {
            guard let first = replicas[partition].first, !leading.contains(brokers[first].id),
                let leader = replicas[partition].filter({ isCandidate[$0] })
                    .min(by: { leaders[$0] < leaders[$1] })
            else { continue }
            lead(partition, by: leader)
        }
    }
}
