/// Selects the broker for a replica that must move, because its broker is drained or its rack holds
/// too many replicas of the partition. A selection examines one broker in each rack.
struct ReplicaTargets {
    /// The candidates of each rack, least loaded first.
    private var byRack: [BrokerOrder] = []
    /// The bytes and the number of replicas that each count as one unit of load.
    private let byteUnit: Double
    private let replicaUnit: Double
    /// The load under which each broker is sorted.
    private var loads: [Double] = []

    /// - Parameter candidates: the brokers that may be selected, in ascending order.
    init(_ candidates: [Int], _ state: ReplicaDistribution, _ goals: RebalanceGoals) {
        // The means are those after the drain, so that they do not change with each move.
        let holders = state.participants + state.brokers.indices.filter { state.isDrained[$0] }
        let bytes = holders.reduce(0.0) { $0 + Double(state.bytes[$1]) }
        let replicas = holders.reduce(0) { $0 + state.replicaCounts[$1] }
        let count = Double(max(1, state.participants.count))
        byteUnit = bytes / count + Double(goals.slackBytes) + 1
        replicaUnit = Double(replicas) / count + 1
        let initial = state.brokers.indices.map { load(of: $0, state) }
        loads = initial
        var members = [[Int]](repeating: [], count: state.rackLimit)
        for broker in candidates { members[state.racks[broker]].append(broker) }
        byRack = members.map { brokers in BrokerOrder(brokers) { initial[$0] } }
    }

    private func load(of broker: Int, _ state: ReplicaDistribution) -> Double {
        let bytes = Double(state.bytes[broker]) / state.weights[broker]
        return bytes / byteUnit + Double(state.replicaCounts[broker]) / replicaUnit
    }

    /// Returns the candidate that gives the partition the best rack spread in place of `source`,
    /// breaking ties by lowest load.
    func best(for partition: Int, _ source: Int, _ state: ReplicaDistribution) -> Int? {
        let replicas = state.replicas[partition]
        var best: (neighbors: Int, load: Double, broker: Int)?
        for rack in byRack.indices {
            guard let entry = byRack[rack].entries.first(where: { !replicas.contains($0.broker) })
            else { continue }
            let neighbors = replicas.count { $0 != source && state.racks[$0] == rack }
            let rank = (neighbors, entry.key, entry.broker)
            if let best, best < rank { continue }
            best = rank
        }
        return best?.broker
    }

    /// Sorts a broker again after its load has changed.
    mutating func update(_ broker: Int, _ state: ReplicaDistribution) {
        let new = load(of: broker, state)
        byRack[state.racks[broker]].update(broker, from: loads[broker], to: new)
        loads[broker] = new
    }
}
