import BrokerMetrics
import ClusterController
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Keeps a partition's objects in the store up to date during one leader epoch (ADR 44).
///
/// It runs one step at a time, chosen from the latest survey. It only reads the store until there
/// is something to change, and then claims the partition. `Access` advances from `unread` to
/// `writing`, and returns to `unread` when a later claim or a missing object shows that the store
/// is not as this leader knew it. `Phase` independently tracks the step in flight.
///
/// Nothing is written without a claim, which fences a deposed leader's late requests. No segment is
/// uploaded before a catalog exists, so segments without one always mean that it was lost. Nothing
/// is deleted without a confirmed catalog, because a write that timed out may still take effect.
/// `BrokenRule` checks these and the other rules of ADR 44 before each write and deletion.
final class PartitionUploader {
    /// The work on the catalog, in the order in which a new leader first needs it. Segments are
    /// uploaded beside these steps, once the partition is claimed and has a catalog.
    private enum Step {
        /// List the store and read the newest catalog.
        case loadCatalog
        /// Check without a claim whether a sweep would find anything.
        case findOrphans
        /// Fence earlier writers, and read the catalog that they left.
        case claim
        /// Write the next catalog, with the finished uploads and without the expired segments.
        case commit
        /// Delete the objects that no catalog names.
        case sweep
    }

    /// This leader's knowledge of the partition's objects, and its right to change them.
    private enum Access {
        /// No listing has begun in this epoch.
        case unread
        /// `known` has the newest catalog. The partition is not claimed.
        case read
        /// The claim may be in the store, and the catalog to continue from is not known yet.
        case claiming(CatalogWriter)
        /// The partition is claimed, and its first catalog is not confirmed yet.
        case founding(CatalogWriter)
        /// The partition is claimed and has a catalog, so segments may be uploaded.
        case writing(CatalogWriter)
        /// A rule was about to be broken. Nothing changes until the next leader epoch.
        case halted(reason: String)
    }

    private enum Phase {
        case idle
        /// A step waits for a slot or for the store.
        case busy
        case stopped
    }

    /// How long the abandoned segments of a backup are kept, in ms: 7 days.
    private static let abandonedBackupMs: Int64 = 604_800_000

    let epoch: LeaderEpoch
    /// Whether the next survey should roll the active segment, whatever its age.
    private(set) var needsRoll = false
    private let cell: PartitionCell
    private let known: CatalogTracker
    private let services: UploadServices
    /// Requests a new survey.
    private let wake: () -> Void
    private var survey: LeaderLogState
    /// The log end offset when this leader started.
    private let firstEnd: Offset
    private var uploads: UploadPlanner?
    private var access = Access.unread
    private let obsolete: ObsoleteObjects
    private var sweeps: SweepSchedule
    private var gauges: UploadGauges
    private var retry = RetryState()
    private var phase = Phase.idle
    /// When the pending replacement of the backup was first planned, in monotonic ms.
    private var replacingSinceMs: Int64?
    /// The unfinished `UploadRepair` of this epoch, as of the last survey.
    private var repair: UploadRepair?

    init(
        _ cell: PartitionCell, _ survey: LeaderLogState, _ known: CatalogTracker,
        _ deletionLag: DelayedDeletions.Lag, _ services: UploadServices, wake: @escaping () -> Void
    ) {
        self.cell = cell
        self.survey = survey
        self.known = known
        self.services = services
        self.wake = wake
        epoch = survey.epoch
        firstEnd = survey.lineage.endOffset
        sweeps = SweepSchedule(
            firstDelayMs: max(services.intervalMs, services.deletions.delayMs), now: services.nowMs)
        gauges = UploadGauges(deletionLag)
        obsolete = ObsoleteObjects(cell.topicPartition, known, deletionLag, services)
        uploads = UploadPlanner(cell, survey, services) { [weak self] hasFailed in
            if hasFailed { self?.sweeps.restart(now: services.nowMs) }
            wake()
        }
    }

    /// The monotonic times at which a retry or a sweep becomes due.
    var deadlines: [Int64] { [retry.nextMs, uploads?.retry.nextMs ?? .min, sweeps.nextMs] }

    /// The newest confirmed catalog, if all of its records belong to this leader's log.
    var confirmedCatalog: Catalog? {
        guard let found = listed, found.isConfirmed, known.adopted == nil,
            let catalog = found.catalog, !known.isUndone(catalog), !known.isWithheld
        else { return nil }
        let draft = known.draft(catalog, for: cell.locked { $0.log.lineage })
        let isOutdated = survey.isBackup && draft.segments.contains { $0.fingerprint == nil }
        return draft.cut == nil && draft.gap == nil && !isOutdated ? catalog : nil
    }

