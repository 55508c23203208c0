import KafkaRecords
import KafkaWire
import LogStorage

/// The position of a follower's log end relative to the leader's log (KIP-595, KIP-630).
enum LogPosition: Equatable {
    /// The follower has a prefix of the leader's log.
    case valid
    /// The logs diverge. Carries the leader's largest epoch not above the follower's, and its end
    /// offset.
    case diverging(LeaderEpoch, end: Offset)
    /// The position is before the start of the leader's log, so the follower needs this snapshot.
    case snapshot(SnapshotID)
}

/// The log and snapshots of `__cluster_metadata-0` on disk.
///
/// A truncation is durable when it returns, and an append after the next `flush`.
final class MetadataLog {
    let directory: String
    let fileSystem: any FileSystem
    private(set) var log: PartitionLog
    private let settings: QuorumSettings
    /// The complete snapshots, oldest first, excluding the one at offset 0.
    private(set) var snapshots: [SnapshotID]
    /// Whether records have been appended since the last flush.
    private(set) var hasUnflushedRecords = false
    private(set) var committed: CommittedOffsetFile
    /// Whether the directory has `QuorumFormat.replacementFileName`.
    private(set) var isReplacement: Bool
    /// The damage that was set aside when the log was opened, and the directory that keeps it.
    let startupRepair: (damage: MetadataDamage, kept: String)?

    /// The maximum size of one read, in bytes.
    static let readLimit = 4 << 20
    /// The maximum size of one batch, in bytes.
    static let batchLimit = 8 << 20
    static let snapshotLimit = 4 << 30

    /// Opens the log under `logDirectory`, creating it if necessary.
    ///
    /// - Parameter isIntact: Whether the caller has verified that the files need no repair.
    init(
        logDirectory: String, settings: QuorumSettings, fileSystem: any FileSystem, now: Int64,
        isIntact: Bool = false
    ) throws(QuorumError) {
        self.fileSystem = fileSystem
        self.settings = settings
        directory = "\(logDirectory)/\(QuorumReplica.topicPartition)"
        startupRepair = isIntact ? nil : try Self.repair(directory, settings, fileSystem)
        do throws(FileError) {
            try fileSystem.createDirectory(directory)
            try fileSystem.syncDirectory(logDirectory)
            let names = try fileSystem.list(directory)
            for name in names where name.hasSuffix(PartialSnapshot.suffix) {
                try fileSystem.remove("\(directory)/\(name)")
            }
            snapshots = MetadataLogFiles.snapshots(among: names)
            committed = try CommittedOffsetFile(in: directory, fileSystem)
            isReplacement = names.contains(QuorumFormat.replacementFileName)
        } catch {
            throw .io(error)
        }
        log = try Self.open(directory, settings, fileSystem, now: now)
        // A killed process may have left unsynced records, snapshot file names or election state.
        // Sync them before relying on them.
        try flush()
        try onDisk { () throws(FileError) in try fileSystem.syncDirectory(directory) }
    }

    private static func open(
        _ directory: String, _ settings: QuorumSettings, _ fileSystem: any FileSystem, now: Int64
    ) throws(QuorumError) -> PartitionLog {
        do throws(LogError) {
            // Verify the whole log, because it is small and everything else depends on it.
            return try PartitionLog.open(
                directory: directory, topicPartition: QuorumReplica.topicPartition,
                topicID: .metadataTopic, config: logConfig(settings), fileSystem: fileSystem,
                recoveryPoint: .zero, logStartOffset: .zero, cleanShutdown: false, now: now)
        } catch {
            throw .log(error)
        }
    }

