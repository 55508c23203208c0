import KafkaWire

/// The range of cluster sizes and workloads from which a seed selects its simulation.
public enum SimulatedShape: String, Sendable {
    /// One to six nodes.
    case any
    /// A single node.
    case alone
    /// Three to five nodes, at least ten faults, and just enough load to expose bugs, so that many
    /// seeds run in a short time.
    case short
    /// One node or three, with a stream-processing application whose instances are killed, and no
    /// other load.
    case streams
    /// Three brokers with a share group and its producers, and no other load.
    case shares
    /// One node or three brokers with a remote store and two tiered topics, and no other load.
    case tiers
    /// Three brokers with gray faults, from which they must recover without an operator.
    case healing
    /// One node or three that lose all their disks, and are restored from the remote store.
    case backups
    /// Two or three small clusters, of which one copies another through a link and is promoted.
    case links
    /// Three brokers with transactions and expiring tombstones, and with damage, long absences and
    /// slow disks.
    case mixed
    /// Four to eight brokers that join, fail and leave, while the balancer moves their replicas.
    case balance

    /// The minimum numbers of client operations and faults in every `short` simulation.
    public static let minOperations = 500
    public static let minFaults = 10

    /// Creates the shape of a command-line option such as `--short`.
    public init?(option: String) {
        guard option.hasPrefix("--"), option != "--any" else { return nil }
        self.init(rawValue: String(option.dropFirst(2)))
    }

    /// Creates the only shape that runs the code with `bug`; `nil` if most shapes run it.
    package init?(exposing bug: PlantedBug) {
        switch bug.rawValue.prefix(while: { $0 != "-" }) {
        case "share": self = .shares
        case "tier": self = .tiers
        case "link": self = .links
        case "balancer": self = .balance
        case _ where bug.healingFault != nil: self = .healing
        case _ where bug.mixedFault != nil: self = .mixed
        default: return nil
        }
    }
}

/// The parameters of one simulation, derived from its seed: the cluster, the workloads and the
/// severity of the faults.
public struct SimulationOptions: Sendable {
    public var seed: UInt64
    /// The duration of fault injection, in virtual seconds.
    public var seconds: Int64 = 60
    public var topology = Topology.single
    var eventLoops: Int32 = 1
    /// Whether acknowledged data is flushed to disk. If so, faults include power cuts; otherwise
    /// only kills.
    var isFlushed = true
    var partitions: Int32 = 1
    var producers = 1
    var recordsPerBatch = 1
    var segmentBytes = 1 << 20
    var indexIntervalBytes = 4096
    /// Mean virtual time between two faults of a kind, in ms; 0 for none.
    var crashMs: Int64 = 0
    var resetMs: Int64 = 0
    var diskFaultMs: Int64 = 0
    /// Mean virtual ms between network partitions, process pauses, network delays and clock jumps;
    /// 0 for none. A single node has none of these faults.
    var partitionMs: Int64 = 0
    var haltMs: Int64 = 0
    var clogMs: Int64 = 0
    var skewMs: Int64 = 0
    /// The maximum error of a node's wall clock after a jump, in ms.
    var maxSkewMs: Int64 = 60_000
    /// The percentage of sends that arrive fragmented.
    var splitPercent: Int64 = 0
    /// How often high watermarks are checkpointed.
    var checkpointMs: Int64 = 700
    /// Bytes of metadata log after which a snapshot is written.
    var snapshotBytes = 8 << 10
    /// The maximum one-way network latency and sync duration, in microseconds.
    var latencyUs: Int64 = 500
    var syncUs: Int64 = 500
    var deletesRecords = false
    /// The number of members in the consumer group.
    var groupMembers = 0
    /// The group session timeout, in ms.
    var groupSessionMs: Int64 = 45_000
    /// The number of groups that commit offsets, and of transactional producers.
    var offsetGroups = 0
    var transactionalProducers = 0
    var compacts = false
    /// The settings that stress compaction; `nil` if disabled.
    var cleaning: CleaningPlan?
    /// The number of batches, transactions or compacted-topic records that a producer writes.
    var batches: ClosedRange<Int64> = 100...500
    var transactions: ClosedRange<Int64> = 10...60
    var keyedRecords: ClosedRange<Int64> = 100...500
    /// Whether producers spread their work over the fault period instead of running at full speed.
    var isPaced = false
    /// Whether topics are repeatedly created and deleted.
    var churns = true
    /// The requested kind of simulation, and the fault kinds and workloads that were later removed.
    public private(set) var shape = SimulatedShape.any
    var excluded: [SimulatedPart] = []
    /// The faults to inject, numbered from 1 in chronological order; `nil` for all.
    public var faults: Set<Int>?
    /// Whether administrative changes are enabled, and their plan.
    public private(set) var hasOperators = false
    var changes = ChangePlan()
    /// Whether workloads with the production client are enabled, and their plan.
    public private(set) var hasSwiftClients = false
    var clients = ClientPlan()
    /// Whether one node's disk, clock or view of the store is wrong.
    public private(set) var hasDamage = false
    /// The victim and its faults, in a simulation with damage and no other shape.
    var damage: DamagePlan?
    /// The share group of a `shares` simulation.
    var shares: SharePlan?
    /// The store and the topics of a `tiers` simulation.
    var tiers: TierPlan?
    /// The faults of a `healing` simulation.
    var healing: HealingPlan?
    /// The applications and the disasters of a `backups` simulation.
    var backups: BackupPlan?
    /// The clusters and the cases of a `links` simulation.
    var links: LinkPlan?
    /// The faults of a `mixed` simulation.
    var mixed: MixedPlan?
    /// The cluster and the episodes of a `balance` simulation.
    var balance: BalancePlan?
    /// The controller's session timeout for brokers, in ms; `nil` for the default.
    var brokerSessionMs: Int64?
    /// Node settings by Kafka's keys.
    var configs: [String: String] = [:]

