import KafkaWire

/// A fault of a `--mixed` world.
enum MixedFault: String, CaseIterable, Sendable {
    /// A broker is down for longer than tombstones and markers are kept.
    case absence
    /// The victim's files are damaged.
    case damage
    /// The victim's time and transaction indexes are emptied or zeroed while it is stopped.
    case lostIndexes = "lost indexes"
    /// Another broker is down while the victim's files are damaged.
    case absenceAndDamage = "absence and damage"
    /// One broker's syncs are slow.
    case slowDisk = "slow disk"
}

/// The cluster and the faults of a `--mixed` world, in which transactions, coordinators and
/// expiring tombstones meet damage, long absences and slow disks. Uses its own random stream.
struct MixedPlan: Sendable {
    let topology: Topology
    /// The only broker whose files are damaged.
    let victim: Int32
    /// The faults, in order. All replicas are in sync before the next starts.
    let faults: [MixedFault]
    /// `delete.retention.ms` of all compacted topics.
    let tombstoneMs: Int64
    /// `martlet.tombstone.grace.ms`: shorter or longer than an absence.
    let graceMs: Int64
    /// `martlet.scrub.interval.ms`. If it is long, the cleaner and retention meet damage first.
    let scrubMs: Int64

    /// Derives a random plan from the seed.
    init(seed: UInt64) {
        let draws = Draws(seed: seed ^ 0x313E_D0F5)
        func drawn<T>(_ values: [T]) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        topology = drawn([.combined(3), .apart(controllers: 1, brokers: 3)])
        victim = drawn(topology.brokers)
        faults = (0..<drawn([2, 3])).map { _ in drawn(MixedFault.allCases) }
        tombstoneMs = drawn([0, 500, 2000])
        graceMs = drawn([3000, 3000, 604_800_000])
        scrubMs = drawn([4000, 12_000, 12_000])
    }

    /// A one-line description of the plan.
    var summary: String {
        "; tombstones \(tombstoneMs) + \(graceMs) ms; scrubs \(scrubMs) ms; victim \(victim); "
            + faults.map(\.rawValue).joined(separator: ", then ")
    }
}

extension SimulationOptions {
    /// Replaces the load and all faults with those of `MixedScenario`, which ends the fault period
    /// itself. The other workloads are paced for the longest possible period.
    mutating func addMixedWorkloads(_ plan: MixedPlan) {
        seconds = 600
        isFlushed = true
        isPaced = true
        churns = false
        deletesRecords = false
        partitions = 1
        producers = 0
        groupMembers = 0
        groupSessionMs = 0
        offsetGroups = 1
        transactionalProducers = 2
        transactions = 400...600
        changes.compactsTransactions = true
        compacts = true
        keyedRecords = 900...1200
        segmentBytes = 1000
        cleaning = CleaningPlan(seed: seed, hasFollowers: true)
        cleaning?.roundMs = DamagePlan.cleanerMs
        cleaning?.pauseUs = 20_000
        cleaning?.segmentBytes = segmentBytes
        cleaning?.tombstoneMs = plan.tombstoneMs
        for part: SimulatedPart in [.crash, .reset, .disk, .partition, .halt, .clog, .skew] {
            remove(part)
        }
        cleaning?.killMs = 0
        brokerSessionMs = HealingPlan.sessionMs
        configs["metadata.max.idle.interval.ms"] = nil
        configs.merge([
            "min.insync.replicas": "2", "broker.session.timeout.ms": "\(HealingPlan.sessionMs)",
            "broker.heartbeat.interval.ms": "700", "replica.lag.time.max.ms": "10000",
            "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
            "leader.imbalance.check.interval.seconds": "3", "log.segment.delete.delay.ms": "300",
            "martlet.scrub.interval.ms": "\(plan.scrubMs)",
            "martlet.tombstone.grace.ms": "\(plan.graceMs)",
        ]) { $1 }
    }
}

extension PlantedBug {
    /// The fault of `--mixed` worlds that exposes the bug; `nil` if other worlds do.
    var mixedFault: MixedFault? {
        switch self {
        case .missedTombstone: .absence
        case .trustedTimeIndex: .lostIndexes
        case .ignoredSlowness: .slowDisk
        default: nil
        }
    }
}
