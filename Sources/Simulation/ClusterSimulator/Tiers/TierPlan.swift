/// The topics, the store and the faults of a `--tiers` world. Uses its own random stream.
struct TierPlan: Sendable {
    /// A tiered topic, named after its workload.
    enum Topic: String, CaseIterable, Sendable {
        /// Idempotent producers, and DeleteRecords.
        case log
        /// Transactions.
        case txn
        /// A compacted topic.
        case keyed
        /// Total retention by size or time.
        case expiring
        /// Unclean leader elections.
        case unclean
        /// Tiering, or only uploading, is turned off and on.
        case switched
        /// The topic is repeatedly deleted and created.
        case brief
        /// A read-only topic whose source is another of these topics.
        case mirror
    }

    var topics: [Topic]
    /// The source of the read-only topic; `nil` if there is none.
    var mirrored: Topic?
    /// Whether the unclean topic has total retention, which may delete any of its records.
    let uncleanExpires: Bool
    /// Whether only brokers crash or pause on their own, so that more failovers complete.
    let sparesControllers: Bool
    let segmentBytes: Int
    /// `local.retention.bytes`; `nil` if local retention is by time.
    let localBytes: Int?
    /// `retention.bytes` of the expiring topic; `nil` if it expires by time.
    let retentionBytes: Int?
    /// `remote.copy.lag.ms`.
    var copyLagMs: Int
    let uploadIntervalMs: Int
    let deleteDelayMs: Int
    /// The maximum numbers of uploads and of downloads that a node runs at a time.
    let parallelism: Int
    /// `follower.fetch.last.tiered.offset.enable`.
    let copiesOnlyTail: Bool
    /// The usual maximum duration of a store request, in ms.
    var latencyMs: Int64
    /// The percentage of store requests that fail outside of outages.
    var errorPercent: Int64
    /// Mean virtual time between two outages of the store, in ms; 0 for none.
    var outageMs: Int64
    /// Mean virtual time between two faults that hit a leader in mid-request, in ms; 0 for none.
    var depositionMs: Int64
    /// Mean virtual time between two requests to upload a log again, in ms; 0 for none.
    var repairMs: Int64
    /// `martlet.remote.deleted.topic.retention.ms`.
    let graceMs: Int

    static let localRetentionMs = 700
    static let retentionMs: Int64 = 6000
    /// `broker.session.timeout.ms`.
    static let sessionMs: Int64 = 1500
    static let maxSkewMs: Int64 = 1500
    /// The mean interval of a node's retention task, in ms.
    static let retentionCheckMs: Int64 = 500

    /// Derives a random plan from the seed.
    init(seed: UInt64) {
        let draws = Draws(seed: seed ^ 0x71E2_ED05)
        func drawn<T>(_ values: T...) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        var chosen = draws.pick(2, of: Topic.allCases.filter { $0 != .mirror })
        mirrored = draws.chance(30) ? chosen.first { $0 == .log || $0 == .expiring } : nil
        if mirrored != nil { chosen.append(.mirror) }
        topics = Topic.allCases.filter(chosen.contains)
        uncleanExpires = draws.chance(30)
        sparesControllers = draws.chance(80)
        segmentBytes = drawn(500, 900, 900, 1600, 1600, 6000)
        localBytes = drawn(nil, 1, 1200)
        retentionBytes = drawn(nil, 2000, 4000)
        copyLagMs = drawn(0, 0, 0, 400)
        uploadIntervalMs = drawn(1000, 3000)
        deleteDelayMs = drawn(0, 300, 2000)
        parallelism = drawn(1, 3, 10)
        copiesOnlyTail = drawn(true, true, false)
        latencyMs = drawn(2, 20, 80)
        errorPercent = drawn(0, 2, 10)
        outageMs = drawn(0, 3000, 6000)
        depositionMs = drawn(0, 3000, 6000)
        repairMs = drawn(0, 0, 0, 4000)
        graceMs = drawn(0, 0, 1500)
    }

    func has(_ topic: Topic) -> Bool { topics.contains(topic) }

    /// The configs that make a topic tiered.
    var topicConfigs: [(String, String)] {
        [("remote.storage.enable", "true"), ("remote.copy.lag.ms", "\(copyLagMs)"), localRetention]
    }

    /// The config that limits a topic's local segments.
    var localRetention: (String, String) {
        localBytes.map { ("local.retention.bytes", "\($0)") }
            ?? ("local.retention.ms", "\(Self.localRetentionMs)")
    }

