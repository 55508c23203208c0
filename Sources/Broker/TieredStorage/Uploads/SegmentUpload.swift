import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// The upload of one closed segment, under a key that is never used again.
///
/// Its steps are `run` (open the files), `verify`, `write` and `confirm`.
final class SegmentUpload {
    /// A segment in the store with the same content as the local one.
    struct Copy {
        let segment: RemoteSegment
        /// Whether every offset has a record, so that compaction has removed nothing. Only known
        /// for a backup.
        let isComplete: Bool
    }

    /// How `run` ended.
    enum Outcome {
        /// The store has the segment, and `copy` describes it.
        case stored
        /// The log or the store's ownership changed, so the upload must be planned again.
        case outdated
        /// `cancel` was called first.
        case cancelled
        case failed(StoreError)
    }

    /// The receiver of the outcome.
    typealias Done = (Outcome) -> Void

    private enum Phase {
        /// The upload waits for a slot or the quota, or checks the local files.
        case preparing
        /// The store may have some of the objects under `key`.
        case writing(key: String)
        /// The store has listed all objects, and no catalog names them yet.
        case stored(Copy)
        /// A catalog that was sent to the store names the objects.
        case cataloged(Copy)
        /// The catalog already had an identical segment, so nothing was written.
        case reused(Copy)
        /// The upload was cancelled while `preparing` or, if it has a key, while `writing`.
        case cancelled(key: String?)
    }

    /// How often a failed listing is repeated before the whole upload is.
    private static let maxListingRetries = 3

    let local: ClosedSegment
    let isBackup: Bool
    private var phase = Phase.preparing
    private let cell: PartitionCell
    private let epoch: LeaderEpoch
    private let writer: CatalogWriter
    private let services: UploadServices

    init(
        _ local: ClosedSegment, of cell: PartitionCell, writer: CatalogWriter, isBackup: Bool,
        _ services: UploadServices
    ) {
        self.local = local
        self.cell = cell
        self.writer = writer
        epoch = writer.id.epoch
        self.isBackup = isBackup
        self.services = services
    }

    /// The key of the objects that this upload writes; `nil` unless it has started to.
    var key: String? {
        switch phase {
        case .preparing, .reused: nil
        case .writing(let key): key
        case .cancelled(let key): key
        case .stored(let copy), .cataloged(let copy): copy.segment.key
        }
    }

    /// The segment in the store; `nil` unless the upload has succeeded.
    var copy: Copy? {
        switch phase {
        case .preparing, .writing, .cancelled: nil
        case .stored(let copy), .cataloged(let copy), .reused(let copy): copy
        }
    }

    /// Whether a catalog that was sent to the store names `copy`.
    var isCataloged: Bool {
        switch phase {
        case .preparing, .writing, .stored, .cancelled: false
        case .cataloged, .reused: true
        }
    }

    /// The keys of the objects that this upload may have written.
    var objectKeys: [String] {
        key.map { key in [".rsm-manifest", ".indexes", ".log"].map { key + $0 } } ?? []
    }

    /// Records that a catalog with `copy` is being sent to the store.
    func markCataloged() { if case .stored(let copy) = phase { phase = .cataloged(copy) } }

    /// Stops an upload that has not succeeded. It ends as `cancelled` after its requests in flight.
    func cancel() {
        precondition(copy == nil, "a finished upload cannot be cancelled")
        phase = .cancelled(key: key)
    }

    private var isCancelled: Bool { if case .cancelled = phase { true } else { false } }

    private var isWanted: Bool { !isCancelled && services.ownership.generation != nil }

    // MARK: Steps

    /// Runs the upload, and calls `done` once.
    ///
    /// - Parameter existing: the catalog's segment for the same offsets, if any.
    func run(unlessIdenticalTo existing: RemoteSegment?, then done: @escaping Done) {
        let then: Done = { [self] in done(isCancelled ? .cancelled : $0) }
        guard isWanted else { return then(.outdated) }
        let cell = cell
        let local = local
        let isBackup = isBackup
        services.context.scheduler.inBackground {
            SegmentFiles.open(local, of: cell, fingerprinting: isBackup)
        } then: { [self] (result: Result<SegmentFiles?, StoreError>) in
            result.continuing(orFail: then) { files in
                guard let files else { return then(.outdated) }
                if let existing, files.isIdentical(to: existing) {
                    let copy = Copy(segment: existing, isComplete: files.isComplete)
                    return succeed(.reused(copy), then: then)
                }
                verify(files, SegmentCheck(files.export), then: then)
            }
        }
    }