    /// Derives the options of a simulation from a seed.
    ///
    /// - Parameters:
    ///   - hasOperators: Whether to enable administrative changes; everything else stays the same.
    ///   - hasSwiftClients: Whether workloads with the production client generate most of the load.
    ///   - hasDamage: Whether one node's disk, clock or view of the store is wrong.
    public init(
        seed: UInt64, shape: SimulatedShape = .any, hasOperators: Bool = false,
        hasSwiftClients: Bool = false, hasDamage: Bool = false
    ) {
        self.seed = seed
        self.shape = shape
        self.hasOperators = hasOperators
        self.hasSwiftClients = hasSwiftClients
        self.hasDamage = hasDamage
        // Use a random stream separate from the run's own.
        var random = SplitMix64(seed: seed ^ 0x5EED)
        func pick<T>(_ values: [T]) -> T {
            values[Int.random(in: 0..<values.count, using: &random)]
        }
        eventLoops = pick([1, 2, 3])
        isFlushed = pick([true, true, true, false])
        partitions = pick([1, 2, 4])
        producers = pick([1, 2, 3])
        recordsPerBatch = pick([1, 3, 10])
        segmentBytes = pick([2 << 10, 4 << 10, 32 << 10, 1 << 20])
        indexIntervalBytes = pick([1, 256, 4096])
        crashMs = pick([0, 1500, 4000, 10_000])
        resetMs = pick([0, 100, 400])
        diskFaultMs = pick([0, 0, 6000])
        latencyUs = pick([50, 500, 20_000])
        syncUs = pick([10, 500, 50_000])
        deletesRecords = pick([false, false, true])
        groupMembers = pick([0, 2, 4])
        configs["offsets.topic.num.partitions"] = "\(pick([1, 3]))"
        configs["transaction.state.log.num.partitions"] = "\(pick([1, 3]))"
        configs["group.consumer.assignment.interval.ms"] = "\(pick([0, 1000]))"
        offsetGroups = pick([0, 1, 3])
        transactionalProducers = pick([0, 0, 1, 2, 4])
        compacts = pick([false, true])
        if crashMs + resetMs + diskFaultMs == 0 { crashMs = 2000 }
        splitPercent = pick([0, 2, 20])
        isPaced = pick([false, true, true])
        groupSessionMs = pick([6000, 45_000])
        topology = pick([
            .single, .single, .combined(3), .combined(3), .combined(3), .combined(3),
            .combined(3, voters: 1), .combined(5, voters: 3),
            .apart(controllers: 3, brokers: 3), .apart(controllers: 1, brokers: 3),
        ])
        if shape == .tiers { tiers = TierPlan(seed: seed) }
        if shape == .alone { topology = .single }
        if let topologies { topology = pick(topologies) }
        if hasDamage, shape == .any { damage = DamagePlan(seed: seed) }
        if shape == .healing { healing = HealingPlan(seed: seed) }
        if shape == .mixed { mixed = MixedPlan(seed: seed) }
        topology = damage?.topology ?? healing?.topology ?? mixed?.topology ?? topology
        if shape == .balance { balance = BalancePlan(seed: seed) }
        topology = balance?.topology ?? topology
        if topology.nodes.count > 1 { drawCluster(&random) }
        if shape == .short { lighten() }
        configs["group.consumer.session.timeout.ms"] = "\(groupSessionMs)"
        configs["group.consumer.min.session.timeout.ms"] = "\(groupSessionMs)"
        if shape == .streams { addStreamsWorkload() }
        if shape == .shares { addShareWorkload() }
        if tiers != nil { brokerSessionMs = TierPlan.sessionMs }
        if let tiers { addTierWorkloads(tiers) }
        if let damage { addDamageWorkloads(damage) }
        if let healing { addHealingWorkload(healing) }
        if let mixed { addMixedWorkloads(mixed) }
        if let balance { addBalanceWorkloads(balance) }
        if shape == .backups { addBackupWorkloads() }
        if shape == .links { addLinkWorkloads() }
        if damage == nil, [.any, .alone, .short].contains(shape) { addGeneralPlans() }
    }

