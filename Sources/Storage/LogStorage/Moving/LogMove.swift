import KafkaRecords
public import KafkaWire

/// Copies a log to another log directory while it is in use, then replaces it with the copy
/// (KIP-113).
///
/// `copying`: batches are copied until the copy has nearly caught up. `settled`: the original's
/// contents at one point in time are durable in the copy, which is still named as a future replica.
/// `placed`: the copy's directory has the partition's name; after a crash the node finds two
/// directories and uses the one without the placed-copy marker. `closed`: flushes of the original
/// no longer take effect, so that no record is acknowledged unless it is durable in the copy.
/// `replaced`: the original's directory has been renamed, and the copy is the log. If the original
/// is truncated, `retreat` returns from `placed` or `closed` to `copying`.
///
/// Call `next`, `place`, `retreat` and `replace` under the original's lock; their I/O is limited to
/// directory entries and a small amount of recently appended data. Call `perform` without the lock.
/// All calls must be made on one thread.
public final class LogMove {
    /// The next step in moving a log between directories, to be performed without the original
    /// log's lock.
    public enum Action: Sendable {
        /// Prefetch a part of the original that must be cached before it can be read.
        case warm(FileSlice)
        /// Append these batches to the copy.
        case copy(FileSlice)
        /// Truncate the copy to match the original. The owner must first lower the copy's recovery
        /// point.
        case truncate(to: Offset)
        /// Empty the copy and restart it at this offset, because the original no longer has its
        /// records or the copy may have lost some. The owner must first lower the recovery point.
        case restart(at: Offset)
        /// Append these batches, adopt the original's producer and epoch state, and flush.
        case settle(FileSlice?)
        /// Append the batches written since the last `settle`, adopt the original's producer and
        /// epoch state, and flush. Flushes of the original no longer take effect.
        case close(FileSlice?)
    }

    /// The progress of the move.
    public enum Stage: Sendable { case copying, settled, placed, closed, replaced }

    /// The result of `replace`.
    public enum Replacement: Sendable, Equatable {
        case done
        /// Too much data was appended in the meantime. Continue with `next`.
        case again
        /// The original was truncated, or a start offset advanced too far. Call `retreat`.
        case superseded
    }

    /// The maximum number of bytes copied at once. A single larger batch is copied whole.
    public static let chunkBytes = 1 << 20
    /// The maximum number of bytes copied under the lock.
    static let lockedBytes = 4 << 20
    /// The number of prefetch attempts before the log being moved is read from disk under its lock.
    static let warmings = 3

    /// The future replica's log in the destination directory. Only the move's thread uses it until
    /// it has replaced the original.
    public let copy: PartitionLog
    public private(set) var stage = Stage.copying
    /// The original's log start offset when it was last checked.
    public private(set) var logStartOffset: Offset
    /// The offset that the copy must be truncated to before copying continues.
    private var cut: Offset?
    /// Whether the copy may have lost records before the move resumed.
    private var mustRestart: Bool
    private var handover: PartitionLog.Handover?
    /// The state for the `restart` action, if the original has a remote head.
    private var remoteHead: LogRestart?
    private var warmed = 0
    /// The cached first offset of the copy, and the original's log start offset that it was
    /// computed for.
    private var first: (of: Offset, offset: Offset)?

    /// Starts or resumes a move of `source`. Records in the copy that the original lacks will be
    /// truncated. Neither log may be written to during this call.
    public init(of source: PartitionLog, to copy: PartitionLog) {
        source.moving.start()
        self.copy = copy
        logStartOffset = source.logStartOffset
        mustRestart =
            copy.localStartOffset > source.localStartOffset || !copy.knownDamage.isEmpty
            || copy.manifest.stored == nil && !copy.hasNoBatches
        if mustRestart { return }
        let end = Self.commonEnd(source, copy)
        if end < copy.logEndOffset { cut = end }
        if !Self.hasSameBatch(source, copy, before: end) { cut = copy.logStartOffset }
    }

    /// Returns whether the copy's last batch below `end` matches the original's. Also returns false
    /// if it cannot be read, because the move then cannot be resumed.
    private static func hasSameBatch(
        _ source: PartitionLog, _ copy: PartitionLog, before end: Offset
    ) -> Bool {
        let start = max(source.localStartOffset, copy.localStartOffset)
        guard end > start else { return true }
        do throws(LogError) {
            let last = try copy.header(at: end - 1)
            return try last == source.header(at: end - 1)
        } catch {
            return false
        }
    }

