import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// The segment uploads of one leader, and the changes that they make to its next catalog.
///
/// A tiered log only appends. A backup also appends, but only segments from which compaction has
/// removed nothing. Anything else replaces the whole catalog with this replica's segments, because
/// an older value would reappear if a tombstone were missing from the segments after it.
final class UploadPlanner {
    /// The next catalog, and the work that remains after it.
    struct Plan {
        var draft: CatalogDraft
        /// The segments to upload, oldest first.
        var pending: [ClosedSegment] = []
        /// Whether a replacement of the backup needs records of the active segment.
        var needsRoll = false
        /// Whether the backup must be replaced, and the draft does not do so yet.
        var awaitsReplacement = false
        fileprivate var included: [SegmentUpload] = []
        /// The log's `cleaningCount`, if the draft replaces the whole backup.
        fileprivate var replacedAt: Int?

        /// Whether the draft replaces the whole backup.
        var replacesBackup: Bool { replacedAt != nil }
        /// The keys of the uploads that the draft adds.
        var uploadedKeys: [String] { included.compactMap(\.key) }
    }

    private(set) var retry = RetryState()
    private let cell: PartitionCell
    private let services: UploadServices
    /// Called when an upload ends, unless it was cancelled.
    private let finished: (_ hasFailed: Bool) -> Void
    /// The uploads by base offset. A backup keeps finished ones, to recognize unchanged segments.
    private var uploads: [Offset: SegmentUpload] = [:]

    /// The log end offset when this leader started. Earlier records may have been copied from a
    /// compacted log, and superseded by any record below it.
    private let replicatedEnd: Offset
    /// The log's `cleaningCount` that the backup reflects.
    private var copiedCleaningCount: Int
    /// The offset that a pending replacement must reach, and the `cleaningCount` that it is for.
    private var replacement: (end: Offset, cleaningCount: Int)?

    init(
        _ cell: PartitionCell, _ survey: LeaderLogState, _ services: UploadServices,
        finished: @escaping (_ hasFailed: Bool) -> Void
    ) {
        self.cell = cell
        self.services = services
        self.finished = finished
        replicatedEnd = survey.lineage.endOffset
        copiedCleaningCount = survey.cleaningCount
    }

    /// The keys of the objects that are being uploaded or waiting for a catalog.
    var objectKeys: Set<String> { Set(uploads.values.flatMap(\.objectKeys)) }

    /// The keys of those objects that no catalog has named yet.
    var uncatalogedKeys: Set<String> {
        Set(uploads.values.filter { !$0.isCataloged }.flatMap(\.objectKeys))
    }

    /// Whether an upload has started and not ended.
    var isUploading: Bool { uploads.values.contains { $0.copy == nil } }

    /// Whether the whole backup is about to be replaced.
    var isReplacing: Bool { replacement != nil }

    /// Adds the finished uploads to a draft, and cancels those that the log no longer needs.
    func plan(_ draft: CatalogDraft, _ survey: LeaderLogState) -> Plan {
        let segments = survey.closed.filter { $0.offsets.upperBound > draft.logStartOffset }
        if !survey.isBackup || !survey.copies { replacement = nil }
        cancelUnwanted(segments, draft, survey)
        guard survey.copies, draft.gap == nil else { return Plan(draft: draft) }
        if survey.isBackup, replacement != nil || isOutdated(draft, survey) {
            return replace(draft, segments, survey)
        }
        var plan = Plan(draft: draft)
        for segment in segments
        where segment.offsets.upperBound > draft.endOffset
            && segment.offsets.upperBound <= survey.dueEnd
        {
            guard plan.pending.isEmpty, let upload = uploads[segment.offsets.lowerBound],
                let copy = upload.copy
            else {
                plan.pending.append(segment)
                continue
            }
            if survey.isBackup, !copy.isComplete { return replace(draft, segments, survey) }
            plan.draft.append(copy.segment)
            plan.included.append(upload)
        }
        return plan
    }

    /// Records that the plan's draft is being written, or is equal to the current catalog.
    func accept(_ plan: Plan) {
        for upload in plan.included { upload.markCataloged() }
        if let count = plan.replacedAt {
            copiedCleaningCount = count
            replacement = nil
        }
    }

    /// Starts the first pending uploads. The claim must be in the store.
    func start(_ plan: Plan, for writer: CatalogWriter, isBackup: Bool) {
        guard services.nowMs >= retry.nextMs else { return }
        // Some uploads may run ahead while an earlier one or the catalog is being written.
        let window = retry.failures > 0 ? 1 : 2 * services.uploads.capacity
        for segment in plan.pending.prefix(window) where uploads[segment.offsets.lowerBound] == nil
        {
            let upload = SegmentUpload(
                segment, of: cell, writer: writer, isBackup: isBackup, services)
            uploads[segment.offsets.lowerBound] = upload
            let existing = plan.draft.segment(holding: segment.offsets.upperBound - 1)
            services.uploads.run { [self] release in
                run(upload, unlessIdenticalTo: existing) { [self] outcome in
                    complete(upload, outcome)
                    release()
                }
            }
        }
    }

