/// A case of a `--links` world, with its name in reports.
enum LinkCase: String, CaseIterable, Sendable {
    // Settings and circumstances
    case longPath = "round trips of 80 ms"
    case legacyFormats = "logs in formats 0 and 1"
    case insideBatch = "logs that start inside a batch"
    case lateStart = "starts at the end or at a time"
    case ownRetention = "copies with their own retention"
    case sharedProducerIDs = "shared producer IDs"
    case schemas = "existing schema topics"
    case tieredSource = "tiered sources"
    case tieredCopy = "tiered copies"
    case compaction = "compacted topics"
    case wrongClocks = "wrong clocks"
    case overtaken = "deletions during a first copy"
    // Incidents while the link copies
    case diverged = "unclean elections at the source"
    case damage = "repaired copies"
    case restored = "restored copies"
    case reassigned = "reassignments"
    case expired = "expiries at the source"
    case missedTombstone = "missed tombstones"
    case raisedStart = "raised log starts"
    case recreated = "deleted or recreated topics"
    case clash = "clashing topics"
    case otherCluster = "other clusters at the address"
    case grown = "new partitions and configs"
    case rejectedWrites = "rejected writes and local markers"
    case activeGroup = "groups with local members"
    case shareGroup = "share groups"
    case oldOffsets = "offsets kept beyond their retention"
    case acls = "ACL changes"
    case bothLeaders = "leader crashes on both sides"
    case cancelled = "cancelled promotions"
    // Endings
    case promotion = "promotions"
    case moving = "moving applications"
    case frozenSource = "read-only sources"
    case failover = "failovers"
    case reverse = "reversals"
    case failback = "failbacks"
    case chain = "chains"
    // Observations
    case cut = "cut paths"
    case farEpoch = "source epochs far ahead"
    case followerAhead = "followers ahead of a new leader"
    case movedProducer = "retries of moved producers"
    case abortedTransaction = "aborted transactions"
    case clampedOffset = "clamped offsets"
    case sourceWritten = "writes to an old source"
    case setAside = "set-aside ranges"
    case rejectedCut = "rejected cuts of remote records"
    case skippedRange = "skipped ranges"
    case earlyConsumer = "consumers that moved first"
    case deletedGroup = "deleted groups"
    case cleanVerdict = "clean verdicts"
    case acceptedItems = "promotions with accepted items"
    case lateRecords = "promotions with late records"

    /// The incidents, in the order in which they happen.
    static let incidents = allCases.drop { $0 != .diverged }.prefix { $0 != .promotion }
}

/// Counts the cases that happened in `--links` worlds, to measure their coverage.
public struct LinkCounts: Sendable {
    private(set) var cases: [LinkCase: Int] = [:]
    /// The crashes right after a topic entered a phase, by the phase's name.
    var crashes: [String: Int] = [:]

    public init() {}

    mutating func count(_ kind: LinkCase) { cases[kind, default: 0] += 1 }

    /// Adds the counts of another world.
    public mutating func add(_ other: LinkCounts) {
        cases.merge(other.cases, uniquingKeysWith: +)
        crashes.merge(other.crashes, uniquingKeysWith: +)
    }

    /// All counts; `nil` if nothing was counted.
    public var summary: String? {
        guard !cases.isEmpty else { return nil }
        let all = LinkCase.allCases.map { "\(cases[$0] ?? 0) \($0.rawValue)" }
        let steps = crashes.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
        return "links: \(all.joined(separator: ", "))\n"
            + "crashes after steps: \(steps.joined(separator: ", "))"
    }
}

/// The clusters and the cases of a `--links` world. Uses its own random stream.
struct LinkPlan: Sendable {
    /// The source A, the destination B, and a third cluster C.
    private(set) var topologies: [Topology]
    private(set) var cases: Set<LinkCase> = []
    /// The index of the cluster to which the options belong.
    var site = 0

    /// The topics that the producers write.
    static let events = PartitionKey(topic: "events", partition: 0)
    static let keyed = PartitionKey(topic: "keyed", partition: 0)
    /// The links' `promotion.quiet.ms`.
    static let quietMs: Int64 = 300

