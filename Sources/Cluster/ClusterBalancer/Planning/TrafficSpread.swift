import Rebalancing

/// Moves preferred leaders off the brokers with far more traffic than the mean.
///
/// Each change reduces the difference between two brokers. The numbers of leaders stay within the
/// planner's tolerance, by an exchange with a quiet partition if necessary, so the planner never
/// reverts a change.
struct TrafficSpread {
    /// A broker is overloaded above this multiple of the mean plus the slack, in bytes per second.
    private static let trigger = 1.25
    private static let slack = 102_400.0
    /// It then hands over partitions until it is below this multiple.
    private static let aim = 1.1
    /// The part of the difference between two brokers that one change may transfer.
    private static let maxTransfer = 0.75
    /// The part of the mean that a broker must lose for the changes to be worthwhile.
    private static let minGain = 0.05

    private let partitions: [Survey.Partition]
    /// The bytes per second of each broker that may lead.
    private var traffic: [Int32: Double] = [:]
    private var leaderCounts: [Int32: Int] = [:]
    /// The positions of each broker's partitions that may still change, the busiest first.
    private var led: [Int32: [Int]] = [:]
    private var allowedCounts = 0...0
    private(set) var moves: [PlannedMove] = []
    /// The overloaded brokers that the moves relieve.
    private(set) var overloaded: Set<Int32> = []

    init(_ survey: Survey) {
        partitions = survey.partitions
        let brokers =
            survey.leading?.sorted() ?? survey.image.brokers.keys.filter(survey.acceptsReplicas)
        guard brokers.count > 1 else { return }
        measure(brokers)
        let before = traffic
        let mean = brokers.reduce(0) { $0 + (before[$1] ?? 0) } / Double(brokers.count)
        let busy = brokers.filter { before[$0] ?? 0 > mean * Self.trigger + Self.slack }
        guard !busy.isEmpty else { return }
        led = led.mapValues { $0.map { (rate($0), $0) }.sorted { $0.0 > $1.0 }.map(\.1) }
        for broker in busy { relieve(broker, to: mean * Self.aim) }
        overloaded = Set(
            busy.filter { (before[$0] ?? 0) - (traffic[$0] ?? 0) >= mean * Self.minGain })
        if overloaded.isEmpty { moves = [] }
    }

    private func rate(_ position: Int) -> Double {
        partitions[position].sample.map { Double($0.writeRate + $0.readRate) } ?? 0
    }

    private mutating func measure(_ brokers: [Int32]) {
        for broker in brokers { traffic[broker] = 0 }
        var total = 0
        for (position, partition) in partitions.enumerated() {
            guard let leader = partition.replicas.first, let sum = traffic[leader] else { continue }
            traffic[leader] = sum + rate(position)
            leaderCounts[leader, default: 0] += 1
            total += 1
            if partition.isHealthy { led[leader, default: []].append(position) }
        }
        allowedCounts = RebalanceGoals.balancedCounts(
            around: Double(total) / Double(brokers.count), tolerance: Proposal.tolerance)
    }

    private mutating func relieve(_ broker: Int32, to limit: Double) {
        for position in led.removeValue(forKey: broker) ?? [] {
            guard let own = traffic[broker], own > limit, rate(position) > 0 else { return }
            let others = partitions[position].replicas.dropFirst()
                .compactMap { id in traffic[id].map { (id: id, traffic: $0) } }
            guard let target = others.min(by: { $0.traffic < $1.traffic }) else { continue }
            let maxRate = (own - target.traffic) * Self.maxTransfer
            if leaderCounts[broker] ?? 0 > allowedCounts.lowerBound,
                leaderCounts[target.id] ?? 0 < allowedCounts.upperBound
            {
                if rate(position) <= maxRate { transfer(position, from: broker, to: target.id) }
                continue
            }
            let theirs = led[target.id] ?? []
            guard let index = theirs.lastIndex(where: { partitions[$0].replicas.contains(broker) })
            else { continue }
            let net = rate(position) - rate(theirs[index])
            guard net > 0, net <= maxRate else { continue }
            transfer(position, from: broker, to: target.id)
            transfer(theirs[index], from: target.id, to: broker)
            led[target.id]?.remove(at: index)
        }
    }

    private mutating func transfer(_ position: Int, from source: Int32, to target: Int32) {
        let partition = partitions[position]
        let replicas = [target] + partition.replicas.filter { $0 != target }
        moves.append(PlannedMove(partition, to: replicas, reason: .traffic))
        let rate = rate(position)
        traffic[source]? -= rate
        traffic[target]? += rate
        leaderCounts[source, default: 0] -= 1
        leaderCounts[target, default: 0] += 1
    }
}
