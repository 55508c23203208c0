import BrokerMetrics
import ClusterController
import KafkaWire
import LogStorage
import RemoteLog

/// Keeps a partition's objects in the store up to date during one leader epoch (ADR 44).
///
/// It runs one step at a time, chosen from the latest survey. It only reads the store until there
/// is something to change, and then claims the partition.
final class PartitionLeader {
    private enum Step { case inspect, look, claim, commit, sweep }

    /// How long the abandoned segments of a backup are kept, in ms: 7 days.
    private static let abandonedBackupMs: Int64 = 604_800_000

    let epoch: LeaderEpoch
    /// Whether the next survey should roll the active segment, whatever its age.
    private(set) var needsRoll = false
    private let cell: PartitionCell
    private let known: KnownCatalog
    private let services: UploadServices
    /// Requests a new survey.
    private let wake: () -> Void
    private var survey: LeaderSurvey
    private var uploads: PartitionUploads?
    private var writer: CatalogWriter?
    private var sweeps: SweepSchedule
    private var gauges: UploadGauges
    private var retry = RetryState()
    /// Whether `known` reflects a listing that began in this epoch.
    private var isInspected = false
    /// Whether the store has objects that a sweep will delete.
    private var hasOrphans = false
    /// The orphaned segments that the last sweep kept, because the log lacks their records.
    private var keptSegments: [String] = []
    /// Whether `writer` has found or confirmed a catalog. Uploads wait for that, so that segments
    /// without a catalog always mean that it was lost.
    private var hasCatalog = false
    private var isBusy = false
    private var isStopped = false

    init(
        _ cell: PartitionCell, _ survey: LeaderSurvey, _ known: KnownCatalog,
        _ deletionLag: DelayedDeletions.Lag, _ services: UploadServices, wake: @escaping () -> Void
    ) {
        (self.cell, self.survey, self.known) = (cell, survey, known)
        (self.services, self.wake, epoch) = (services, wake, survey.epoch)
        sweeps = SweepSchedule(
            firstDelayMs: max(services.intervalMs, services.deletions.delayMs), now: services.nowMs)
        gauges = UploadGauges(deletionLag)
        uploads = PartitionUploads(cell, survey, services) { [weak self] hasFailed in
            if hasFailed { self?.sweeps.restart(now: services.nowMs) }
            wake()
        }
    }

    /// The monotonic times at which a retry or a sweep becomes due.
    var deadlines: [Int64] { [retry.nextMs, uploads?.retry.nextMs ?? .min, sweeps.nextMs] }

    /// Starts the uploads and the step that a new survey calls for.
    func advance(_ survey: LeaderSurvey) {
        self.survey = survey
        let state = gauges.update(survey, base, nowMs: services.context.scheduler.wallMs)
        services.context.metrics.set(
            survey.config.tiering == nil ? nil : state, of: cell.topicPartition)
        let plan = plan()
        needsRoll = plan?.needsRoll == true && mayWrite
        if writer?.latest != nil, hasCatalog, let plan, mayWrite {
            if !plan.draft.isChanged { uploads?.accept(plan) }
            uploads?.start(plan, isBackup: survey.isBackup)
        }
        guard !isBusy, services.nowMs >= retry.nextMs, step(for: plan) != nil else { return }
        isBusy = true
        services.catalogTasks.run { [self] release in
            perform { [self] result in
                isBusy = false
                if !isStopped { finish(result) }
                release()
            }
        }
    }

    /// Ends the leader's work. Requests in flight are harmless.
    func stop() {
        isStopped = true
        uploads?.cancelAll()
        services.context.metrics.set(nil, of: cell.topicPartition)
    }

    // MARK: Deciding

    /// The catalog from which the next one is derived; `nil` while it is unknown.
    private var base: Catalog? {
        writer?.latest ?? (isInspected ? known.adopted ?? known.found?.catalog : nil)
    }

    private var mayWrite: Bool {
        guard let generation = services.ownership.generation else { return false }
        return (writer?.id.generation ?? generation) == generation
            && services.context.view.image.topics[cell.topicID] != nil
    }

    private func plan() -> PartitionUploads.Plan? {
        guard let base else { return nil }
        var draft = CatalogDraft(
            base, for: survey.lineage, nowMs: services.context.scheduler.wallMs)
        if survey.config.tiering == nil { draft.removeAll() }
        draft.dropAbandoned(while: isExpired)
        return uploads?.plan(draft, survey)
    }

