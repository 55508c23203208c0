/// The applications and the disasters of a `--backups` world. Uses its own random stream.
struct BackupPlan: Sendable {
    /// The topic that all applications read.
    static let inputs = PartitionKey(topic: "inputs", partition: 0)
    /// The output of the transactional pipeline.
    static let copies = PartitionKey(topic: "copies", partition: 0)
    /// The compacted topic in which the transactional pipeline counts its inputs.
    static let changelog = PartitionKey(topic: "count-changelog", partition: 0)
    /// The output of the applications without transactions. A record's key is their group.
    static let results = PartitionKey(topic: "results", partition: 0)

    /// How often the cluster loses all its disks.
    let losses: Int
    /// `martlet.remote.recovery.point.interval.ms`.
    let pointIntervalMs: Int
    /// The pipelines, of which exactly one is transactional.
    let pipelines: [BackupPipeline.Kind]
    var queue = SharePlan()
    /// Whether the recovery points are deleted before a restore, which the checks must detect.
    var deletesPoints = false

    /// Derives a random plan from the seed.
    init(seed: UInt64) {
        let draws = Draws(seed: seed ^ 0xBAC4_0905)
        losses = draws.chance(20) ? 2 : 1
        pointIntervalMs = draws.chance(60) ? 500 : 1500
        pipelines = [draws.chance(60) ? .version2 : .version1] + (draws.chance(30) ? [.plain] : [])
        if draws.chance(50) {
            queue.updatesPerSnapshot = 2
            queue.pruneMs = 1000
        }
    }

    /// A one-line description of the plan.
    var summary: String {
        "; losses \(losses), recovery point every \(pointIntervalMs) ms, pipelines "
            + pipelines.map(\.rawValue).joined(separator: "+")
    }
}

extension SimulationOptions {
    /// Configures the store and the faults for `BackupSimulation`, which has its own workloads.
    mutating func addBackupWorkloads() {
        let plan = BackupPlan(seed: seed)
        var store = TierPlan(seed: seed)
        store.topics = []
        store.mirrored = nil
        store.copyLagMs = 0
        store.latencyMs = min(store.latencyMs, 20)
        backups = plan
        tiers = store
        brokerSessionMs = TierPlan.sessionMs
        producers = 0
        groupMembers = 0
        offsetGroups = 0
        transactionalProducers = 0
        churns = false
        compacts = false
        deletesRecords = false
        partitions = 1
        segmentBytes = store.segmentBytes
        skewMs = 1500
        latencyUs = min(latencyUs, 5000)
        syncUs = min(syncUs, 5000)
        // A cluster lives for only a few seconds.
        crashMs /= 2
        diskFaultMs /= 2
        if resetMs > 0 { resetMs = max(resetMs, 400) }
        cleaning = CleaningPlan(seed: seed, hasFollowers: topology.nodes.count > 1)
        cleaning?.roundMs = 700
        cleaning?.pauseUs = 2000
        configs.merge(plan.queue.nodeConfigs) { $1 }
        configs.merge(store.nodeConfigs) { $1 }
        configs.merge([
            "martlet.remote.recovery.point.interval.ms": "\(plan.pointIntervalMs)",
            "share.coordinator.state.topic.replication.factor": "\(topology.replicationFactor)",
        ]) { $1 }
    }
}