    /// The reason why the uploads or the catalogs keep failing; `nil` if they do not.
    var persistentFailure: String? {
        haltReason ?? retry.persistentFailure ?? uploads?.retry.persistentFailure
    }

    private var writer: CatalogWriter? {
        switch access {
        case .unread, .read, .halted: nil
        case .claiming(let writer), .founding(let writer), .writing(let writer): writer
        }
    }

    /// The result of a listing that began in this epoch, or of a later commit.
    private var listed: CatalogLoader.Found? {
        switch access {
        case .unread, .halted: nil
        case .read, .claiming, .founding, .writing: known.found
        }
    }

    /// The writer under whose claim segments may be uploaded.
    private var uploadingWriter: CatalogWriter? {
        switch access {
        case .writing(let writer): writer.isFenced ? nil : writer
        case .founding(let writer) where PlantedBug.tierUploadBeforeCatalog.isPlanted: writer
        case .unread, .read, .claiming, .founding, .halted: nil
        }
    }

    private var haltReason: String? { if case .halted(let reason) = access { reason } else { nil } }

    /// Starts the uploads and the step that a new survey calls for.
    func advance(_ survey: LeaderLogState) {
        self.survey = survey
        let generation = services.ownership.generation
        if phase == .idle, let writer, writer.isFenced || generation ?? 0 > writer.id.generation {
            forgetStore()
        }
        updateRepair()
        let plan = plan()
        let step = step(for: plan)
        var state = gauges.update(survey, base, nowMs: services.context.scheduler.wallMs)
        state.problem = problem(isIdle: step == nil, plan)
        services.context.metrics.set(
            survey.config.tiering == nil ? nil : state, of: cell.topicPartition)
        needsRoll = mayWrite && (plan?.needsRoll == true || survey.closedEnd < requiredEnd)
        if let writer = uploadingWriter, let plan, mayWrite {
            // No commit can clear the failures before the claim yet. Uploads count their own.
            if step == nil, awaitsUploads(plan) { retry = RetryState() }
            if !plan.draft.isChanged { uploads?.accept(plan) }
            if plan.pending.isEmpty || obeys(.uploading(for: writer)) {
                uploads?.start(plan, for: writer, isBackup: survey.isBackup)
            }
        }
        pauseCleaner(while: uploads?.isReplacing == true)
        guard phase == .idle, services.nowMs >= retry.nextMs, step != nil else { return }
        phase = .busy
        services.catalogTasks.run { [self] release in
            guard phase == .busy else { return release() }
            perform { [self] result in
                if phase == .busy { finish(result) }
                release()
            }
        }
    }

    /// Ends the leader's work. Requests in flight are harmless.
    func stop() {
        phase = .stopped
        pauseCleaner(while: false)
        uploads?.cancelAll()
        services.context.metrics.set(nil, of: cell.topicPartition)
    }

    /// Takes over a new request, and completes one for which the catalog has nothing to replace.
    /// Only this writer's own catalog shows that, because an unmounted store looks empty too.
    private func updateRepair() {
        guard phase == .idle else { return }
        repair = cell.locked { _ in cell.uploadRepair }.flatMap {
            $0.epoch == epoch && !$0.isDone ? $0 : nil
        }
        if writer?.isConfirmed == true, let base, let start = repairStart,
            base.endOffset <= start || base.segments.isEmpty
        {
            finishRepair()
        }
    }

    /// The first offset whose remote copy must be replaced. Only local records can be, and a backup
    /// is replaced as a whole.
    private var repairStart: Offset? {
        repair.map { max(survey.isBackup ? .zero : $0.start, survey.lineage.localStartOffset) }
    }

    private func finishRepair() {
        guard let done = repair.take() else { return }
        cell.locked { _ in if cell.uploadRepair == done { cell.uploadRepair?.isDone = true } }
    }

