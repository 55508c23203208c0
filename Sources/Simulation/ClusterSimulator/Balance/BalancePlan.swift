import KafkaWire

/// An episode of a `--balance` world, with its name in reports.
enum BalanceEpisode: String, CaseIterable, Sendable {
    case join = "joins"
    /// A broker fails for good.
    case death = "deaths"
    /// A broker fails, and returns during its replacement.
    case comeback = "returns"
    /// A rack or several brokers are offline for longer than the replacement time.
    case outage = "outages"
    case rollingRestart = "rolling restarts"
    /// Brokers are marked for removal, and then stopped or kept.
    case drain = "drains"
    case reassignment = "reassignments"
    /// The balancer is paused, turned off or set to `advise`, and then resumed.
    case pause = "pauses"
    /// A partition is damaged while one of its brokers is drained.
    case damage = "damaged partitions"
}

/// The cluster, the settings and the episodes of a `--balance` world. Uses its own random stream.
struct BalancePlan: Sendable {
    let topology: Topology
    /// The number of racks; 0 if the brokers have none.
    let racks: Int32
    /// The brokers that start in the episode `join`.
    let joiners: [Int32]
    /// The first replicas of each partition, all on three or four brokers.
    let assignments: [[Int32]]
    let episodes: [BalanceEpisode]
    /// The number of faults that each episode may have in addition.
    let faultsPerEpisode: Int
    /// The values of the `martlet.balance` keys.
    let intervalMs: Int64
    let replaceAfterMs: Int64
    let maxMoves: Int
    let bytesPerSecond: Int64
    /// The time for which the converged cluster is watched, in ms.
    let steadyMs: Int64
    /// `replica.fetch.max.bytes`. The throttle delays only a copy that needs several fetches.
    let fetchBytes: Int

    static let topic = "log"
    static let replicationFactor = 3
    /// The number of first partitions that have a consumer throughout, and are never damaged.
    static let readPartitions: Int32 = 2
    /// `broker.session.timeout.ms`.
    static let sessionMs: Int64 = 2000

    /// Derives a random plan from the seed.
    init(seed: UInt64) {
        let draws = Draws(seed: seed ^ 0xBA1A_2CE5)
        func drawn<T>(_ values: [T]) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        episodes = draws.pick(drawn([1, 2, 2, 3]), of: BalanceEpisode.allCases)
        let count: Int32 = drawn([4, 4, 5, 5, 5, 6, 6, 7, 8])
        let topology: Topology = drawn([
            .combined(count, voters: 3), .combined(count, voters: 3), .combined(count, voters: 1),
            .apart(controllers: 1, brokers: count), .apart(controllers: 1, brokers: count),
            .apart(controllers: 3, brokers: min(count, 5)),
        ])
        self.topology = topology
        racks = drawn([0, 0, 2, 3, 3, 4])
        let joining = episodes.contains(.join) ? drawn([1, count > 5 ? 2 : 1]) : 0
        let joiners = draws.pick(
            joining, of: topology.brokers.filter { !topology.controllers.contains($0) })
        self.joiners = joiners
        let crowded = draws.pick(
            drawn([3, 4]), of: topology.brokers.filter { !joiners.contains($0) })
        assignments = (0..<drawn([6, 8, 12])).map { _ in
            draws.pick(Self.replicationFactor, of: crowded)
        }
        faultsPerEpisode = drawn([0, 1, 1, 2, 3])
        intervalMs = drawn([500, 500, 1000])
        replaceAfterMs = drawn([3000, 4000])
        maxMoves = drawn([1, 2, 3, 20])
        bytesPerSecond = drawn([2048, 8192, 65_536])
        steadyMs = intervalMs * (draws.chance(5) ? 120 : 16)
        fetchBytes = drawn([256, 256, 256, 1 << 20])
    }

    /// The time after a broker's start or an operator's reassignment in which no move starts.
    var quietMs: Int64 { min(replaceAfterMs, 5 * intervalMs) }

    var keys: [PartitionKey] {
        assignments.indices.map { PartitionKey(topic: Self.topic, partition: Int32($0)) }
    }

    /// Returns a broker's `broker.rack`.
    func rack(of broker: Int32) -> String? { racks == 0 ? nil : "rack-\(broker % racks)" }

    /// A one-line description of the plan.
    var summary: String {
        "; \(racks) racks; interval \(intervalMs) ms, replacement after \(replaceAfterMs) ms, "
            + "\(maxMoves) moves at \(bytesPerSecond) bytes/s; up to \(faultsPerEpisode) faults in "
            + episodes.map(\.rawValue).joined(separator: ", then ")
    }
}

extension SimulationOptions {
    /// Replaces the load and all faults with those of `BalanceScenario`, which ends the fault
    /// period itself.
    mutating func addBalanceWorkloads(_ plan: BalancePlan) {
        let parts: [SimulatedPart] = [
            .crash, .reset, .disk, .partition, .halt, .clog, .skew, .group, .offsets, .transactions,
            .compaction, .churn, .deletion,
        ]
        for part in parts { remove(part) }
        seconds = 600
        isFlushed = true
        isPaced = true
        producers = 0
        partitions = Int32(plan.assignments.count)
        recordsPerBatch = 10
        groupSessionMs = 0
        brokerSessionMs = BalancePlan.sessionMs
        configs["metadata.max.idle.interval.ms"] = nil
        configs.merge([
            "min.insync.replicas": "2", "broker.session.timeout.ms": "\(BalancePlan.sessionMs)",
            "broker.heartbeat.interval.ms": "600", "replica.lag.time.max.ms": "5000",
            "log.segment.delete.delay.ms": "300", "martlet.balance": "on",
            "replica.fetch.max.bytes": "\(plan.fetchBytes)",
            "martlet.balance.interval.ms": "\(plan.intervalMs)",
            "martlet.balance.replace.after.ms": "\(plan.replaceAfterMs)",
            "martlet.balance.max.moves": "\(plan.maxMoves)",
            "martlet.balance.bytes.per.second": "\(plan.bytesPerSecond)",
        ]) { $1 }
    }
}

extension PlantedBug {
    /// The episode of `--balance` worlds that exposes the bug; `nil` if other worlds do.
    var balanceEpisode: BalanceEpisode? {
        switch self {
        case .balancerIgnoredOutage: .outage
        case .balancerIgnoredRestart: .rollingRestart
        case .balancerIgnoredDamage: .damage
        case .balancerHastyRemoval: .join
        case .balancerKeptReplacement: .comeback
        default: nil
        }
    }
}
