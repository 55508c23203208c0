import KafkaWire
import LogStorage
import RemoteLog
import Replication

/// The upload of one closed segment, under a key that is never used again.
final class SegmentUpload {
    /// A segment in the store with the same content as the local one.
    struct Copy {
        let segment: RemoteSegment
        /// Whether every offset has a record, so that compaction has removed nothing. Only known
        /// for a backup.
        let isComplete: Bool
    }

    /// How often a failed listing is repeated before the whole upload is.
    private static let maxListingRetries = 3

    let local: ClosedSegment
    let isBackup: Bool
    /// The key of the objects that this upload writes; `nil` until it starts to.
    private(set) var key: String?
    /// The result; `nil` while the upload is waiting or in progress.
    private(set) var copy: Copy?
    /// Whether a catalog that was sent to the store names `copy`.
    var isCataloged = false
    /// Whether the result is no longer wanted.
    var isCancelled = false
    private let cell: PartitionCell
    private let epoch: LeaderEpoch
    private let writer: CatalogWriter
    private let services: UploadServices

    init(
        _ local: ClosedSegment, of cell: PartitionCell, writer: CatalogWriter, isBackup: Bool,
        _ services: UploadServices
    ) {
        (self.local, self.cell, self.writer, epoch) = (local, cell, writer, writer.id.epoch)
        (self.isBackup, self.services) = (isBackup, services)
    }

    /// The keys of the objects that this upload may have written.
    var objectKeys: [String] {
        key.map { key in [".rsm-manifest", ".indexes", ".log"].map { key + $0 } } ?? []
    }

    /// Runs the upload. It succeeds without a `copy` if it was cancelled or the log has changed.
    ///
    /// - Parameter existing: the catalog's segment for the same offsets, if any.
    func run(unlessIdenticalTo existing: RemoteSegment?, then: @escaping StoreClient.Then<Void>) {
        guard isWanted else { return then(.success(())) }
        let (cell, local, isBackup) = (cell, local, isBackup)
        services.context.scheduler.inBackground {
            SegmentFiles.open(local, of: cell, fingerprinting: isBackup)
        } then: { [self] (result: Result<SegmentFiles?, StoreError>) in
            result.continuing(then) { files in
                guard let files else { return then(.success(())) }
                if let existing, files.isIdentical(to: existing) {
                    copy = Copy(segment: existing, isComplete: files.isComplete)
                    isCataloged = true
                    return then(.success(()))
                }
                verify(files, SegmentCheck(files.export), then: then)
            }
        }
    }

    /// Writes the segment if it is intact, because the replicas then delete their copies.
    private func verify(
        _ files: SegmentFiles, _ check: SegmentCheck, then: @escaping StoreClient.Then<Void>
    ) {
        guard !check.isFinished else {
            return services.awaitQuota(bytes: local.size) { [self] in
                if PlantedBug.tierTrustedAbsence.isPlanted { return write(files, then: then) }
                writer.checkClaim { [self] result in
                    result.continuing(then) { write(files, then: then) }
                }
            }
        }
        services.context.scheduler.inBackground {
            check.advanced()
        } then: { [self] (result: Result<SegmentCheck, StoreError>) in
            guard isWanted, isCurrent(files) else { return then(.success(())) }
            result.continuing(then) { next in verify(files, next, then: then) }
        }
    }

    private var isWanted: Bool { !isCancelled && services.ownership.generation != nil }

    private func write(_ files: SegmentFiles, then: @escaping StoreClient.Then<Void>) {
        guard isWanted else { return then(.success(())) }
        let (context, store, name) = (services.context, services.store, cell.topicPartition)
        let id = SegmentManifest.newID(using: &context.random)
        let key = BucketLayout(topicID: cell.topicID, partition: name.partition)
            .segmentKey(topic: name.topic, baseOffset: local.offsets.lowerBound, id: id)
        self.key = key
        let (segment, indexes) = files.layOut(key: key)
        let manifest = SegmentManifest(
            segment, id: id, topic: name.topic, topicID: cell.topicID, partition: name.partition,
            broker: context.view.settings.nodeID, writtenMs: context.scheduler.wallMs,
            epochs: files.export.epochs)
        context.metrics.count(.copyRequests, topic: name.topic)
        let objects: [(key: String, parts: [ObjectPart])] = [
            (segment.logKey, [.file(files.export.log)]), (segment.indexesKey, indexes),
        ]
        inParallel(objects, limit: objects.count) { object, done in
            store.put(object.key, object.parts, then: done)
        } then: { [self] result in
            // A deposed leader may have truncated and rewritten the files during the upload.
            guard isWanted, isCurrent(files) else { return then(.success(())) }
            result.continuing(then) { _ in
                store.put(segment.manifestKey, [.bytes(manifest.bytes)]) { [self] result in
                    result.continuing(then) {
                        confirm(Copy(segment: segment, isComplete: files.isComplete), then: then)
                    }
                }
            }
        }
    }