    /// Returns the offset up to which the copy matches the original, according to their leader
    /// epochs (KIP-101).
    private static func commonEnd(_ source: PartitionLog, _ copy: PartitionLog) -> Offset {
        var end = min(source.logEndOffset, copy.logEndOffset)
        var epoch = copy.latestEpoch
        while epoch > .none {
            let (found, sourceEnd) = source.endOffset(forEpoch: epoch)
            guard found > .none else { break }
            end = min(end, sourceEnd)
            if found == epoch { break }
            let (known, copyEnd) = copy.endOffset(forEpoch: found)
            end = min(end, copyEnd)
            epoch = known == found ? .none : known
        }
        return end
    }

    // MARK: With the lock

    /// Returns the next step of the move, from comparing the copy with the original log. Valid in
    /// the `copying` and `placed` stages.
    public func next(_ source: PartitionLog) throws(LogMoveError) -> Action {
        precondition(stage == .copying || stage == .placed, "the move is not in its copying stage")
        copy.config = source.config
        applyTruncation(source)
        if let cut {
            // The copy has no producer state for an offset in its remote head.
            let isRemote = copy.hasRemoteHead && cut < copy.localStartOffset
            return .truncate(to: isRemote ? min(cut, copy.logStartOffset) : cut)
        }
        logStartOffset = source.logStartOffset
        let first = try firstOffset(source)
        if mustRestart || copy.logEndOffset < first
            || copy.hasNoBatches && copy.logEndOffset != first
            || source.hasRemoteHead && copy.logStartOffset > logStartOffset
        {
            remoteHead = try restartState(of: source)
            return .restart(at: first)
        }
        let read = try read(source)
        if read.slice == nil, let cold = read.cold {
            warmed += 1
            return .warm(cold)
        }
        warmed = 0
        if let slice = read.slice, read.nextOffset < source.logEndOffset { return .copy(slice) }
        handover = source.handover
        guard stage == .placed else { return .settle(read.slice) }
        source.moving.holdFlushes(from: source.flushedOffset)
        return .close(read.slice)
    }

    /// Returns whether the original was truncated since `next`. If so, the data read from it in the
    /// meantime is unreliable; the following `next` handles this.
    public func wasCut(_ source: PartitionLog) -> Bool { source.moving.wasTruncated }

    private func applyTruncation(_ source: PartitionLog) {
        guard let end = source.moving.takeTruncation() else { return }
        if end < cut ?? copy.logEndOffset { cut = end }
        first = nil
    }

    private func restartState(of source: PartitionLog) throws(LogMoveError) -> LogRestart? {
        guard source.hasRemoteHead else { return nil }
        let start = source.localStartOffset
        let snapshot = try reading { () throws(FileError) in
            try source.snapshotSource(at: start).read()
        }
        return LogRestart(
            offset: start, logStartOffset: logStartOffset, epochs: source.epochHistory,
            producerSnapshot: snapshot)
    }

    /// Returns the base offset of the batch that contains the original's local start offset.
    private func firstOffset(_ source: PartitionLog) throws(LogMoveError) -> Offset {
        if source.hasRemoteHead { return source.localStartOffset }
        if let first, first.of == logStartOffset { return first.offset }
        var offset = logStartOffset
        do throws(LogError) {
            if let header = try source.header(at: offset) {
                offset = min(offset, header.baseOffset)
            }
        } catch {
            throw .original(error)
        }
        // Cache the offset only if the log has a batch at its start offset.
        if logStartOffset < source.logEndOffset { first = (logStartOffset, offset) }
        return offset
    }

    private func read(_ source: PartitionLog) throws(LogMoveError) -> LogRead {
        do throws(LogError) {
            return try source.read(
                from: max(copy.logEndOffset, source.localStartOffset), maxBytes: Self.chunkBytes,
                upTo: source.logEndOffset,
                atLeastOneBatch: true, cachedOnly: warmed < Self.warmings)
        } catch {
            throw .original(error)
        }
    }

    /// Renames the directory of the caught-up, flushed copy to the partition's name. The rename is
    /// durable once its log directory is synced.
    public func place(as directory: String) throws(LogMoveError) {
        precondition(stage == .settled, "only a settled copy can be renamed into place")
        try writing { () throws(LogError) in try copy.rename(to: directory) }
        stage = .placed
    }

    /// Renames the copy's directory back to its future replica name and resumes copying. Flushes of
    /// the original take effect again.
    public func retreat(to directory: String, from source: PartitionLog) throws(LogMoveError) {
        precondition(
            stage == .placed || stage == .closed,
            "only a copy that was renamed into place can be renamed back")
        let truncatedTo = source.moving.takeTruncation()
        source.endMoving()
        source.moving.start()
        if let truncatedTo { source.moving.truncated(to: truncatedTo) }
        try writing { () throws(LogError) in try copy.rename(to: directory) }
        stage = .copying
    }

