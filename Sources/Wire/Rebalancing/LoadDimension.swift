/// A quantity to balance, bytes or replicas, and the band within which a broker counts as balanced.
struct LoadDimension {
    enum Kind { case bytes, replicas }

    let kind: Kind
    /// The mean load of the brokers: replicas per broker, or bytes per broker of average disk
    /// capacity.
    let mean: Double
    let upper: Double
    let lower: Double

    /// Computes the range of loads that count as balanced, around the mean of the brokers that take
    /// part in the rebalance.
    init(_ kind: Kind, of distribution: ReplicaDistribution, _ goals: RebalanceGoals) {
        self.kind = kind
        var total = 0.0
        var weight = 0.0
        for broker in distribution.participants {
            total += Self.amount(kind, on: broker, distribution)
            weight += Self.weight(kind, of: broker, distribution)
        }
        mean = weight > 0 ? total / weight : 0
        switch kind {
        case .bytes:
            let slack = Double(goals.slackBytes)
            upper = mean * (1 + goals.tolerance) + slack
            lower = mean * (1 - goals.tolerance) - slack
        case .replicas:
            let counts = RebalanceGoals.balancedCounts(around: mean, tolerance: goals.tolerance)
            upper = Double(counts.upperBound)
            lower = Double(counts.lowerBound)
        }
    }

    private static func amount(
        _ kind: Kind, on broker: Int, _ distribution: ReplicaDistribution
    ) -> Double {
        kind == .bytes
            ? Double(distribution.bytes[broker]) : Double(distribution.replicaCounts[broker])
    }

    private static func weight(
        _ kind: Kind, of broker: Int, _ distribution: ReplicaDistribution
    ) -> Double {
        kind == .bytes ? distribution.weights[broker] : 1
    }

    /// Returns the broker's replica count, or its bytes divided by its relative disk capacity.
    func load(of broker: Int, _ distribution: ReplicaDistribution) -> Double {
        Self.amount(kind, on: broker, distribution) / Self.weight(kind, of: broker, distribution)
    }

    /// Returns the load that one replica of the partition adds to the broker.
    func load(of partition: Int, on broker: Int, _ distribution: ReplicaDistribution) -> Double {
        let amount = kind == .bytes ? Double(distribution.partitions[partition].size) : 1
        return amount / Self.weight(kind, of: broker, distribution)
    }

    /// Returns how far a broker's load is outside the range that counts as balanced; 0 within it.
    func violation(_ load: Double) -> Double { max(0, load - upper, lower - load) }

    /// Returns how much moving the replica reduces the total distance of the two brokers' loads
    /// from the balanced range.
    func gain(
        of partition: Int, from source: Int, to target: Int, _ distribution: ReplicaDistribution
    ) -> Double {
        let from = load(of: source, distribution)
        let to = load(of: target, distribution)
        let less = from - load(of: partition, on: source, distribution)
        let more = to + load(of: partition, on: target, distribution)
        return violation(from) - violation(less) + violation(to) - violation(more)
    }
}
