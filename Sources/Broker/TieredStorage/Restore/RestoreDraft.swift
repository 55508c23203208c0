import KafkaText
import KafkaWire
import RemoteLog

/// A plan that is not stored yet, with the catalogs that must be stored before it.
package struct RestoreDraft {
    var plan: ClusterBackup
    let entry: ClusterObjects.Backup
    /// The store, in which `selectRecords` replaces each catalog with the restored one.
    var survey: StoreSurvey
    /// The version of the catalogs in `survey` that this restore has built.
    let version: CatalogVersion
    /// The deleted topics that still have objects.
    let deleted: [KafkaUUID]
    /// The unusable objects that the operator has not accepted.
    var findings: [StoreVerification.Finding] = []
    /// Whether the plan has share groups, but no topic for their state.
    var lacksShareState = false

    package var stored: StoredPlan { StoredPlan(plan: plan, entry: entry) }

    /// Throws if the restore needs objects that are missing, damaged or archived.
    package func checkObjects() throws(RestoreError) { try Self.check(findings) }

    /// Throws an error that lists the findings and the options, unless there are none.
    package static func check(_ findings: [StoreVerification.Finding]) throws(RestoreError) {
        guard !findings.isEmpty else { return }
        let option = IncompleteSegments.option
        throw RestoreError(
            findings.map { "\($0)\n" }.joined() + "The restore needs \(findings.count) missing or "
                + "damaged object\(findings.count == 1 ? "" : "s").",
            remedy: "Repair the store, or restore what exists: \(option) truncate ends each "
                + "partition before these offsets, and \(option) keep also restores the complete "
                + "segments after them. --exclude-topic omits a whole topic.")
    }

    /// Checks the objects, chooses a recovery point, and sets the source of each partition.
    mutating func selectRecords(
        until limit: RestoreLimit, incomplete: IncompleteSegments?, _ store: some SynchronousStore
    ) throws {
        let found = try store.run {
            StoreVerification($0, topics: Set(plan.topics.map(\.id))).damage(in: survey, then: $1)
        }
        let registries = try RestoredSchemas.topics(
            among: plan.topics, in: survey, unusable: Set(found.map(\.key)), store)
        let selection = select(until: limit, incomplete: incomplete, damage: found, registries)
        let contents = try RestoredContents(selection.logs, of: plan.topics, store)
        try contents.reserveSchemaIDs(in: registries, generation: entry.owner.generation)
        try contents.limitLaterRecords()
        lacksShareState = try !contents.reconcileShareGroups(nowMs: entry.writtenMs)
        plan.choices = ["\(RestoreLimit.option) \(limit.rawValue)"]
        if let incomplete {
            plan.choices.append("\(IncompleteSegments.option) \(incomplete.rawValue)")
        }
        plan.recoveryPointMs = selection.point?.takenMs
        var seen: Set<UTF8Key> = []
        let warnings =
            try selection.warnings.isEmpty ? [] : selection.warnings + contents.doubts(registries)
        plan.warnings = warnings.filter { seen.insert(UTF8Key($0)).inserted }
        plan.omitted += selection.holes + [contents.connectorNote].compactMap { $0 }
        if selection.point == nil || contents.logs.contains(where: { $0.pointEnd != nil }) {
            plan.omitted.append(
                "the positions of groups that first read a partition after the positions were "
                    + "saved: set their offsets before they start, unless auto.offset.reset or "
                    + "share.auto.offset.reset is earliest")
        }
        let missing = Set(found.filter { $0.kind == .missing }.map(\.key))
        let indexes = Dictionary(plan.topics.enumerated().map { ($1.id, $0) }) { $1 }
        for log in contents.logs {
            guard let index = indexes[log.catalog.topicID] else { continue }
            let source = source(of: log, missing: missing)
            plan.topics[index].partitions[Int(log.catalog.partition)].source = source
        }
    }

    /// An older point that is complete is better than the newest one with parts missing.
    private mutating func select(
        until limit: RestoreLimit, incomplete: IncompleteSegments?,
        damage found: [StoreVerification.Finding], _ registries: Set<String>
    ) -> PointSelection {
        let damage = Dictionary(found.map { ($0.key, $0) }) { $1 }
        let points: [StoreSurvey.Point?] =
            limit == .uploaded || survey.points.isEmpty ? [nil] : survey.points
        let selections = points.map {
            PointSelection(
                $0, of: plan.topics, in: survey, damage: damage, limit: limit,
                keepsHoles: incomplete == .keep, registries: registries)
        }
        if incomplete == nil {
            let newer = survey.damagedPoints.filter { $0.key > survey.points.first?.key ?? "" }
            findings = selections[0].findings + (limit == .uploaded ? [] : newer)
        }
        return selections.first(where: \.reachesPoint) ?? selections[0]
    }

    /// The restored leader continues from the newest catalog, so a log that differs from that
    /// catalog gets a new one.
    private mutating func source(of log: RestoredLog, missing: Set<String>) -> ClusterBackup.Source?
    {
        var catalog = log.catalog
        let stored = survey.topics[catalog.topicID]?.partitions[catalog.partition]
        let newest = stored?.catalog ?? catalog
        let end = log.offsets.upperBound
        if stored?.catalog == nil, stored?.newestVersion == nil, end == .zero, log.appended.isEmpty
        {
            return nil
        }
        let dropped = max(end, newest.logStartOffset)
        if newest.endOffset > dropped {
            plan.omitted.append(
                "the uploaded offsets \(dropped) to \(newest.endOffset - 1) of \(log.name): they "
                    + "follow the recovery point or an unusable segment, and are set aside")
        }
        if catalog.version != stored?.newestVersion || log.offsets != RestoredLog(catalog).offsets {
            catalog = catalog.restored(
                log.offsets, replacing: newest, missing: missing, as: version,
                nowMs: entry.writtenMs)
            survey.replace(catalog)
        }
        var source = RestorePlanner.source(catalog)
        source.positionLimit = log.pointEnd
        source.appended = log.appended
        return source
    }
}