    /// Copies the last batches, and renames the original's directory to `aside`. After `done`, the
    /// owner uses the copy as the log. The copy's flushes take effect once the owner has synced the
    /// original's log directory and called `endMoving` on the copy.
    public func replace(
        _ source: PartitionLog, movingItTo aside: String, now: Int64
    ) throws(LogMoveError) -> Replacement {
        precondition(stage == .closed, "the copy is not complete")
        guard !source.moving.wasTruncated, source.logStartOffset == logStartOffset,
            copy.logEndOffset >= source.firstSegmentOffset
        else {
            return .superseded
        }
        guard try copyRest(source) else {
            stage = .placed
            return .again
        }
        precondition(copy.flushedOffset >= source.flushedOffset, "the copy is not synced to disk")
        try writing { () throws(LogError) in
            try copy.take(source.handover, rolls: false, now: now)
        }
        do throws(LogError) { try source.rename(to: aside) } catch { throw .original(error) }
        copy.config = source.config
        copy.inheritUploads(from: source)
        copy.moving.start()
        copy.moving.holdFlushes(from: copy.flushedOffset)
        source.closeIdleFiles()
        source.moving.end()
        stage = .replaced
        return .done
    }

    private func copyRest(_ source: PartitionLog) throws(LogMoveError) -> Bool {
        var copied = 0
        warmed = Self.warmings
        defer { warmed = 0 }
        while copy.logEndOffset < source.logEndOffset {
            let read = try read(source)
            guard let slice = read.slice else { return true }
            copied += slice.count
            guard copied <= Self.lockedBytes else { return false }
            try append(slice)
        }
        return true
    }

    // MARK: Without the lock

    /// Performs an action returned by `next`.
    public func perform(_ action: Action, now: Int64) throws(LogMoveError) {
        switch action {
        case .warm(let slice):
            try reading { () throws(FileError) in
                try slice.prefetch()
            }
        case .copy(let slice):
            try append(slice)
            // Only a copy with a manifest can be resumed.
            if copy.manifest.stored == nil { try flush() }
        case .truncate(let end):
            try writing { () throws(LogError) in try copy.truncate(to: end) }
            cut = nil
        case .restart(let start):
            try writing { () throws(LogError) in
                guard let remoteHead else { return try copy.truncateFullyAndStart(at: start) }
                try copy.restart(remoteHead, now: now)
            }
            mustRestart = false
        case .settle(let slice):
            try finish(slice, rolls: true, now)
            stage = .settled
        case .close(let slice):
            try finish(slice, rolls: false, now)
            stage = .closed
        }
        try raiseStart()
    }

    /// Flushes the data copied so far.
    public func flush() throws(LogMoveError) {
        try writing { () throws(LogError) in try copy.flush() }
    }

    private func finish(_ slice: FileSlice?, rolls: Bool, _ now: Int64) throws(LogMoveError) {
        if let slice { try append(slice) }
        guard let handover else { preconditionFailure("the handover has not started") }
        self.handover = nil
        guard copy.logEndOffset <= handover.end else {
            throw .damaged("the source log was truncated while it was being copied")
        }
        try writing { () throws(LogError) in try copy.take(handover, rolls: rolls, now: now) }
        try raiseStart()
        try flush()
    }

    private func raiseStart() throws(LogMoveError) {
        let start = min(logStartOffset, copy.logEndOffset)
        try writing { () throws(LogError) in try copy.deleteRecords(before: start) }
    }

    private func append(_ slice: FileSlice) throws(LogMoveError) {
        let bytes = try reading { () throws(FileError) in try slice.bytes() }
        // The offsets of batches that are not copied would become a valid gap in the copy.
        guard Self.wholeBatchBytes(in: bytes) == slice.count else {
            throw .damaged("a batch after offset \(copy.logEndOffset) is missing or incomplete")
        }
        do throws(AppendError) {
            // Bytes have no padding.
            _ = try unsafe copy.appendReplicated(bytes.span.bytes)
        } catch {
            switch error {
            case .io(let cause): throw .copy(.io(cause))
            case .kafka(_, let reason): throw .damaged(reason)
            case .invalidRecords:
                preconditionFailure("copied batches must not be validated record by record")
            }
        }
    }

    private static func wholeBatchBytes(in bytes: [UInt8]) -> Int {
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var batches = BatchIterator(span)
        while (try? batches.next()) != nil {}
        return batches.position
    }

    private func reading<T>(_ body: () throws(FileError) -> T) throws(LogMoveError) -> T {
        do throws(FileError) { return try body() } catch { throw .original(.io(error)) }
    }

    private func writing(_ body: () throws(LogError) -> Void) throws(LogMoveError) {
        do throws(LogError) { try body() } catch { throw .copy(error) }
    }
}

/// The reason a move failed.
public enum LogMoveError: Error, Sendable, Equatable {
    /// The original could not be read or renamed.
    case original(LogError)
    /// The copy could not be written.
    case copy(LogError)
    /// The original holds a batch that is not valid.
    case damaged(String)
}