    /// Sets aside the damaged files of a closed log, after recording how far it had reached.
    private static func repair(
        _ directory: String, _ settings: QuorumSettings, _ fileSystem: any FileSystem
    ) throws(QuorumError) -> (damage: MetadataDamage, kept: String)? {
        let survey = try onDisk { () throws(FileError) in
            try LogSurvey(of: directory, fileSystem)
        }
        guard let damage = survey.damage else { return nil }
        if !settings.namesOtherVoters { try survey.requireSnapshotRecords() }
        return try onDisk { () throws(FileError) in
            var committed = try CommittedOffsetFile(in: directory, fileSystem)
            try committed.raise(to: survey.provenEnd)
            try committed.sync()
            if settings.mayVote, survey.end.offset < survey.provenEnd, survey.flushed == .zero {
                // Apache Kafka and earlier releases do not record the end of the log.
                try fileSystem.replaceFile(survey.path(QuorumFormat.replacementFileName), with: [])
            }
            return (damage, try survey.repair())
        }
    }

    /// Reduces the open log to its newest intact snapshot and the intact records after it. Returns
    /// the directory that keeps the other files, or `nil` if the log would then end below `offset`.
    func repair(keeping offset: Offset, now: Int64) throws(QuorumError) -> String? {
        if hasUnflushedRecords { try flush() }
        let survey = try onDisk { () throws(FileError) in
            try committed.sync()
            return try LogSurvey(of: directory, fileSystem)
        }
        guard survey.end.offset >= offset else { return nil }
        do throws(LogError) { try log.close(clean: false) } catch { throw .log(error) }
        let kept = try onDisk { () throws(FileError) in try survey.repair() }
        snapshots = survey.snapshot.map { [$0] } ?? []
        log = try Self.open(directory, settings, fileSystem, now: now)
        try startBehindNewestSnapshot()
        try flush()
        return kept
    }

    private static func logConfig(_ settings: QuorumSettings) -> LogConfig {
        var config = LogConfig()
        config.segmentBytes = settings.segmentBytes
        config.segmentMs = settings.segmentMs
        config.delete = false
        config.retentionMs = -1
        config.maxMessageBytes = batchLimit
        return config
    }

    var endOffset: Offset { log.logEndOffset }
    var end: LogEnd { LogEnd(epoch: lastEpoch, offset: endOffset) }
    var startOffset: Offset { log.logStartOffset }
    /// The epoch of the last record, in the log or in the snapshot before it; 0 for none.
    var lastEpoch: LeaderEpoch {
        log.latestEpoch == .none ? snapshots.last?.epoch ?? LeaderEpoch(0) : log.latestEpoch
    }
    /// Returns the epoch of the record before `offset`.
    func epoch(before offset: Offset) -> LeaderEpoch {
        let epoch = log.epoch(of: offset - 1)
        return epoch == .none ? snapshots.last { $0.endOffset <= offset }?.epoch ?? epoch : epoch
    }

    // MARK: Comparing

    /// Returns the log's largest epoch not above `epoch`, and its end offset.
    private func end(of epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        let (found, end) = log.endOffset(forEpoch: epoch)
        return found == .none ? (lastEpoch, endOffset) : (found, end)
    }

    /// The newest snapshot that ends at or before the log start offset. Older ones may exist if the
    /// log was reset to a fetched snapshot.
    private var base: SnapshotID? { snapshots.last { $0.endOffset <= startOffset } }

    func position(of offset: Offset, _ epoch: LeaderEpoch) -> LogPosition {
        if offset == .zero || offset < startOffset, let latest = snapshots.last {
            return .snapshot(latest)
        }
        if offset == .zero, startOffset == .zero { return .valid }
        if let latest = snapshots.last, let base,
            offset == startOffset && epoch != base.epoch || epoch < base.epoch
        {
            return .snapshot(latest)
        }
        let (found, end) = end(of: epoch)
        if PlantedBug.unseenMetadataDivergence.isPlanted, offset <= endOffset { return .valid }
        return found != epoch || end < offset ? .diverging(found, end: end) : .valid
    }

    /// Returns the offset to truncate to, so that this log matches a leader whose `epoch` ends at
    /// `end`.
    func divergence(from epoch: LeaderEpoch, end: Offset) -> Offset {
        if epoch == LeaderEpoch(0) { return end }
        let (found, ownEnd) = self.end(of: epoch)
        return found == epoch ? min(ownEnd, end) : ownEnd
    }