    /// Writes the segment if it is intact, because the replicas then delete their copies.
    private func verify(
        _ files: SegmentFiles, _ check: SegmentCheck, then: @escaping Done
    ) {
        guard !check.isFinished else {
            let isStillWanted = { [self] in isWanted && isCurrent(files) }
            return services.awaitQuota(bytes: local.size, while: isStillWanted) { [self] in
                guard isStillWanted() else { return then(.outdated) }
                if PlantedBug.tierTrustedAbsence.isPlanted { return write(files, then: then) }
                writer.checkClaim { [self] result in
                    result.continuing(orFail: then) { write(files, then: then) }
                }
            }
        }
        services.context.scheduler.inBackground {
            check.advanced()
        } then: { [self] (result: Result<SegmentCheck, StoreError>) in
            guard isWanted, isCurrent(files) else { return then(.outdated) }
            if case .failure(let error) = result, [.corrupt, .localFile].contains(error.kind) {
                let context = services.context
                let base = local.offsets.lowerBound
                context.effects.outcome.wakes += cell.locked {
                    let reason = "\($0.log.directory): the segment at offset \(base) is unreadable"
                    return context.host.suspect($0.log, at: base, reason: reason)
                }
            }
            result.continuing(orFail: then) { next in verify(files, next, then: then) }
        }
    }

    private func write(_ files: SegmentFiles, then: @escaping Done) {
        guard isWanted else { return then(.outdated) }
        let context = services.context
        let store = services.store
        let name = cell.topicPartition
        let id = SegmentManifest.newID(using: &context.random)
        let key = BucketLayout(topicID: cell.topicID, partition: name.partition)
            .segmentKey(topic: name.topic, baseOffset: local.offsets.lowerBound, id: id)
        phase = .writing(key: key)
        let (segment, indexes) = files.layOut(key: key)
        let manifest = SegmentManifest(
            segment, id: id, topic: name.topic, topicID: cell.topicID, partition: name.partition,
            broker: context.host.nodeID, writtenMs: context.scheduler.wallMs,
            epochs: files.export.epochs)
        context.metrics.count(.copyRequests, topic: name.topic)
        let objects: [(key: String, parts: [ObjectPart])] = [
            (segment.logKey, [.file(files.export.log)]), (segment.indexesKey, indexes),
        ]
        inParallel(objects, limit: objects.count) { object, done in
            store.put(object.key, object.parts, then: done)
        } then: { [self] result in
            // A deposed leader may have truncated and rewritten the files during the upload.
            guard isWanted, isCurrent(files) else { return then(.outdated) }
            result.continuing(orFail: then) { _ in
                store.put(segment.manifestKey, [.bytes(manifest.bytes)]) { [self] result in
                    result.continuing(orFail: then) {
                        confirm(Copy(segment: segment, isComplete: files.isComplete), then: then)
                    }
                }
            }
        }
    }

    /// Succeeds once the objects are listed in the store that has the writer's catalog. Some
    /// may have gone to a mount point while it was empty.
    private func confirm(_ written: Copy, failures: Int = 0, then: @escaping Done) {
        let context = services.context
        let segment = written.segment
        let done: StoreClient.Then<[RemoteSegment]> = { [self] result in
            switch result {
            case .success(let missing):
                guard missing.isEmpty else { return then(.failed(.vanished(segment.key))) }
                context.metrics.count(
                    .copyBytes, topic: cell.topicPartition.topic, by: segment.size)
                succeed(.stored(written), then: then)
            case .failure(let error):
                guard isWanted, !writer.isFenced, failures < Self.maxListingRetries else {
                    return then(.failed(error))
                }
                context.scheduler.after(ms: context.backoffMs(afterFailures: failures + 1)) {
                    [self] in confirm(written, failures: failures + 1, then: then)
                }
            }
        }
        if PlantedBug.tierTrustedAbsence.isPlanted { return done(.success([])) }
        writer.checkStore { [services] result in
            result.continuing(done) { services.store.missing(among: [segment], then: done) }
        }
    }

    private func succeed(_ next: Phase, then: Done) {
        guard !isCancelled else { return then(.cancelled) }
        phase = next
        then(.stored)
    }

    private func isCurrent(_ files: SegmentFiles) -> Bool {
        cell.locked { $0.leaderEpoch == epoch && $0.log.isCurrent(files.export) }
    }
}

extension Result where Failure == StoreError {
    /// Passes the value to the next step, or ends the upload with the error.
    fileprivate func continuing(orFail done: SegmentUpload.Done, _ next: (Success) -> Void) {
        switch self {
        case .success(let value): next(value)
        case .failure(let error): done(.failed(error))
        }
    }
}