    /// Runs an upload once its segment's timestamp is verified, because the copy expires by it.
    private func run(
        _ upload: SegmentUpload, unlessIdenticalTo existing: RemoteSegment?,
        then done: @escaping SegmentUpload.Done
    ) {
        let cell = cell
        let base = upload.local.offsets.lowerBound
        guard uploads[base] === upload else { return done(.cancelled) }
        services.context.scheduler.inBackground { () -> StoreError? in
            do throws(LogError) {
                try cell.verifyTimestamp(ofSegmentAt: base)
                return nil
            } catch {
                return StoreError(.localFile, "\(error)")
            }
        } then: { [self] error in
            guard let error else { return upload.run(unlessIdenticalTo: existing, then: done) }
            done(uploads[base] === upload ? .failed(error) : .cancelled)
        }
    }

    /// Cancels all uploads, and deletes the objects that no catalog names.
    func cancelAll() { cancel { _ in true } }

    private func complete(_ upload: SegmentUpload, _ outcome: SegmentUpload.Outcome) {
        switch outcome {
        case .stored:
            retry = RetryState()
            finished(false)
        // Another upload may have taken its offset in `uploads`.
        case .cancelled: discard(upload)
        case .outdated:
            remove(upload)
            finished(false)
        case .failed(let error):
            remove(upload)
            services.context.metrics.count(.copyErrors, topic: cell.topicPartition.topic)
            // Uploads that fail together count as one attempt.
            if services.nowMs >= retry.nextMs { retry.failed(error, cell.topicPartition, services) }
            finished(true)
        }
    }

    private func remove(_ upload: SegmentUpload) {
        discard(upload)
        uploads[upload.local.offsets.lowerBound] = nil
    }

    private func cancelUnwanted(
        _ segments: [ClosedSegment], _ draft: CatalogDraft, _ survey: LeaderLogState
    ) {
        guard !uploads.isEmpty else { return }
        let local = Dictionary(segments.map { ($0.offsets.lowerBound, $0) }) { $1 }
        let named = survey.isBackup ? Set(draft.segments.map(\.key)) : []
        cancel { upload in
            guard survey.copies, upload.isBackup == survey.isBackup,
                local[upload.local.offsets.lowerBound] == upload.local
            else { return true }
            // An object that a catalog has dropped may be deleted at any time.
            if upload.isCataloged { return !named.contains(upload.copy?.segment.key ?? "") }
            return replacement == nil && upload.local.offsets.upperBound <= draft.endOffset
        }
    }

    private func cancel(where isUnwanted: (SegmentUpload) -> Bool) {
        for (offset, upload) in uploads.sorted(by: { $0.key < $1.key }) where isUnwanted(upload) {
            uploads[offset] = nil
            // A running upload is discarded when it ends, because it may still write objects.
            if upload.copy == nil { upload.cancel() } else { discard(upload) }
        }
    }

    private func discard(_ upload: SegmentUpload) {
        guard !upload.isCataloged, !PlantedBug.tierUnsweptUpload.isPlanted else { return }
        sometimes(.tierUploadDiscarded, when: upload.key != nil)
        services.deletions.delete(upload.objectKeys)
    }

    // MARK: Backups

    /// Returns whether the backup holds records that this replica has compacted or lacks, or is
    /// unverified.
    private func isOutdated(_ draft: CatalogDraft, _ survey: LeaderLogState) -> Bool {
        if survey.cleaningCount != copiedCleaningCount || draft.cut != nil { return true }
        if draft.segments.contains(where: { $0.fingerprint == nil }) { return true }
        // Cleanings before this leader started show only in the sizes. Replicas roll at different
        // offsets, so only whole remote segments count, and every local one that overlaps them.
        guard let first = survey.closed.first else { return false }
        let range = first.offsets.lowerBound..<survey.closedEnd
        let whole = draft.segments.filter {
            $0.used == $0.offsets && $0.used.clamped(to: range) == $0.used
        }
        let end = whole.last?.used.upperBound ?? range.lowerBound
        let local = survey.closed.prefix { $0.offsets.lowerBound < end }
        return whole.reduce(0) { $0 + $1.size } > local.reduce(0) { $0 + $1.size }
    }

    /// Plans the replacement of the whole backup. It must include every record that can have
    /// superseded a compacted one, and must not shorten the backup.
    private func replace(
        _ draft: CatalogDraft, _ segments: [ClosedSegment], _ survey: LeaderLogState
    ) -> Plan {
        var end = max(survey.closedEnd, replicatedEnd, draft.endOffset)
        if let replacement, replacement.cleaningCount == survey.cleaningCount {
            end = max(replacement.end, draft.endOffset)
        }
        replacement = (end, survey.cleaningCount)
        var plan = Plan(draft: draft, awaitsReplacement: true)
        plan.needsRoll = end > survey.closedEnd
        guard !plan.needsRoll else { return plan }
        let wanted = segments.prefix { $0.offsets.lowerBound < end }
        let missing = wanted.filter { uploads[$0.offsets.lowerBound]?.copy == nil }
        guard missing.isEmpty else {
            plan.pending = missing.filter { $0.offsets.upperBound <= survey.stableEnd }
            return plan
        }
        plan.included = wanted.compactMap { uploads[$0.offsets.lowerBound] }
        plan.draft.replaceSegments(with: plan.included.compactMap { $0.copy?.segment })
        plan.replacedAt = survey.cleaningCount
        plan.awaitsReplacement = false
        return plan
    }
}
