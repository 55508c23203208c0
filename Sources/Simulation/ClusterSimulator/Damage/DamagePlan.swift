import KafkaWire

/// The victim, the topics and the faults of a `--damage` world. Uses its own random stream.
struct DamagePlan: Sendable {
    /// A topic with one partition, named after the rule by which it may lose records.
    enum Topic: String, CaseIterable, Sendable {
        /// DeleteRecords, in some worlds. No record reaches the default retention time.
        case log
        /// Retention by time.
        case expiring
        /// Retention by size.
        case bounded
        /// Compaction.
        case keyed

        var key: PartitionKey { PartitionKey(topic: rawValue, partition: 0) }

        /// Returns the configs of the topic's segments and their deletion.
        func configs(segmentBytes: Int) -> [(String, String)] {
            let policy: [(String, String)] =
                switch self {
                case .log: []
                case .expiring: [("retention.ms", "\(DamagePlan.retentionMs)")]
                case .bounded: [("retention.bytes", "\(DamagePlan.retentionBytes)")]
                case .keyed: [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.01")]
                }
            return policy + [
                ("internal.segment.bytes", "\(segmentBytes)"), ("file.delete.delay.ms", "300"),
            ]
        }
    }

    let topology: Topology
    /// The only node whose disk and clock are wrong.
    let victim: Int32
    let topics: [Topic]
    /// The kinds of damage. A world has few, so that one does not always mask another.
    let kinds: [DamageKind]
    let segmentBytes: Int
    /// `unclean.leader.election.enable`.
    let electsUncleanly: Bool
    let reassigns: Bool
    let movesReplicas: Bool
    /// The number of batches after which a producer stops, so that some partitions are idle.
    let maxBatches: Int

    static let retentionMs: Int64 = 6000
    static let retentionBytes = 4000
    /// The mean intervals of a node's retention task and of its cleaner, in ms.
    static let retentionCheckMs: Int64 = 700
    static let cleanerMs: Int64 = 1200
    /// `broker.session.timeout.ms`.
    static let sessionMs: Int64 = 1500

    /// Derives a random plan from the seed.
    init(seed: UInt64) {
        let draws = Draws(seed: seed ^ 0xDA3A_6ED0)
        func drawn<T>(_ values: T...) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        let apart = Topology.apart(controllers: 1, brokers: 3)
        topology = drawn(apart, apart, .combined(3))
        victim = topology.brokers[drawn(0, 1, 2)]
        topics = drawn([.log], [.log], [.log], [.expiring], [.bounded], [.keyed], [.log, .keyed])
        kinds = draws.pick(drawn(1, 2, 4), of: DamageKind.allCases)
        segmentBytes = drawn(600, 1000, 2000)
        electsUncleanly = draws.chance(30)
        reassigns = draws.chance(40)
        movesReplicas = draws.chance(25)
        maxBatches = drawn(30, 100, 100)
    }

    /// Returns the configs of a topic.
    func configs(of topic: Topic) -> [(String, String)] {
        topic.configs(segmentBytes: segmentBytes)
            + [("unclean.leader.election.enable", "\(electsUncleanly)")]
    }

    /// The node configs. Their times are short, so that a short run includes several failovers.
    static let nodeConfigs = [
        "min.insync.replicas": "2", "broker.session.timeout.ms": "\(sessionMs)",
        "broker.heartbeat.interval.ms": "400", "replica.lag.time.max.ms": "1500",
        "metadata.max.idle.interval.ms": "5000", "unclean.leader.election.interval.ms": "1000",
        "log.cleaner.backoff.ms": "0", "log.segment.delete.delay.ms": "300",
    ]

    /// A one-line description of the plan.
    var summary: String {
        "; topics \(topics.map(\.rawValue).joined(separator: "+")); node \(victim) has "
            + kinds.map(\.rawValue).joined(separator: ", ")
            + (electsUncleanly ? "; unclean elections" : "") + (reassigns ? "; reassignments" : "")
    }
}

extension SimulationOptions {
    /// Replaces the load with that of `DamageScenario`, and makes the other faults rare.
    mutating func addDamageWorkloads(_ plan: DamagePlan) {
        seconds = 12
        isFlushed = true
        churns = false
        compacts = false
        producers = 0
        groupMembers = 0
        offsetGroups = 0
        transactionalProducers = 0
        partitions = 1
        segmentBytes = plan.segmentBytes
        groupSessionMs = 0
        deletesRecords = deletesRecords && plan.topics.contains(.log)
        // The disks and clocks of the other nodes are correct.
        diskFaultMs = 0
        skewMs = 0
        crashMs *= 2
        partitionMs *= 3
        haltMs *= 3
        if resetMs > 0 { resetMs = 3000 }
        brokerSessionMs = DamagePlan.sessionMs
        configs.merge(DamagePlan.nodeConfigs) { $1 }
        if plan.movesReplicas {
            changes.directories = 2
            changes.moveMs = 1000
        }
    }
}

extension PlantedBug {
    /// Whether only worlds with `--damage` expose the bug.
    package var needsDamage: Bool {
        switch self {
        case .skippedDamage, .deletedCommitted, .inferredStart, .trustedClock, .tierTrustedAbsence,
            .tierIgnoredRollback:
            true
        default: false
        }
    }
}