    /// Each pass of the cleaner restarts a replacement, so a slow one might never finish. The
    /// cleaner runs between the attempts on a store that fails.
    private func pauseCleaner(while isReplacing: Bool) {
        guard isReplacing || replacingSinceMs != nil else { return }
        let since = replacingSinceMs ?? services.nowMs
        replacingSinceMs = isReplacing ? since : nil
        let hasFailed = retry.failures > 0 || uploads?.retry.failures != 0
        let isHealthy = mayWrite && (!hasFailed || uploads?.isUploading == true)
        let pauses = isReplacing && isHealthy && services.nowMs - since < PointRound.maxUploadMs
        cell.locked { _ in cell.holds.isUploadingCleaned = pauses }
    }

    // MARK: Deciding

    /// The catalog from which the next one is derived; `nil` while it is unknown.
    private var base: Catalog? {
        if PlantedBug.tierForgottenWrite.isPlanted, writer?.latest != nil,
            let confirmed = listed?.catalog
        {
            return confirmed
        }
        return writer?.latest ?? listed.flatMap { known.adopted ?? $0.catalog }
    }

    /// The view must have the leader epoch, so that the mark before the claim covers it.
    private var mayWrite: Bool {
        guard let generation = services.ownership.generation,
            let image = services.context.host.image.topics[cell.topicID]?[
                cell.topicPartition.partition]
        else { return false }
        return (writer?.id.generation ?? generation) == generation
            && image.leaderEpoch >= epoch.rawValue
    }

    /// The offset that the first catalog after a rollback must reach. It sets aside all records
    /// that this replica has locally, although the followers may have deleted some of them.
    /// Likewise, neither a repair nor an abandoned backup may shorten the catalog.
    private var requiredEnd: Offset {
        if repair != nil, survey.copies, let base {
            return min(base.endOffset, survey.lineage.endOffset)
        }
        guard let base, survey.copies else { return .zero }
        let abandonsBackup =
            base.isBackup && !survey.isBackup && known.draft(base, for: survey.lineage).cut != nil
        guard known.isUndone(base) || abandonsBackup else { return .zero }
        return min(base.endOffset, firstEnd)
    }

    private func problem(isIdle: Bool, _ plan: UploadPlanner.Plan?) -> String? {
        if let problem = haltReason ?? services.ownership.problem ?? obsolete.problem {
            return problem
        }
        if !isIdle, let problem = retry.problem { return problem }
        return plan?.pending.isEmpty == false ? uploads?.retry.problem : nil
    }

    private func plan() -> UploadPlanner.Plan? {
        guard let base else { return nil }
        var draft = known.draft(base, for: survey.lineage)
        if survey.config.tiering == nil { draft.removeAll() }
        if let repairStart, survey.copies {
            draft.abandonSegments(from: repairStart, nowMs: services.context.scheduler.wallMs)
        }
        draft.dropAbandoned(while: isExpired)
        return uploads?.plan(draft, survey)
    }

    /// Returns whether a segment that left the log at `sinceMs` is no longer kept.
    private func isExpired(_ segment: RemoteSegment, sinceMs: Int64) -> Bool {
        let config = survey.config
        let now = services.context.expiryMs(of: cell)
        let retentionMs = config.delete && config.retentionMs >= 0 ? config.retentionMs : .max
        return now.saturatingDifference(segment.maxTimestamp) > retentionMs
            || survey.isBackup && now.saturatingDifference(sinceMs) > Self.abandonedBackupMs
    }

    private func step(for plan: UploadPlanner.Plan?) -> Step? {
        guard haltReason == nil else { return nil }
        let isSweepDue = services.nowMs >= sweeps.nextMs && mayWrite
        guard let plan else {
            let hasSegments = survey.hasRemoteHead || !survey.closed.isEmpty
            let isNeeded = hasSegments && survey.config.tiering != nil || known.isUnconfirmed
            return isNeeded || isSweepDue || repair != nil ? .loadCatalog : nil
        }
        // Turning tiering off and on again resets the replica's knowledge.
        let isReset = cell.locked { $0.log.config.tiering != nil && cell.remote == nil }
        if isReset { return .loadCatalog }
        guard mayWrite else { return nil }
        if plan.draft.flaw != nil { return .commit }
        // A catalog drops the segments below the log start offset, so no in-sync replica may
        // become leader with a lower one.
        let isSettled =
            survey.isStartSettled || PlantedBug.tierUnsettledStart.isPlanted
            || plan.draft.logStartOffset <= base?.logStartOffset ?? .zero
                && known.found?.catalog != nil
        switch access {
        case .unread, .halted: return nil
        case .read where !needsClaim(plan): return isSweepDue ? .findOrphans : nil
        case .read, .claiming: return isSettled ? .claim : nil
        case .founding(let writer), .writing(let writer):
            if plan.draft.discarded != nil { return .commit }
            if awaitsUploads(plan) { return nil }
            if !writer.isConfirmed || changesCatalog(plan) { return isSettled ? .commit : nil }
            return isSweepDue ? .sweep : nil
        }
    }