    /// Returns whether a segment that left the log at `sinceMs` is no longer kept.
    private func isExpired(_ segment: RemoteSegment, sinceMs: Int64) -> Bool {
        let (config, now) = (survey.config, services.context.scheduler.wallMs)
        let retentionMs = config.delete && config.retentionMs >= 0 ? config.retentionMs : .max
        return now.saturatingDifference(segment.maxTimestamp) > retentionMs
            || survey.isBackup && now.saturatingDifference(sinceMs) > Self.abandonedBackupMs
    }

    private func step(for plan: PartitionUploads.Plan?) -> Step? {
        let isSweepDue = services.nowMs >= sweeps.nextMs && mayWrite
        guard let plan else {
            let hasSegments = survey.hasRemoteHead || !survey.closed.isEmpty
            let isNeeded = hasSegments && survey.config.tiering != nil || known.isUnconfirmed
            return isNeeded || isSweepDue ? .inspect : nil
        }
        // Turning tiering off and on again resets the replica's knowledge.
        let isReset = cell.locked { $0.log.config.tiering != nil && cell.remote == nil }
        if isReset { return .inspect }
        guard mayWrite else { return nil }
        if plan.draft.gap != nil || plan.draft.discarded != nil && writer?.latest != nil {
            return .commit
        }
        // A catalog drops the segments below the log start offset, so no in-sync replica may
        // become leader with a lower one.
        let isSettled =
            survey.isStartSettled
            || plan.draft.logStartOffset <= base?.logStartOffset ?? .zero
                && known.found?.catalog != nil
        if let writer, writer.latest != nil {
            if !writer.isConfirmed || changesCatalog(plan) { return isSettled ? .commit : nil }
            return isSweepDue ? .sweep : nil
        }
        if writer != nil || needsClaim(plan) { return isSettled ? .claim : nil }
        return isSweepDue ? .look : nil
    }

    private func needsClaim(_ plan: PartitionUploads.Plan) -> Bool {
        if hasOrphans || !plan.pending.isEmpty || plan.draft.discarded != nil { return true }
        guard let found = known.found, let catalog = found.catalog else {
            // A claim without a catalog means that an earlier leader did not finish its first.
            return !plan.draft.segments.isEmpty || !plan.draft.abandoned.isEmpty
                || known.found?.listing.entries.isEmpty == false
        }
        // Other nodes cannot confirm the catalog if a later leader has only claimed it.
        let isConfirmable = found.isConfirmed && !found.listing.fences(catalog.version.writer)
        return !isConfirmable || known.adopted != nil || changesCatalog(plan)
    }

    private func changesCatalog(_ plan: PartitionUploads.Plan) -> Bool {
        // The start of a log that is no longer tiered is of no use to a restore.
        let isUnused = base?.segments.isEmpty == true && base?.abandoned.isEmpty == true
        return plan.draft.isChanged && !(isUnused && survey.config.tiering == nil)
    }

    // MARK: Steps

    private func perform(then: @escaping StoreClient.Then<Void>) {
        let plan = isStopped ? nil : plan()
        guard !isStopped, let step = step(for: plan) else { return then(.success(())) }
        switch step {
        case .inspect: inspect(then: then)
        case .look: look(then: then)
        case .claim: claim(then: then)
        case .sweep: sweep(then: then)
        case .commit: if let plan { commit(plan, then: then) }
        }
    }

    private func finish(_ result: Result<Void, StoreError>) {
        switch result {
        case .success: if writer?.isConfirmed == true { retry = RetryState() }
        case .failure(let error):
            retry.failed(error, cell.topicPartition, services)
            // The failed request may still leave an object behind.
            if writer != nil { sweeps.restart(now: services.nowMs) }
            if writer?.isFenced == true { forgetStore() }
        }
        wake()
    }

    private func forgetStore() {
        uploads?.cancelAll()
        (writer, isInspected) = (nil, false)
    }

    private func inspect(then: @escaping StoreClient.Then<Void>) {
        known.load { [self] error in
            if let error { return then(.failure(error)) }
            isInspected = true
            then(.success(()))
        }
    }