    /// The node configs. Their times are short, so that a short run includes many of each task.
    var nodeConfigs: [String: String] {
        [
            "remote.log.storage.system.enable": "true",
            "follower.fetch.last.tiered.offset.enable": "\(copiesOnlyTail)",
            "remote.log.manager.task.interval.ms": "200",
            "remote.log.manager.task.retry.backoff.ms": "50",
            "remote.log.manager.task.retry.backoff.max.ms": "1000",
            "remote.log.manager.copier.thread.pool.size": "\(parallelism)",
            "remote.log.reader.threads": "\(parallelism)",
            "remote.list.offsets.request.timeout.ms": "1500",
            "martlet.remote.upload.interval.ms": "\(uploadIntervalMs)",
            "martlet.remote.delete.delay.ms": "\(deleteDelayMs)",
            "martlet.remote.deleted.topic.retention.ms": "\(graceMs)",
            "martlet.remote.cache.bytes": "1048576",
            "martlet.remote.backup.interval.ms": "1000",
            "martlet.remote.recovery.point.interval.ms": "0",
            "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
            "martlet.remote.source.poll.ms": "500", "broker.heartbeat.interval.ms": "400",
            "replica.lag.time.max.ms": "1500", "metadata.max.idle.interval.ms": "5000",
            "leader.imbalance.check.interval.seconds": "3",
            "unclean.leader.election.interval.ms": "1000",
        ]
    }

    /// A one-line description of the plan.
    var summary: String {
        let names = topics.map(\.rawValue).joined(separator: "+")
        return "; tiered \(names), \(localRetention.0) \(localRetention.1), copy lag "
            + "\(copyLagMs) ms, upload interval \(uploadIntervalMs) ms, delete delay "
            + "\(deleteDelayMs) ms, \(parallelism) in parallel, new replicas copy "
            + "\(copiesOnlyTail ? "the tail" : "the local log"), store latency \(latencyMs) ms, "
            + "errors \(errorPercent) %, outage \(outageMs) ms, deposition \(depositionMs) ms, "
            + "repair \(repairMs) ms, grace \(graceMs) ms"
    }
}

extension SimulationOptions {
    /// Reduces the load to two tiered topics, and concentrates the faults.
    mutating func addTierWorkloads(_ plan: TierPlan) {
        seconds = 12
        isPaced = true
        churns = false
        groupMembers = 0
        offsetGroups = 0
        segmentBytes = plan.segmentBytes
        maxSkewMs = TierPlan.maxSkewMs
        compacts = false
        // Two unclean elections in a row take about this long.
        if plan.has(.unclean), topology.nodes.count > 1 { seconds = 18 }
        groupSessionMs = 0
        partitions = partitions == 4 && !plan.has(.txn) ? 2 : 1
        producers = plan.has(.log) ? min(producers, 2) : 0
        recordsPerBatch = min(recordsPerBatch, 3)
        batches = 15...70
        deletesRecords = deletesRecords && plan.has(.log)
        transactionalProducers = plan.has(.txn) ? max(1, min(transactionalProducers, 2)) : 0
        transactions = 8...16
        // The store's faults add to these, and a cluster that is always down uploads nothing.
        partitionMs *= 2
        haltMs *= 2
        if resetMs > 0 { resetMs = max(resetMs, 1500) }
        configs.merge(plan.nodeConfigs) { $1 }
        if plan.has(.keyed) {
            cleaning = CleaningPlan(seed: seed, hasFollowers: topology.nodes.count > 1)
            cleaning?.roundMs = 2000
            cleaning?.keyedRecords = 40...90
        }
        let minInSync = configs["min.insync.replicas"].flatMap { Int($0) } ?? 1
        changes = ChangePlan(tiersSeed: seed, topology: topology, minInSync: minInSync)
    }
}

extension ChangePlan {
    /// Derives the changes of a `--tiers` world: those that create or move replicas.
    init(tiersSeed seed: UInt64, topology: Topology, minInSync: Int) {
        self.init()
        let draws = Draws(seed: seed ^ 0x71E2_C4A6)
        cutsWhileSyncing = draws.chance(50)
        if draws.chance(20) {
            directories = 2
            moveMs = 1500
        }
        guard topology.nodes.count > 1 else { return }
        if draws.chance(60) { reassignMs = 1500 }
        if draws.chance(50), minInSync > 1 { wipeMs = 8000 }
    }
}
