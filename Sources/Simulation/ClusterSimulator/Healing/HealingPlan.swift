import KafkaWire

/// A fault of a `--healing` world, with its name in reports.
enum HealingFault: String, CaseIterable, Sendable {
    /// Any damage to the files of one replica.
    case damage = "damaged replicas"
    /// Different batches are damaged on two or three replicas.
    case scatteredDamage = "scattered damage"
    /// The same batch is damaged on all replicas, until one copy is restored.
    case commonDamage = "damage to all copies"
    case metadataDamage = "damaged metadata"
    case hungDisk = "hung disks"
    /// The disks of all brokers are slow.
    case slowDisks = "slow clusters"
    case link = "one-way links"
    case fullDisk = "full disks"
    /// The disks of all brokers are full.
    case fullDisks = "full clusters"
    case crash = "crashes"
    /// All brokers crash, and two return.
    case outage = "outages with two survivors"
    /// All brokers crash, and only one that was out of sync returns.
    case staleSurvivor = "outages with a stale survivor"
    /// All brokers crash and return, one without the end of its log.
    case shortSurvivor = "outages with a shortened log"
    /// Two of `overlapping`, on any nodes.
    case overlap = "overlapping faults"

    /// The faults of which any two leave a provably complete copy of each record.
    static let overlapping: [Self] = [.scatteredDamage, .hungDisk, .link, .fullDisk, .crash]
}

/// The cluster, the topic and the faults of a `--healing` world. Uses its own random stream.
struct HealingPlan: Sendable {
    let topology: Topology
    let topic: DamagePlan.Topic
    /// The faults, in order. The cluster must recover from each before the next starts.
    let faults: [HealingFault]
    let segmentBytes: Int
    /// `martlet.disk.stall.ms`.
    let stallMs: Int64

    /// `broker.session.timeout.ms`.
    static let sessionMs: Int64 = 3000
    /// `martlet.scrub.interval.ms`.
    static let scrubMs: Int64 = 1500
    /// The size of each broker's volume, of which it keeps a twentieth free.
    static let volumeBytes: Int64 = 2 << 30

    /// Derives a random plan from the seed.
    init(seed: UInt64) {
        let draws = Draws(seed: seed ^ 0x4EA1_1290)
        func drawn<T>(_ values: [T]) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        let frequent: [HealingFault] = [.damage, .damage, .damage, .hungDisk, .link, .outage]
        faults = (0..<drawn([1, 2, 2])).map { _ in drawn(HealingFault.allCases + frequent) }
        // A single broker has no quorum unless the controller is separate.
        let isApart = faults.contains(.staleSurvivor) || draws.chance(35)
        topology = isApart ? .apart(controllers: 1, brokers: 3) : .combined(3)
        topic = faults.contains(.commonDamage) ? .log : drawn([.log, .log, .keyed, .bounded])
        segmentBytes = drawn([1000, 2000, 8000])
        stallMs = drawn([3000, 3000, 10_000])
    }

    /// A one-line description of the plan.
    var summary: String {
        "; topic \(topic); stall \(stallMs) ms; "
            + faults.map(\.rawValue).joined(separator: ", then ")
    }
}

extension SimulationOptions {
    /// Replaces the load and all faults with those of `HealingScenario`, which ends the fault
    /// period itself.
    mutating func addHealingWorkload(_ plan: HealingPlan) {
        seconds = 600
        isFlushed = true
        churns = false
        compacts = false
        deletesRecords = false
        producers = 0
        groupMembers = 0
        offsetGroups = 0
        transactionalProducers = 0
        partitions = 1
        segmentBytes = plan.segmentBytes
        groupSessionMs = 0
        crashMs = 0
        resetMs = 0
        diskFaultMs = 0
        partitionMs = 0
        haltMs = 0
        clogMs = 0
        skewMs = 0
        brokerSessionMs = HealingPlan.sessionMs
        configs["metadata.max.idle.interval.ms"] = nil
        configs.merge([
            "min.insync.replicas": "2", "broker.session.timeout.ms": "\(HealingPlan.sessionMs)",
            "broker.heartbeat.interval.ms": "700", "replica.lag.time.max.ms": "10000",
            "log.cleaner.backoff.ms": "0", "log.segment.delete.delay.ms": "300",
            "martlet.disk.stall.ms": "\(plan.stallMs)",
            "martlet.scrub.interval.ms": "\(HealingPlan.scrubMs)",
        ]) { $1 }
    }
}

extension PlantedBug {
    /// The fault of `--healing` worlds that exposes the bug; `nil` if other worlds do.
    var healingFault: HealingFault? {
        switch self {
        case .blindScrub, .partialRepair: .scatteredDamage
        case .electedShortest: .outage
        case .hastyElection: .staleSurvivor
        case .ignoredStall: .hungDisk
        case .foreverFull: .fullDisks
        default: nil
        }
    }
}
