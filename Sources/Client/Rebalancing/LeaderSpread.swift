/// Balances preferred leaders by reordering replicas, without moving any data.
///
/// If an overloaded and an underloaded broker share no partition, leadership is shifted through
/// other brokers: each step of the shortest path transfers one partition.
struct LeaderSpread {
    private let tolerance: Double

    init(_ goals: RebalanceGoals) { tolerance = goals.tolerance }

    /// Reorders replicas until all brokers that take part in the rebalance are the preferred leader
    /// of about as many partitions, or no transfer of leadership is possible.
    func apply(to state: inout ReplicaDistribution) {
        let participants = state.participants
        guard participants.count > 1 else { return }
        let mean =
            Double(participants.reduce(0) { $0 + state.leaders[$1] }) / Double(participants.count)
        let upper = Int(max(mean.rounded(.up), (mean * (1 + tolerance)).rounded(.down)))
        let lower = Int(min(mean.rounded(.down), (mean * (1 - tolerance)).rounded(.up)))
        // Repeat until a pass changes nothing, because its leadership transfers may enable others.
        while pass(over: &state, upper, lower) {}
    }

    /// Transfers preferred leadership from brokers with too many leaders and to brokers with too
    /// few, skipping a broker once no chain of transfers helps it. Returns whether any was
    /// transferred.
    private func pass(
        over state: inout ReplicaDistribution, _ upper: Int, _ lower: Int
    ) -> Bool {
        var stuck: Set<Int> = []
        var hasMoved = false
        while true {
            let rest = state.participants.filter { !stuck.contains($0) }
            guard let most = rest.max(by: { state.leaders[$0] < state.leaders[$1] }),
                let least = rest.min(by: { state.leaders[$0] < state.leaders[$1] })
            else { return hasMoved }
            let isOver = state.leaders[most] > upper
            guard isOver || state.leaders[least] < lower else { return hasMoved }
            let way =
                isOver
                ? way(from: most, in: state) { state.leaders[$0] < upper }
                : way(to: least, in: state) { state.leaders[$0] > lower }
            guard let way else {
                stuck.insert(isOver ? most : least)
                continue
            }
            for step in way { state.lead(step.partition, by: step.broker) }
            hasMoved = true
        }
    }

    private typealias Step = (partition: Int, broker: Int)

    /// Returns the shortest chain of leadership transfers that moves one leadership to `target`
    /// from a broker that satisfies `isWanted`.
    private func way(
        to target: Int, in state: ReplicaDistribution, _ isWanted: (Int) -> Bool
    ) -> [Step]? {
        let allowed = Set(state.participants)
        var firstSteps: [Int: Step] = [:]
        var queue = [target]
        var next = 0
        while next < queue.count {
            let broker = queue[next]
            next += 1
            for partition in state.hosted[broker] {
                guard let leader = state.replicas[partition].first, leader != broker,
                    leader != target, firstSteps[leader] == nil, allowed.contains(leader),
                    state.partitions[partition].isMovable
                else { continue }
                firstSteps[leader] = (partition, broker)
                if isWanted(leader) { return steps(from: leader, to: target, firstSteps) }
                queue.append(leader)
            }
        }
        return nil
    }

    private func steps(from start: Int, to end: Int, _ firstSteps: [Int: Step]) -> [Step] {
        var steps: [Step] = []
        var broker = start
        while broker != end, let step = firstSteps[broker] {
            steps.append(step)
            broker = step.broker
        }
        return steps
    }

    /// Returns the shortest chain of leadership transfers that moves one leadership from `source`
    /// to a broker that satisfies `isWanted`.
    private func way(
        from source: Int, in state: ReplicaDistribution, _ isWanted: (Int) -> Bool
    ) -> [Step]? {
        let allowed = Set(state.participants)
        var predecessors: [Int: (broker: Int, partition: Int)] = [:]
        var queue = [source]
        var next = 0
        while next < queue.count {
            let broker = queue[next]
            next += 1
            for partition in state.hosted[broker] {
                let replicas = state.replicas[partition]
                guard replicas.first == broker, state.partitions[partition].isMovable else {
                    continue
                }
                for other in replicas.dropFirst()
                where other != source && predecessors[other] == nil && allowed.contains(other) {
                    predecessors[other] = (broker, partition)
                    if isWanted(other) { return steps(to: other, from: source, predecessors) }
                    queue.append(other)
                }
            }
        }
        return nil
    }

    private func steps(
        to end: Int, from source: Int, _ predecessors: [Int: (broker: Int, partition: Int)]
    ) -> [Step] {
        var steps: [Step] = []
        var broker = end
        while broker != source, let step = predecessors[broker] {
            steps.append((step.partition, broker))
            broker = step.broker
        }
        return steps
    }
}
