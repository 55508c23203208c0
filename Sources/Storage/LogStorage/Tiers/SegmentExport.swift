import KafkaWire

/// A segment that no longer accepts records.
package struct ClosedSegment: Sendable, Equatable {
    /// From its base offset to that of the next segment.
    package let offsets: Range<Offset>
    /// The size of the `.log` file in bytes. It can be 0 after compaction.
    package let size: Int
    /// Whether the segment is on disk. Otherwise a flush is due (`needsFlushForTiering`).
    package let isDurable: Bool
}

/// The files of a closed segment, for an upload. They can be read without the log's lock, even
/// after the segment is deleted. `PartitionLog.isCurrent` detects whether they became obsolete.
package struct SegmentExport: Sendable {
    package let segment: ClosedSegment
    /// The largest record timestamp, or the file's modification time if no record has one.
    package let largestTimestamp: Int64
    package let log: FileSlice
    package let offsetIndex: FileSlice
    package let timeIndex: FileSlice
    /// `nil` if the segment has no abort markers.
    package let transactionIndex: FileSlice?
    /// The leader epochs from the log start offset to the segment's end.
    package let epochs: [EpochStart]
    /// The producer state at the segment's end.
    package let producers: SnapshotSource
    package let order: BatchOrder
    fileprivate let cleaningCount: Int

    /// Returns `epochs` in the format of `leader-epoch-checkpoint`.
    package var epochCheckpoint: [UInt8] {
        Array(CheckpointText.text(epochs.map { "\($0.epoch) \($0.startOffset)" }).utf8)
    }
}

extension PartitionLog {
    /// Returns up to `limit` closed segments that end above `offset`, oldest first. Reads no file.
    package func closedSegments(endingAbove offset: Offset, limit: Int = .max) -> [ClosedSegment] {
        (segmentIndex(of: offset)..<segments.count - 1).lazy.prefix(limit).map(closedSegment(at:))
    }

    private func closedSegment(at index: Int) -> ClosedSegment {
        let segment = segments[index]
        let end = segments[index + 1].baseOffset
        return ClosedSegment(
            offsets: segment.baseOffset..<end, size: segment.size,
            isDurable: end <= syncedClosedEnd)
    }

    /// Returns the total size in bytes of the segments that end above `offset`, including the
    /// active one.
    package func sizeInBytes(endingAbove offset: Offset) -> Int {
        guard offset < logEndOffset else { return 0 }
        return segments.bytes(from: segmentIndex(of: offset))
    }

    /// Returns the largest record timestamp of the segment that contains `offset`, or the file's
    /// modification time if no record has one. The first call for a segment reads its indexes, so
    /// a deletion also needs `timestampChecks(ofSegmentAt:)`.
    package func largestTimestamp(ofSegmentAt offset: Offset) throws(LogError) -> Int64 {
        try reading { () throws(FileError) in
            try retentionTimestamp(ofSegment: segmentIndex(of: offset))
        }
    }

    /// Opens the closed segment with this base offset, or returns `nil` if there is none. The first
    /// call for a segment reads its indexes.
    ///
    /// - Throws: `corrupt` while the segment awaits a repair. The store would keep a wrong index.
    package func exportSegment(at baseOffset: Offset) throws(LogError) -> SegmentExport? {
        let index = segmentIndex(of: baseOffset)
        let segment = segments[index]
        guard segment.baseOffset == baseOffset, segment !== active else { return nil }
        if let finding = damage[baseOffset] {
            throw .corrupt("\(finding.reason); martlet scrub status shows its repair")
        }
        let closed = closedSegment(at: index)
        let end = closed.offsets.upperBound
        func slice(_ kind: SegmentFileKind, _ count: Int) throws(FileError) -> FileSlice {
            let file = try fileSystem.open(segment.path(kind), .read)
            file.yieldToSyncs()
            return FileSlice(file: file, position: 0, count: count)
        }
        return try reading { () throws(FileError) in
            let timestamp = try segment.largestTimestamp()
            let indexes = try segment.loadedIndexes()
            let abortBytes = try segment.transactionIndex().count * TransactionIndex.entrySize
            var aborts: FileSlice?
            if abortBytes > 0 { aborts = try slice(.transactionIndex, abortBytes) }
            return SegmentExport(
                segment: closed, largestTimestamp: timestamp, log: try slice(.log, segment.size),
                offsetIndex: try slice(.offsetIndex, indexes.offset.count * OffsetIndex.entrySize),
                timeIndex: try slice(.timeIndex, indexes.time.count * TimeIndex.entrySize),
                transactionIndex: aborts,
                epochs: epochs.cache.entries.filter { $0.startOffset < end },
                producers: snapshotSource(at: end),
                order: order(ofSegment: index), cleaningCount: tier.cleaningCount)
        }
    }

    /// Returns whether the exported files are still part of this log: since the export, it was not
    /// truncated, and the segment was neither rewritten nor found damaged. Check this after reading
    /// the files.
    package func isCurrent(_ export: SegmentExport) -> Bool {
        let segment = segments[segmentIndex(of: export.segment.offsets.lowerBound)]
        return !isRetired && export.producers.truncationCount == tier.truncationCount
            && segment.revision <= export.cleaningCount && damage[segment.baseOffset] == nil
    }

    /// Returns the time at which the active segment started to accept records, or `nil` if it is
    /// empty. Record timestamps are not used, because producers can set them arbitrarily.
    ///
    /// - Parameter now: milliseconds since the epoch.
    package func activeSegmentStartMs(now: Int64) -> Int64? {
        active.size > 0 ? active.startMs(now: now) : nil
    }

    /// Rolls the active segment if it has records and is at least `ageMs` old, so that it can be
    /// uploaded. Returns whether it rolled, in which case the caller should flush the log.
    @discardableResult
    package func rollActiveSegment(olderThanMs ageMs: Int64, now: Int64) throws(LogError) -> Bool {
        guard let start = activeSegmentStartMs(now: now), now.saturatingDifference(start) >= ageMs
        else { return false }
        advanceTime(to: now)
        if let failure { throw .failed(failure) }
        do throws(FileError) {
            try rollSegment(at: logEndOffset, now: now)
        } catch {
            // A failed roll is undone, so appends can continue.
            throw .io(error)
        }
        return true
    }
}