    /// Returns whether the next catalog must wait for uploads. A backup that is only cut would lack
    /// the values that its last records have superseded.
    private func awaitsUploads(_ plan: UploadPlanner.Plan) -> Bool {
        let lacksReplacement = plan.awaitsReplacement || survey.isBackup && !survey.copies
        return plan.draft.endOffset < requiredEnd || plan.draft.cut != nil && lacksReplacement
    }

    private func needsClaim(_ plan: UploadPlanner.Plan) -> Bool {
        if repair != nil { return true }
        if sweeps.hasOrphans || !plan.pending.isEmpty || plan.draft.discarded != nil { return true }
        guard let found = known.found, let catalog = found.catalog else {
            // A claim without a catalog means that an earlier leader did not finish its first.
            return !plan.draft.segments.isEmpty || !plan.draft.abandoned.isEmpty
                || known.found?.listing.entries.isEmpty == false
        }
        if catalog.acceptsLoss || known.isUndone(catalog) { return true }
        // Other nodes cannot confirm the catalog if a later leader has only claimed it.
        let isConfirmable = found.isConfirmed && !found.listing.fences(catalog.version.writer)
        return !isConfirmable || known.adopted != nil || changesCatalog(plan)
    }

    private func changesCatalog(_ plan: UploadPlanner.Plan) -> Bool {
        // The start of a log that is no longer tiered is of no use to a restore.
        let isUnused = base?.segments.isEmpty == true && base?.abandoned.isEmpty == true
        return plan.draft.isChanged && !(isUnused && survey.config.tiering == nil)
    }

    // MARK: Steps

    private func perform(then: @escaping StoreClient.Then<Void>) {
        let plan = plan()
        guard let step = step(for: plan) else { return then(.success(())) }
        switch step {
        case .loadCatalog: loadCatalog(then: then)
        case .findOrphans: findOrphans(then: then)
        case .claim:
            services.ownership.confirm { [self] result in
                guard phase == .busy else {
                    return then(.failure(StoreError(.unavailable, "the leader has resigned")))
                }
                result.continuing(then) { claim(then: then) }
            }
        case .sweep: sweep(then: then)
        case .commit: if let plan { commit(plan, then: then) }
        }
    }

    private func finish(_ result: Result<Void, StoreError>) {
        phase = .idle
        switch result {
        case .success: if writer?.isConfirmed == true { retry = RetryState() }
        case .failure(let error):
            retry.failed(error, cell.topicPartition, services)
            // The failed request may still leave an object behind.
            if writer != nil { sweeps.restart(now: services.nowMs) }
            if writer?.isFenced == true || error.kind == .notFound { forgetStore() }
        }
        wake()
    }

    private func forgetStore() {
        uploads?.cancelAll()
        if writer != nil { sweeps.restart(now: services.nowMs) }
        if haltReason == nil { access = .unread }
    }

    /// Returns whether a check has found no broken rule. Otherwise halts the partition's work.
    private func obeys(_ broken: BrokenRule?) -> Bool {
        guard let broken else { return true }
        guard haltReason == nil else { return false }
        access = .halted(reason: broken.description)
        uploads?.cancelAll()
        services.report(.failed(cell.topicPartition, reason: broken.description))
        return false
    }

    private func loadCatalog(then: @escaping StoreClient.Then<Void>) {
        known.load { [self] error in
            if let error { return then(.failure(error)) }
            if case .unread = access { access = .read }
            then(.success(()))
        }
    }