    // MARK: Updates

    func append(_ bytes: [UInt8]) throws(QuorumError) {
        do throws(AppendError) {
            // Safe because `UInt8` has no padding.
            _ = try unsafe log.appendReplicated(bytes.span.bytes)
        } catch {
            throw .append(error)
        }
        hasUnflushedRecords = true
    }

    func flush() throws(QuorumError) {
        do throws(LogError) { try log.flush() } catch {
            // Report a failed flush as a log error, not an append error: the records are in the log
            // but may not be on disk, so nothing may be appended after them.
            throw .log(error)
        }
        hasUnflushedRecords = false
        guard settings.mayVote else { return }
        do throws(FileError) { try committed.raise(flushed: end) } catch { throw .io(error) }
    }

    private func prepareTruncation() throws(QuorumError) {
        try onDisk { () throws(FileError) in try committed.forgetFlushed(ifReachedBy: end) }
    }

    func truncate(to offset: Offset) throws(QuorumError) {
        try prepareTruncation()
        do throws(LogError) { try log.truncate(to: offset) } catch { throw .log(error) }
        try flush()
    }

    /// Records that the log is committed below `offset`.
    func noteCommitted(upTo offset: Offset) throws(QuorumError) {
        do throws(FileError) { try committed.raise(to: offset) } catch { throw .io(error) }
    }

    /// Durably creates or removes `QuorumFormat.replacementFileName`.
    func setReplacement(_ isSet: Bool) throws(QuorumError) {
        guard isSet != isReplacement else { return }
        let path = "\(directory)/\(QuorumFormat.replacementFileName)"
        try onDisk { () throws(FileError) in
            if isSet {
                try fileSystem.open(path, .create).close()
            } else {
                try fileSystem.removeTree(path)
            }
            try fileSystem.syncDirectory(directory)
        }
        isReplacement = isSet
    }

    // MARK: Reading

    /// Returns batches from `offset` to `end`, or to the end of the log. The range must not be
    /// empty.
    ///
    /// - Throws: `corrupt` unless there is a batch, and all are intact and contiguous.
    func read(
        from offset: Offset, upTo end: Offset? = nil, maxBytes: Int
    ) throws(QuorumError) -> [UInt8] {
        let read: LogRead
        do throws(LogError) {
            read = try log.read(
                from: offset, maxBytes: maxBytes, upTo: end ?? endOffset, atLeastOneBatch: true)
        } catch {
            throw .log(error)
        }
        let bytes = try onDisk { () throws(FileError) in try read.slice?.bytes() ?? [] }
        let headers = try MetadataBatch.headers(in: bytes, path: directory)
        var next = offset
        let isContiguous = headers.allSatisfy { header in
            guard header.baseOffset <= next, next <= header.lastOffset else { return false }
            next = header.lastOffset + 1
            return true
        }
        guard isContiguous, !headers.isEmpty else {
            throw .corrupt(directory, "no record batch can be read at offset \(next)")
        }
        return bytes
    }

    /// Calls `body` for each batch that has records from `start` up to `end`.
    func forEachBatch(
        from start: Offset, upTo end: Offset, _ body: (MetadataBatch) -> Void
    ) throws(QuorumError) {
        var next = start
        while next < end {
            let bytes = try read(from: next, maxBytes: Self.readLimit)
            for batch in try MetadataBatch.all(in: bytes, path: directory) where next < end {
                body(batch)
                next = batch.lastOffset + 1
            }
        }
    }

    // MARK: Snapshots

    func path(of snapshot: SnapshotID) -> String { "\(directory)/\(snapshot.fileName)" }