    /// Derives a random plan from the seed.
    init(seed: UInt64) {
        let draws = Draws(seed: seed ^ 0x11A4_ED05)
        func drawn<T>(_ values: [T]) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        // With the controller on node 2, the supervisor can fail alone.
        let pair = Topology(controllers: [drawn([1, 2, 2])], brokers: [1, 2])
        let three = drawn([Topology.combined(3), Topology(controllers: [3], brokers: [1, 2, 3])])
        topologies = [
            drawn([.single, .single, .single, .single, pair, pair, three]),
            drawn([.single, .single, pair, pair, pair, three, three]), .single,
        ]
        let odds: KeyValuePairs<LinkCase, Int64> = [
            .longPath: 35, .legacyFormats: 5, .insideBatch: 10, .lateStart: 8, .ownRetention: 10,
            .sharedProducerIDs: 25, .schemas: 6, .tieredSource: 5, .tieredCopy: 6, .compaction: 45,
            .failover: 55, .frozenSource: 25, .reverse: 50, .failback: 25, .chain: 10,
            .wrongClocks: 15, .moving: 70, .overtaken: 8, .clash: 6,
        ]
        for (kind, percent) in odds where draws.chance(percent) { cases.insert(kind) }
        cases.formUnion(draws.pick(drawn([0, 1, 1, 2]), of: Array(LinkCase.incidents)))
        if has(.diverged) { topologies[0] = pair }
        // The audit does not search the stray directory of a removed replica for set-aside records.
        if has(.diverged) { cases.subtract([.restored, .reassigned]) }
        if has(.reassigned), topologies[1].nodes.count == 1 { topologies[1] = pair }
        if has(.damage) { topologies[1] = .combined(3, voters: 1) }
        // As in Kafka, a source's follower could miss the tombstone too.
        if has(.missedTombstone), !has(.diverged) {
            topologies[0] = .single
            cases.insert(.compaction)
        }
        if topologies[0].nodes.count > 1 { cases.subtract([.legacyFormats, .missedTombstone]) }
        if has(.compaction) { cases.remove(.lateStart) }
        if has(.legacyFormats) { cases.remove(.tieredSource) }
        if has(.damage) { cases.subtract([.tieredCopy, .restored]) }
        if has(.restored) {
            cases = cases.subtracting([.chain, .otherCluster]).union([.tieredCopy])
        }
        // The check for tombstones needs clocks whose error is below `delete.retention.ms`.
        if has(.missedTombstone) { cases.remove(.wrongClocks) }
        if !cases.isDisjoint(with: [.lateStart, .ownRetention, .tieredSource, .tieredCopy]) {
            cases.remove(.overtaken)
        }
        if has(.failover) { cases.remove(.frozenSource) }
        if !has(.reverse) { cases.remove(.failback) }
    }

    func has(_ kind: LinkCase) -> Bool { cases.contains(kind) }

    /// A one-line description of the plan.
    var summary: String {
        "; source \(topologies[0]); destination \(topologies[1]); "
            + LinkCase.allCases.filter(has).map(\.rawValue).joined(separator: ", ")
    }
}

extension SimulationOptions {
    /// Configures the faults for `LinkSimulation`, which has its own workloads.
    mutating func addLinkWorkloads() {
        links = LinkPlan(seed: seed)
        producers = 0
        groupMembers = 0
        offsetGroups = 0
        transactionalProducers = 0
        churns = false
        compacts = false
        deletesRecords = false
        partitions = min(partitions, 2)
        skewMs = 0
        brokerSessionMs = TierPlan.sessionMs
        partitionMs *= 2
        haltMs *= 2
        if resetMs > 0 { resetMs = max(resetMs, 1000) }
        cleaning = CleaningPlan(seed: seed, hasFollowers: true)
        cleaning?.roundMs = 900
        cleaning?.pauseUs = 2000
        cleaning?.segmentBytes = 600
    }

    /// Returns the options of one cluster of a `--links` world.
    func site(_ index: Int, of plan: LinkPlan) -> SimulationOptions {
        var options = self
        options.seed = seed &+ UInt64(index) << 40
        options.links?.site = index
        options.topology = plan.topologies[index]
        let factor = options.topology.replicationFactor
        let minInSync = factor < 3 ? "1" : configs["min.insync.replicas"] ?? "2"
        options.configs = [
            "min.insync.replicas": minInSync, "transaction.state.log.min.isr": minInSync,
            "offsets.topic.replication.factor": "\(factor)",
            "transaction.state.log.replication.factor": "\(factor)",
            "offsets.topic.num.partitions": factor > 1 ? "2" : "1",
            "transaction.state.log.num.partitions": "1",
            "share.coordinator.state.topic.num.partitions": "1",
            "share.coordinator.state.topic.replication.factor": "\(factor)",
            "share.coordinator.state.topic.min.isr": minInSync,
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
            "broker.session.timeout.ms": "\(TierPlan.sessionMs)",
            "broker.heartbeat.interval.ms": "400", "replica.lag.time.max.ms": "1500",
            "leader.imbalance.check.interval.seconds": "3",
        ]
        if index == 1, plan.has(.damage) { options.configs["martlet.scrub.interval.ms"] = "1500" }
        if index == 1, plan.has(.oldOffsets) {
            options.configs["offsets.retention.minutes"] = "1"
            options.configs["offsets.retention.check.interval.ms"] = "1000"
        }
        guard plan.has([.tieredSource, .tieredCopy, .restored][index]) else { return options }
        var store = TierPlan(seed: options.seed)
        store.topics = []
        store.mirrored = nil
        store.copyLagMs = 0
        store.latencyMs = 5
        options.tiers = store
        options.configs.merge(store.nodeConfigs) { own, _ in own }
        return options
    }
}
