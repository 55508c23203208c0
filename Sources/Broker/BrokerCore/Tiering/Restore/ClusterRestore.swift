import ClusterController
import KafkaConfig
import KafkaWire
import RemoteLog

/// One node's part in the restore of a lost cluster (ADR 46): creating the plan, if it is the
/// first, and building its replicas. The command line and the simulator both run it.
package struct ClusterRestore<Store: SynchronousStore> {
    /// The operator's choices for a new plan.
    package struct Options {
        /// The brokers of the restored cluster, ascending; `nil` for those of the lost one.
        package var brokers: [Int32]?
        /// Whether this node takes the place of the lost cluster's broker, if it had only one.
        package var replacesSoleBroker = false
        /// `nil` for a random ID.
        package var clusterID: String?
        package var excludedTopics: [String] = []
        package var expiredRecords: ExpiredRecords?
    }

    package var options = Options()
    /// Throws if this node cannot use a plan. It runs before the store is changed.
    package var validate: (StoredPlan) throws -> Void = { _ in }
    private let store: Store
    private let nodeID: Int32
    private let staticConfigs: ConfigSet
    private let nowMs: Int64

    /// - Parameter nowMs: Milliseconds since 1970.
    package init(store: Store, nodeID: Int32, staticConfigs: ConfigSet, nowMs: Int64) {
        (self.store, self.nodeID) = (store, nodeID)
        (self.staticConfigs, self.nowMs) = (staticConfigs, nowMs)
    }

    /// Builds the node's replicas in `logDirectories`, and writes their checkpoints.
    @discardableResult
    package func restoreReplicas(
        of stored: StoredPlan, in logDirectories: [String], _ directories: RestoredDirectories
    ) throws -> NodeRestore.Report {
        let controller = try controller(of: stored)
        let report = try store.run { client, done in
            NodeRestore(
                stored.plan, stored.entry, controller, directories: logDirectories, client: client,
                fileSystem: directories.fileSystem
            ).run(then: done)
        }
        for (path, logs) in report.logs.sorted(by: { $0.key < $1.key }) {
            try directories.writeCheckpoints(logs, in: path)
        }
        return report
    }

    private func controller(of stored: StoredPlan) throws -> Controller {
        let settings = ControllerSettings(
            nodeID: nodeID, clusterID: stored.plan.clusterID, staticConfigs: staticConfigs)
        let metadata = try RestoredMetadata(stored.plan, owner: stored.owner)
        return Controller(image: metadata.image, settings: settings)
    }

    // MARK: The plan

    /// Returns the plan that `createPlan` would store, and changes nothing.
    package func previewPlan(using random: inout some RandomNumberGenerator) throws -> StoredPlan {
        try draft(after: nil, &random).stored
    }

    /// Takes the store from the lost cluster, and stores a plan.
    ///
    /// The first draft finds errors before the store is changed; the second reads the catalogs
    /// after they were fenced.
    package func createPlan(using random: inout some RandomNumberGenerator) throws -> StoredPlan {
        let first = try draft(after: nil, &random)
        try first.stored.fence(first.survey, store)
        let second = try draft(after: first.stored, &random)
        let stored = second.stored
        // A skipped replica relies on the claim of each partition (`NodeRestore`).
        if stored.plan.sourceCount != first.stored.plan.sourceCount {
            try stored.fence(second.survey, store)
        }
        try stored.writeAdopted(second.survey, second.adopted, store)
        try stored.publish(deleted: second.deleted, store)
        return stored
    }

    /// A plan that is not stored yet.
    private struct Draft {
        let stored: StoredPlan
        let survey: StoreSurvey
        /// The version of the catalogs in `survey` that were built from Apache Kafka's segments.
        let adopted: CatalogVersion
        /// The deleted topics that still have objects.
        let deleted: [KafkaUUID]
    }

    private func draft(after earlier: StoredPlan?, _ random: inout some RandomNumberGenerator)
        throws -> Draft
    {
        let listed = try store.survey()
        guard let previous = listed.objects.owners.last, previous.generation < .max else {
            throw RestoreError(
                "No Martlet cluster owns the remote store \(store.location).",
                remedy: "Check its location, and that it has the objects below "
                    + "\(ClusterObjects.prefix).")
        }
        _ = try store.run { $0.loadOwner(previous, then: $1) }
        let token = OwnerToken(generation: previous.generation + 1, id: .random(using: &random))
        let entry =
            earlier?.entry ?? ClusterObjects.Backup(owner: token, offset: 0, writtenMs: nowMs)
        // Concurrent restores share a writer, and must not write to the same key.
        let adopted = CatalogVersion(
            writer: .restore(generation: entry.owner.generation),
            sequence: .random(in: 1..<1_000_000_000_000, using: &random))
        let untiered = Set(listed.backup?.topics.filter { !$0.isUploaded }.map(\.id) ?? [])
        let survey = try store.run {
            listed.adopting(as: adopted, ignoring: untiered, from: $0, then: $1)
        }
        let isSingle = options.replacesSoleBroker && survey.backup?.brokers.count ?? 1 == 1
        let planner = RestorePlanner(
            survey: survey, brokers: options.brokers ?? (isSingle ? [nodeID] : nil),
            excludedTopics: options.excludedTopics,
            staticConfigs: staticConfigs)
        let clusterID = options.clusterID ?? "\(KafkaUUID.random(using: &random))"
        let planned = try planner.plan(clusterID: clusterID, using: &random)
        var plan = planned.plan
        try validate(StoredPlan(plan: plan, entry: entry))
        let controller = try controller(of: StoredPlan(plan: plan, entry: entry))
        try ExpiredRecords.apply(
            options.expiredRecords, to: &plan, survey, controller,
            nowMs: entry.writtenMs)
        return Draft(
            stored: StoredPlan(plan: plan, entry: entry), survey: survey, adopted: adopted,
            deleted: planned.deleted)
    }
}

extension ClusterBackup {
    /// The number of partitions that are restored from a catalog.
    fileprivate var sourceCount: Int {
        topics.reduce(0) { $0 + $1.partitions.count { $0.source != nil } }
    }
}