    /// Adds compaction and, if they are requested, the production client and the operators.
    private mutating func addGeneralPlans() {
        if hasSwiftClients { addSwiftClientWorkloads() }
        cleaning = CleaningPlan(seed: seed, hasFollowers: topology.nodes.count > 1)
        guard hasOperators else { return }
        changes = ChangePlan(
            seed: seed, topology: topology,
            minInSync: configs["min.insync.replicas"].flatMap { Int($0) } ?? 1)
        if changes.joinMs > 0 {
            configs["offsets.topic.replication.factor"] = nil
            configs["transaction.state.log.replication.factor"] = nil
        }
    }

    /// The topologies from which the shape selects again; `nil` if it does not.
    private var topologies: [Topology]? {
        let apart = Topology.apart(controllers: 1, brokers: 3)
        return switch shape {
        case .any, .alone, .healing, .mixed, .balance: nil
        case .short:
            [.combined(3), .combined(3), .combined(3, voters: 1), .combined(5, voters: 3), apart]
        // Selects the faults of a cluster. `LinkPlan` has the actual topologies.
        case .links: [.combined(3)]
        case .streams: [.single, .single, .combined(3)]
        case .shares: [.combined(3), .combined(3, voters: 1)]
        case .backups: [.single, .single, .single, .combined(3), .combined(3, voters: 1)]
        // An unclean election needs a controller while all replicas but one are down.
        case .tiers where tiers?.has(.unclean) == true: [apart]
        case .tiers: [.single, .combined(3), .combined(3, voters: 1), apart, apart]
        }
    }

    /// How many records the compacted topic gets; `nil` when there is no such topic.
    var keyedWork: ClosedRange<Int64>? {
        if compacts { return keyedRecords }
        return excluded.contains(.compaction) ? nil : cleaning?.keyedRecords
    }

    /// How many groups without members commit offsets. Swift clients have groups of their own.
    var committingGroups: Int {
        // The groups commit offsets of the producers' topic.
        if tiers != nil, producers == 0 { return 0 }
        return cleaning == nil || hasSwiftClients || excluded.contains(.offsets)
            ? offsetGroups : max(offsetGroups, CleaningPlan.groups)
    }

    /// Replaces most other workloads with ones that use the production client.
    private mutating func addSwiftClientWorkloads() {
        clients = ClientPlan(seed: seed)
        producers = 1
        batches = 50...100
        groupMembers = 0
        offsetGroups = 0
        transactionalProducers = 0
        compacts = false
    }

    /// Reduces the load to a stream-processing application and the producers of its input.
    private mutating func addStreamsWorkload() {
        addSwiftClientWorkloads()
        seconds = 30
        producers = 0
        clients.members = 0
        clients.copiers = 0
        clients.counters = max(1, clients.counters)
        if clients.counterMs == 0 { clients.counterMs = 8000 }
        configs["default.replication.factor"] = "\(topology.replicationFactor)"
        // Use short sessions, so that a killed instance's tasks migrate within the fault period.
        for kind in ["", "min."] {
            configs["group.streams.\(kind)session.timeout.ms"] = "6000"
            configs["group.streams.\(kind)heartbeat.interval.ms"] = "2000"
        }
    }