    /// Checks without a claim whether a sweep would find anything.
    private func look(then: @escaping StoreClient.Then<Void>) {
        inspect { [self] result in
            result.continuing(then) { _ in
                guard let catalog = base, let listing = known.found?.listing else {
                    return then(result)
                }
                known.loader.orphans(of: catalog) { [self] result in
                    then(
                        result.map { keys in
                            hasOrphans = !(keys + listing.keys(supersededBy: catalog)).isEmpty
                            if !hasOrphans { sweeps.swept(now: services.nowMs) }
                            retry = RetryState()
                        })
                }
            }
        }
    }

    private func claim(then: @escaping StoreClient.Then<Void>) {
        if writer == nil {
            guard let id = services.newWriterID(epoch: epoch) else {
                return then(.failure(StoreError(.unavailable, "the broker is not registered")))
            }
            if let error = known.found?.listing.fencing(id) {
                forgetStore()
                return then(.failure(error))
            }
            let claim = Claim(
                topic: cell.topicPartition.topic, topicID: cell.topicID,
                metadataOffset: services.context.view.imageOffset)
            writer = CatalogWriter(known.loader, id: id, claim: claim)
        }
        writer?.open(known: known.found?.catalog) { [self] result in
            result.continuing(then) { stored in
                hasCatalog = stored != nil
                if hasCatalog { return startWriter(from: stored, then: then) }
                known.loader.checkNoCatalogIsLost(topic: cell.topicPartition.topic) {
                    [self] result in
                    result.continuing(then) { _ in startWriter(from: nil, then: then) }
                }
            }
        }
    }

    private func startWriter(from stored: Catalog?, then: @escaping StoreClient.Then<Void>) {
        known.adopt(after: stored) { [self] result in
            then(
                result.map { adopted in
                    if let catalog = adopted ?? stored { writer?.start(from: catalog) }
                })
        }
    }

    private func commit(_ plan: PartitionUploads.Plan, then: @escaping StoreClient.Then<Void>) {
        let (draft, name) = (plan.draft, cell.topicPartition)
        // Local retention may have followed a later leader's catalog. The draft then lacks offsets
        // that are in the store, and must not raise the log start offset past them.
        if let writer, let error = known.found?.listing.fencing(writer.id) {
            forgetStore()
            return then(.failure(error))
        }
        if let gap = draft.gap {
            forgetStore()
            return then(.failure(known.gapError(gap)))
        }
        if let lost = draft.discarded {
            // The catalog follows once the followers have the new start.
            services.report(.startRaised(name, lost))
            services.context.effects.outcome.wakes += cell.raiseLogStart(
                to: lost.upperBound, inEpoch: epoch)
            return then(.success(()))
        }
        if let cut = draft.cut { services.report(.abandoned(name, cut)) }
        if survey.config.tiering == nil, base?.segments.isEmpty == false {
            services.report(.removed(name))
        }
        uploads?.accept(plan)
        writer?.commit(draft, isBackup: survey.isBackup) { [self] result in
            then(
                result.map { commit in
                    hasCatalog = true
                    known.accept(commit.found)
                    // A damaged catalog must not direct a deletion to another partition.
                    let prefix = known.loader.layout.segmentsPrefix(topic: name.topic)
                    services.deletions.delete(
                        commit.dropped.filter { $0.key.hasPrefix(prefix) }, lag: gauges.deletionLag)
                    services.deletions.delete(commit.superseded)
                })
        }
    }

    private func sweep(then: @escaping StoreClient.Then<Void>) {
        writer?.sweep { [self] result in
            result.continuing(then) { keys in
                let own = uploads?.objectKeys ?? []
                let orphans = keys.filter { !own.contains($0) }
                let candidates = survey.config.tiering == nil ? [] : orphans
                UncatalogedSegments(survey.lineage, isBackup: survey.isBackup, isExpired: isExpired)
                    .find(among: candidates, in: services.store) { [self] result in
                        then(result.map { finishSweep(orphans, keeping: $0) })
                    }
            }
        }
    }

    private func finishSweep(_ orphans: [String], keeping segments: [String]) {
        let kept = Set(segments)
        if let first = segments.first, !kept.isSubset(of: keptSegments) {
            services.report(.uncataloged(cell.topicPartition, count: kept.count, firstKey: first))
        }
        (keptSegments, hasOrphans) = (segments, false)
        services.deletions.delete(
            orphans.filter { !kept.contains(BucketLayout.segmentKey(ofObject: $0) ?? $0) })
        sweeps.swept(now: services.nowMs)
    }
}
