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
        package var limit = RestoreLimit.consistent
        /// `nil` to fail if the restore needs an unusable object.
        package var incomplete: IncompleteSegments?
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
        self.store = store
        self.nodeID = nodeID
        self.staticConfigs = staticConfigs
        self.nowMs = nowMs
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
    package func previewPlan(using random: inout some RandomNumberGenerator) throws -> RestoreDraft
    {
        try draft(of: store.survey(ignoresPlans: true), after: nil, &random)
    }

    /// Takes the store from the lost cluster, and stores a plan.
    ///
    /// The first draft finds errors before the store is changed. A second one is needed if a
    /// surviving node has written to the store before it was fenced.
    package func createPlan(using random: inout some RandomNumberGenerator) throws -> StoredPlan {
        var draft = try previewPlan(using: &random)
        try draft.checkObjects()
        try draft.stored.fence(draft.survey, store)
        let fenced = try store.survey(ignoresPlans: true)
        if !fenced.hasSameContent(as: draft.survey) {
            draft = try self.draft(of: fenced, after: draft.stored, &random)
            try draft.checkObjects()
            // A skipped replica relies on the claim of each partition (`NodeRestore`).
            try draft.stored.fence(draft.survey, store)
        }
        try draft.stored.writeCatalogs(draft.survey, draft.version, store)
        try draft.stored.publish(deleted: draft.deleted, store)
        return draft.stored
    }

    /// Returns a version above those that an interrupted restore has left. Concurrent restores
    /// share a writer, and must not write to the same key.
    private static func catalogVersion(
        generation: Int32, _ survey: StoreSurvey, _ random: inout some RandomNumberGenerator
    ) -> CatalogVersion {
        let writer = WriterID.restore(generation: generation)
        let versions = survey.topics.values.flatMap(\.partitions.values).compactMap(\.newestVersion)
        let last = versions.filter { $0.writer == writer }.max()?.sequence ?? 0
        let step = Int64.random(in: 1..<1_000_000_000, using: &random)
        return CatalogVersion(writer: writer, sequence: last.saturatingSum(step))
    }

    private func draft(
        of listed: StoreSurvey, after earlier: StoredPlan?,
        _ random: inout some RandomNumberGenerator
    ) throws -> RestoreDraft {
        guard options.limit != .point || !listed.points.isEmpty else {
            throw RestoreError(
                "The remote store \(store.location) has no readable recovery point.",
                remedy: "Omit \(RestoreLimit.option) to restore the uploaded records.")
        }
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
        let version = Self.catalogVersion(generation: entry.owner.generation, listed, &random)
        let untiered = Set(listed.backup?.topics.filter { !$0.isUploaded }.map(\.id) ?? [])
        let survey = try store.run {
            listed.adopting(as: version, ignoring: untiered, from: $0, then: $1)
        }
        let isSingle = options.replacesSoleBroker && survey.backup?.brokers.count ?? 1 == 1
        var planner = RestorePlanner(
            survey: survey, brokers: options.brokers ?? (isSingle ? [nodeID] : nil),
            excludedTopics: options.excludedTopics,
            staticConfigs: staticConfigs)
        let clusterID = options.clusterID ?? "\(KafkaUUID.random(using: &random))"
        let first = try draft(by: planner, clusterID: clusterID, entry, version, &random)
        guard first.lacksShareState else { return first }
        // The state topic was excluded, or the first share group preceded it.
        planner.newShareState = .random(using: &random)
        return try draft(by: planner, clusterID: clusterID, entry, version, &random)
    }

    private func draft(
        by planner: RestorePlanner, clusterID: String, _ entry: ClusterObjects.Backup,
        _ version: CatalogVersion, _ random: inout some RandomNumberGenerator
    ) throws -> RestoreDraft {
        let planned = try planner.plan(clusterID: clusterID, using: &random)
        var draft = RestoreDraft(
            plan: planned.plan, entry: entry, survey: planner.survey, version: version,
            deleted: planned.deleted)
        try validate(draft.stored)
        let controller = try controller(of: draft.stored)
        try draft.selectRecords(until: options.limit, incomplete: options.incomplete, store)
        draft.plan.choices += options.excludedTopics.map { "--exclude-topic \($0)" }
        try ExpiredRecords.apply(
            options.expiredRecords, to: &draft.plan, draft.survey, controller,
            nowMs: entry.writtenMs)
        return draft
    }
}