    /// Reduces load that exposes few additional bugs, and ensures that there are faults.
    private mutating func lighten() {
        recordsPerBatch = max(recordsPerBatch, 3)
        groupMembers = min(groupMembers, 2)
        // Shorten the wait for a dead member's partitions.
        groupSessionMs = 6000
        offsetGroups = min(offsetGroups, 1)
        transactionalProducers = min(transactionalProducers, 2)
        batches = 380 / Int64(producers)...460 / Int64(producers)
        transactions = 8...25
        keyedRecords = 60...140
        isPaced = true
        // Always enable crashes and connection resets, so that enough faults occur. Each kind
        // occurs about once per its interval.
        if crashMs == 0 { crashMs = 10_000 }
        resetMs = resetMs == 0 ? 4000 : max(resetMs, 1000)
    }

    /// Draws the options that apply only to multi-node clusters.
    private mutating func drawCluster(_ random: inout SplitMix64) {
        func pick<T>(_ values: [T]) -> T {
            values[Int.random(in: 0..<values.count, using: &random)]
        }
        partitionMs = pick([0, 3000, 8000])
        haltMs = pick([0, 0, 6000])
        clogMs = pick([0, 0, 4000])
        skewMs = pick([0, 0, 5000])
        crashMs = pick([0, 4000, 10_000])
        diskFaultMs = pick([0, 0, 10_000])
        resetMs = pick([0, 400, 2000])
        latencyUs = pick([50, 500, 5000])
        syncUs = pick([10, 500, 5000])
        checkpointMs = pick([700, 700, 5000, 1_000_000])
        snapshotBytes = pick([4 << 10, 64 << 10, 1 << 20])
        eventLoops = pick([1, 2])
        let factor = "\(topology.replicationFactor)"
        configs["offsets.topic.replication.factor"] = factor
        configs["transaction.state.log.replication.factor"] = factor
        configs["transaction.state.log.min.isr"] = "2"
        configs["min.insync.replicas"] = "\(pick([2, 2, 2, 1]))"
        configs["broker.session.timeout.ms"] = "\(pick([3000, 9000]))"
        configs["broker.heartbeat.interval.ms"] = "\(pick([500, 2000]))"
        configs["replica.lag.time.max.ms"] = "\(pick([1000, 5000, 30_000]))"
        // Unless the key is set, no-op records back off.
        if pick([true, false]) { configs["metadata.max.idle.interval.ms"] = "500" }
        configs["leader.imbalance.check.interval.seconds"] = "\(pick([3, 300]))"
        if partitionMs + crashMs + haltMs + resetMs == 0 { crashMs = 5000 }
    }

    /// A one-line description of the options.
    public var summary: String {
        "\(topology); loops \(eventLoops), \(isFlushed ? "flushed" : "replicated"), "
            + "partitions \(partitions), producers \(producers) x \(recordsPerBatch), "
            + "segment \(segmentBytes), "
            + "index \(indexIntervalBytes), crash \(crashMs) ms, reset \(resetMs) ms, "
            + "disk fault \(diskFaultMs) ms, latency \(latencyUs) us, sync \(syncUs) us"
            + faultSummary + (groupMembers > 0 ? ", group of \(groupMembers)" : "")
            + ", groups \(offsetGroups), transactional \(transactionalProducers)"
            + (compacts ? ", compacts" : "") + (isPaced ? ", paced" : "")
            + (deletesRecords ? ", deletes records" : "") + changes.summary + clients.summary
            + planSummaries.compactMap { $0 }.joined()
    }

    private var planSummaries: [String?] {
        [cleaning?.summary, shares?.summary, tiers?.summary, damage?.summary, healing?.summary]
            + [backups?.summary, links?.summary, mixed?.summary, balance?.summary]
    }

    private var faultSummary: String {
        guard topology.nodes.count > 1 else { return "" }
        return ", partition \(partitionMs) ms, halt \(haltMs) ms, clog \(clogMs) ms, "
            + "skew \(skewMs) ms, min.insync.replicas \(configs["min.insync.replicas"] ?? "1")"
    }
}