    private func findOrphans(then: @escaping StoreClient.Then<Void>) {
        loadCatalog { [self] result in
            result.continuing(then) { _ in
                guard let catalog = base, let listing = known.found?.listing else {
                    return then(result)
                }
                known.loader.sweep(catalog) { [self] result in
                    then(
                        result.map { found in
                            obsolete.noteMissing(
                                found.missing, localStart: survey.lineage.localStartOffset)
                            let superseded = listing.keys(supersededBy: catalog)
                            sweeps.hasOrphans = !(found.orphans + superseded).isEmpty
                            if !sweeps.hasOrphans { finishSweep() }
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
                metadataOffset: services.context.host.imageOffset)
            access = .claiming(CatalogWriter(known.loader, id: id, claim: claim))
        }
        let regression = known.regressionCheck()
        writer?.open(known: known.found?.catalog) { [self] result in
            result.continuing(then) { stored in
                services.pins.partitionClaimed()
                if let error = regression(stored) { return then(.failure(error)) }
                if stored != nil { startWriter(from: stored, then: then) } else { startFirst(then) }
            }
        }
    }

    /// Starts a partition that has no catalog, if the rest of the store is still there.
    private func startFirst(_ then: @escaping StoreClient.Then<Void>) {
        known.loader.checkNoCatalogIsLost(topic: cell.topicPartition.topic) { [self] result in
            result.continuing(then) {
                services.ownership.confirm { [self] result in
                    result.continuing(then) { startWriter(from: nil, then: then) }
                }
            }
        }
    }

    private func startWriter(from stored: Catalog?, then: @escaping StoreClient.Then<Void>) {
        known.adopt(after: stored) { [self] result in
            then(
                result.map { adopted in
                    guard let writer, let catalog = adopted ?? stored else { return }
                    writer.start(from: catalog)
                    if let stored { obsolete.claimed(stored) }
                    access = stored == nil ? .founding(writer) : .writing(writer)
                })
        }
    }

    private func commit(_ plan: UploadPlanner.Plan, then: @escaping StoreClient.Then<Void>) {
        let draft = plan.draft
        let name = cell.topicPartition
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
        if let flaw = draft.flaw { return then(.failure(flaw)) }
        if let lost = draft.discarded {
            // The catalog follows once the followers have the new start.
            sometimes(.tierStartRaised)
            services.report(.startRaised(name, lost))
            services.context.effects.outcome.wakes += cell.raiseLogStart(
                to: lost.upperBound, inEpoch: epoch)
            return then(.success(()))
        }
        guard let writer else { preconditionFailure("a catalog requires a claim") }
        guard obeys(.writing(draft, by: writer, settledStart: survey.settledStart)) else {
            return then(.success(()))
        }
        reportChanges(of: plan)
        uploads?.accept(plan)
        let isRepaired = survey.copies
        writer.commit(draft, isBackup: survey.isBackup) { [self] result in
            then(
                result.map { commit in
                    if case .founding = access { access = .writing(writer) }
                    if isRepaired { finishRepair() }
                    known.accept(commit.found, uploaded: plan.uploadedKeys)
                    services.ownership.catalogChanged()
                    _ = obeys(
                        obsolete.delete(
                            after: commit, of: draft.base, uploaded: plan.uploadedKeys,
                            by: leader(writer)))
                })
        }
    }

    private func leader(_ writer: CatalogWriter) -> ObsoleteObjects.Leader {
        .init(writer: writer, survey: survey, uploads: uploads)
    }

    private func sweep(then: @escaping StoreClient.Then<Void>) {
        guard let writer else { preconditionFailure("a sweep requires a claim") }
        obsolete.sweep(by: { self.leader(writer) }, isExpired: isExpired) { [self] result in
            result.continuing(then) { swept in
                sweeps.hasOrphans = false
                finishSweep()
                switch swept {
                case .complete: break
                case .incomplete: sweeps.restart(now: services.nowMs)
                case .forbidden(let rule): _ = obeys(rule)
                }
                then(.success(()))
            }
        }
    }

    /// Schedules the next sweep. One that follows soon shows when missing segments are back.
    private func finishSweep() {
        sweeps.swept(now: services.nowMs)
        if obsolete.problem != nil { sweeps.restart(now: services.nowMs) }
    }

    private func reportChanges(of plan: UploadPlanner.Plan) {
        if let cut = plan.draft.cut {
            sometimes(base?.isBackup == true ? .tierBackupCut : .tierSegmentsAbandoned)
            sometimes(.tierBackupAbandoned, when: base?.isBackup == true && !survey.isBackup)
            sometimes(.tierRollbackAbandoned, when: base.map(known.isUndone) == true)
            services.report(.abandoned(cell.topicPartition, cut))
        }
        if survey.config.tiering == nil, base?.segments.isEmpty == false {
            sometimes(.tierSegmentsRemoved)
            services.report(.removed(cell.topicPartition))
        }
        sometimes(.tierBackupReplaced, when: plan.replacesBackup)
        sometimes(.tierRepairAbandoned, when: repair != nil && survey.copies)
    }

}