    /// Sets `copy` once the objects are listed in the store that has the writer's catalog. Some
    /// may have gone to a mount point while it was empty.
    private func confirm(_ written: Copy, failures: Int = 0, then: @escaping StoreClient.Then<Void>)
    {
        let (context, segment) = (services.context, written.segment)
        let done: StoreClient.Then<[RemoteSegment]> = { [self] result in
            switch result {
            case .success(let missing):
                guard missing.isEmpty else { return then(.failure(.vanished(segment.key))) }
                copy = written
                context.metrics.count(
                    .copyBytes, topic: cell.topicPartition.topic, by: segment.size)
                then(.success(()))
            case .failure(let error):
                guard isWanted, !writer.isFenced, failures < Self.maxListingRetries else {
                    return then(.failure(error))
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

    private func isCurrent(_ files: SegmentFiles) -> Bool {
        cell.locked { $0.leaderEpoch == epoch && $0.log.isCurrent(files.export) }
    }
}

/// The open files of a closed segment.
private struct SegmentFiles: Sendable {
    let export: SegmentExport
    let producers: [UInt8]
    var fingerprint: UInt32?
    var isComplete = false
    var indexChecksums: [UInt32]?

    /// Opens a segment, or returns `nil` if the log no longer has it. Blocks.
    static func open(
        _ local: ClosedSegment, of cell: PartitionCell, fingerprinting: Bool
    ) -> Result<SegmentFiles?, StoreError> {
        let export: SegmentExport?
        do throws(LogError) {
            export = try cell.lookUp { replica throws(LogError) -> SegmentExport? in
                guard replica.currentEpoch != nil else { return nil }
                return try replica.log.exportSegment(at: local.offsets.lowerBound)
            }
        } catch {
            return .failure(StoreError(.localFile, "\(error)"))
        }
        guard let export, export.segment == local else { return .success(nil) }
        do throws(FileError) {
            var files = SegmentFiles(export: export, producers: try export.producers.read())
            files.indexChecksums = try export.indexChecksums(producers: files.producers)
            if fingerprinting { try files.scanBatches() }
            return .success(files)
        } catch {
            return .failure(StoreError(.localFile, error.description))
        }
    }

    private mutating func scanBatches() throws(FileError) {
        var hash: UInt64 = 0
        var records: Int64 = 0
        try export.log.forEachBatch { header, _ in
            for word in [UInt64(bitPattern: header.baseOffset.rawValue), UInt64(header.crc)] {
                let rotated: UInt64 = hash << 29 | hash >> 35
                hash = (rotated ^ word) &* 0x9E37_79B9_7F4A_7C15
            }
            records += Int64(header.recordCount)
            return true
        }
        let offsets = export.segment.offsets
        fingerprint = UInt32(hash >> 32)
        isComplete = records == offsets.upperBound - offsets.lowerBound
    }

    func isIdentical(to entry: RemoteSegment) -> Bool {
        let local = export.segment
        return entry.offsets == local.offsets && entry.size == local.size && fingerprint != nil
            && entry.fingerprint == fingerprint
    }

    /// Returns the catalog entry and the parts of the `.indexes` object.
    func layOut(key: String) -> (RemoteSegment, [ObjectPart]) {
        var parts: [ObjectPart] = []
        var size = 0
        func add(_ part: ObjectPart?) -> Range<Int> {
            guard let part, part.count > 0 else { return size..<size }
            parts.append(part)
            size += part.count
            return size - part.count..<size
        }
        let indexes = RemoteSegment.Indexes(
            offset: add(.file(export.offsetIndex)), timestamp: add(.file(export.timeIndex)),
            producerSnapshot: add(.bytes(producers)),
            leaderEpoch: add(.bytes(export.epochCheckpoint)),
            transaction: add(export.transactionIndex.map { .file($0) }))
        let local = export.segment
        var segment = RemoteSegment(
            key: key, offsets: local.offsets, used: local.offsets, size: local.size,
            maxTimestamp: export.largestTimestamp, indexes: indexes)
        segment.fingerprint = fingerprint
        segment.indexChecksums = indexChecksums
        return (segment, parts)
    }
}