    /// Returns the contents of a snapshot. Throws if it is corrupt, because the log before it may
    /// already be deleted.
    func contents(of id: SnapshotID) throws(QuorumError) -> SnapshotContents {
        let bytes = try onDisk { () throws(FileError) in
            try fileSystem.readFile(path(of: id), limit: Self.snapshotLimit)
        }
        guard let bytes else { throw .corrupt(path(of: id), "the snapshot file is missing") }
        return try SnapshotContents(decoding: bytes, path: path(of: id))
    }

    func note(_ id: SnapshotID) {
        guard !snapshots.contains(id) else { return }
        snapshots.append(id)
        snapshots.sort()
    }

    /// Deletes the oldest snapshots while `metadata.max.retention.ms` or
    /// `metadata.max.retention.bytes` is exceeded, along with the log before the oldest remaining
    /// one. The newest two are kept regardless of size, because a follower may be fetching the
    /// older one.
    func clean(now: Int64) throws(QuorumError) {
        if hasUnflushedRecords { try flush() }
        while snapshots.count > 2,
            try onDisk({ () throws(FileError) in try isOverdue(snapshots[0], now: now) })
        {
            sometimes(.metadataLogCleaned)
            try remove(path(of: snapshots[0]))
            snapshots.removeFirst()
            guard snapshots[0].endOffset > startOffset else { continue }
            // Delete the old segment files immediately, because no reader retains a segment between
            // calls.
            for file in try advanceLogStart(
                before: min(snapshots[0].endOffset, endOffset), now: now)
            {
                try remove(file)
            }
        }
    }

    private func remove(_ path: String) throws(QuorumError) {
        try onDisk { () throws(FileError) in try fileSystem.remove(path) }
    }

    /// Advances the log start offset and returns the files that are no longer in use.
    private func advanceLogStart(before offset: Offset, now: Int64) throws(QuorumError) -> [String]
    {
        do throws(LogError) {
            try log.deleteRecords(before: offset)
            return try log.applyRetention(now: now, highWatermark: endOffset).files
        } catch {
            throw .log(error)
        }
    }

    private func isOverdue(_ id: SnapshotID, now: Int64) throws(FileError) -> Bool {
        if settings.retentionBytes >= 0 {
            var bytes = Int64(log.sizeInBytes)
            for each in snapshots {
                bytes += Int64(try fileSystem.status(path(of: each))?.size ?? 0)
            }
            if bytes > settings.retentionBytes { return true }
        }
        guard settings.retentionMs >= 0, let last = try lastTimestamp(in: id) else { return false }
        return now - last > settings.retentionMs
    }

    /// Returns the timestamp of the last record in a snapshot, or `nil` if it has no readable
    /// header.
    private func lastTimestamp(in id: SnapshotID) throws(FileError) -> Int64? {
        let file = try fileSystem.open(path(of: id), .read)
        defer { file.close() }
        let head = try file.readBytes(at: 0, count: min(try file.size, 1 << 16))
        let first = try? MetadataBatch.whole(in: head, path: path(of: id)).batches.first
        guard case .snapshotHeader(let header)? = first?.controls.first else { return nil }
        return header.lastContainedLogTimestamp
    }

    /// Resets the log to the end of the newest snapshot if that snapshot is ahead of it.
    func startBehindNewestSnapshot() throws(QuorumError) {
        guard let newest = snapshots.last else { return }
        if newest.epoch > lastLogEpoch || newest.endOffset > endOffset {
            try start(behind: newest)
        }
    }

    /// Deletes the whole log and restarts it at the end of a snapshot.
    func start(behind id: SnapshotID) throws(QuorumError) {
        try prepareTruncation()
        do throws(LogError) {
            try log.truncateFullyAndStart(at: id.endOffset)
        } catch {
            throw .log(error)
        }
        try flush()
    }

    private var lastLogEpoch: LeaderEpoch {
        log.latestEpoch == .none && endOffset == snapshots.last?.endOffset
            ? lastEpoch : log.latestEpoch
    }

    func close() throws(LogError) {
        if hasUnflushedRecords { try log.flush() }
        try log.close()
        do throws(FileError) { try committed.sync() } catch { throw .io(error) }
    }
}
