public import KafkaWire

extension PartitionLog {
    /// Removes all records at or above `offset`, as a follower does when it has diverged from the
    /// leader.
    ///
    /// The batch that contains `offset` is removed entirely, so the log may end below `offset`. The
    /// truncation is durable on return, so removed data cannot appear to continue later appends.
    /// The owner must first lower the checkpointed recovery point to at most the new log end offset
    /// (`prepareTruncation`), because recovery trusts everything below it.
    ///
    /// Truncating to the log end offset only removes an epoch that started there and has no
    /// records. Truncating into the remote head loses the producer state, which only `restart` can
    /// supply.
    public func truncate(to offset: Offset) throws(LogError) {
        guard offset < logEndOffset else {
            if epochs.truncate(fromEnd: offset) { sometimes(.truncationForgetsEpoch) }
            return
        }
        guard offset >= segments[0].baseOffset else {
            guard offset > logStartOffset else { return try truncateFullyAndStart(at: offset) }
            let state = LogRestart(
                offset: offset, logStartOffset: logStartOffset, epochs: epochs.cache.entries,
                producerSnapshot: nil)
            return try restart(state, now: now)
        }
        var aside: SetAsideFiles?
        try cut(at: offset, into: &aside)
    }

    /// Truncates the log within its segments. Whole segments move to `aside` if it is given.
    func cut(at offset: Offset, into aside: inout SetAsideFiles?) throws(LogError) {
        let index = segmentIndex(of: offset)
        let (end, first) = try reading { () throws(FileError) in
            let end = try self.end(cutAt: offset)
            return (end, try firstRemoved(from: end, inSegment: index))
        }
        try failingLog { () throws(FileError) in
            sometimes(.logTruncated)
            try leaveJournal()
            if index + 1 < segments.count {
                sometimes(.truncationRemovesSegments)
                // Newest first, so that a crash leaves no gap.
                for segment in segments[(index + 1)...].reversed() {
                    try aside?.take(segment, behind: end)
                    try remove(segment)
                }
                segments.removeAll(after: index)
                if let aside { try aside.sync() } else { try fileSystem.syncDirectory(directory) }
            }
            try active.truncate(to: end, at: first, now: now)
            try ended(at: end)
            try trimStoredManifest()
            if try active.nextOffset() < end { try endInGap(at: end) }
        }
    }

    /// Rolls an empty segment to preserve the log end offset when compaction has removed the
    /// offsets just below it. Otherwise a follower would restart with a lower end offset and not
    /// catch up with its leader until the next write.
    private func endInGap(at end: Offset) throws(FileError) {
        sometimes(.truncationEndsInGap)
        if gapLimit != nil { try setGapLimit(end) }
        try rollSegment(at: end, now: now)
        try fileSystem.syncDirectory(directory)
    }

    /// Stops counting the records that a truncation to `offset` will remove as flushed, even if a
    /// flush in progress covers them. Returns whether `flushedOffset` was lowered.
    public func prepareTruncation(to offset: Offset) throws(LogError) -> Bool {
        let end = try reading { () throws(FileError) in try self.end(cutAt: offset) }
        unsynced.startGeneration()
        moving.truncated(to: end)
        journaled.truncated(to: end)
        guard flushedOffset > end, !PlantedBug.trustedTruncation.isPlanted else { return false }
        offsets.lowerFlushed(to: end)
        return true
    }

    /// Returns the log end offset after a truncation to `offset`, which removes whole batches only.
    /// If records are missing at `offset`, the log ends before them, so that they are fetched
    /// again.
    func end(cutAt offset: Offset) throws(FileError) -> Offset {
        guard offset >= segments[0].baseOffset, offset < logEndOffset else { return offset }
        let index = segmentIndex(of: offset)
        var order = order(ofSegment: index)
        if let batch = try firstRemoved(from: offset, inSegment: index) {
            return min(offset, batch.header.baseOffset)
        }
        order.next = min(offset, try segments[index].nextOffset())
        return order.isComplete ? offset : order.next
    }

    /// Returns the first batch that a truncation to `offset` removes. If damage hides it, the cut
    /// is at the damage, because no other replica can repair records that have diverged.
    func firstRemoved(from offset: Offset, inSegment index: Int) throws(FileError)
        -> LogSegment.Found?
    {
        do throws(FileError) {
            return try segments[index].batch(holding: offset, order(ofSegment: index))
        } catch {
            guard error.isDamage || error.isUnreadable else { throw error }
            let found = try segments[index].firstDamage(order(ofSegment: index))
            let end = found.header.baseOffset
            guard end == offset || end < offset && damage.mayTruncateFurther else { throw error }
            return found
        }
    }

    private func ended(at end: Offset) throws(FileError) {
        try lowerGapLimit(to: end)
        offsets.reset(start: logStartOffset, end: end)
        changedBelowEnd(end)
        epochs.truncate(fromEnd: end)
        if end < producers.endOffset {
            sometimes(.truncationRewindsProducers)
            let replay = ProducerReplay(log: self, now: now)
            producers = try snapshots.restoreProducers(upTo: end, of: segments, with: replay)
        }
    }

    /// Lowers the offset below which recovery accepts gaps between segments to `end`, because the
    /// records written from there have none.
    func lowerGapLimit(to end: Offset) throws(FileError) {
        if let gapLimit, gapLimit > end { try setGapLimit(end) }
    }

    /// Invalidates the flush, move, upload and cleaner state for offsets at or above `end`.
    func changedBelowEnd(_ end: Offset) {
        tier.forgetUploads()
        updateUnsyncedStart()
        compaction.truncated(to: end)
        damage.truncated(to: end)
        journaled.truncated(to: end)
        moving.truncated(to: end)
        snapshots.truncated(to: end)
        unsynced.truncated(keeping: segments)
        manifest.truncated(to: end, activeSegment: active.baseOffset)
        updateUnsyncedManifest()
    }

    /// Deletes all records and restarts the log, empty, at `offset`.
    public func truncateFullyAndStart(at offset: Offset) throws(LogError) {
        // After a crash, recovery would mistake the removed part of a tiered log for a remote head.
        if keepsRemoteHead, hasRemoteHead || !hasNoBatches || offset > logEndOffset {
            let state = LogRestart(
                offset: offset, logStartOffset: offset, epochs: [], producerSnapshot: nil)
            return try restart(state, now: now)
        }
        try failingLog { () throws(FileError) in
            sometimes(.logBegunAnew)
            try leaveJournal()
            try lowerGapLimit(to: offset)
            // An event loop may lower the start of an empty log, which cannot leave a gap.
            let mayDeferManifest = hasNoBatches && offset <= active.baseOffset
            for segment in segments.reversed() { try remove(segment) }
            manifest.forbidGaps()
            if !mayDeferManifest { try storeManifest(LogManifest(logStartOffset: offset)) }
            try snapshots.removeAll(in: directory, fileSystem) { _ in true }
            let segment = try LogSegment.create(
                directory: directory, baseOffset: offset,
                indexIntervalBytes: config.indexIntervalBytes, fileSystem: fileSystem, now: now)
            segments = SegmentList([segment])
            producers.removeAll(endOffset: offset)
            epochs.replace(with: LeaderEpochCache())
            offsets.reset(start: offset, end: offset)
            changedBelowEnd(offset)
        }
    }

    /// Advances the log start offset to `offset`, making lower offsets unreadable. Retention later
    /// deletes the segments entirely below it. The start offset never decreases. The caller must
    /// ensure that `offset` is not above the high watermark.
    /// - Throws: `offsetOutOfRange` above the log end offset.
    public func deleteRecords(before offset: Offset) throws(LogError) {
        guard offset > logStartOffset else { return }
        guard offset <= logEndOffset else {
            throw .offsetOutOfRange(requested: offset, start: logStartOffset, end: logEndOffset)
        }
        raiseStart(to: offset)
    }

    /// Advances the log start offset to `offset`, which must not be above the log end offset.
    func raiseStart(to offset: Offset) {
        guard offsets.raiseStart(to: offset) else { return }
        sometimes(.recordsDeleted)
        manifest.startRaised(to: offset)
        updateUnsyncedStart()
        producers.forgetEnded(below: offset)
        epochs.truncate(fromStart: offset)
    }

    private func remove(_ segment: LogSegment) throws(FileError) {
        segment.closeFiles()
        for kind in SegmentFileKind.allCases where kind != .producerSnapshot {
            let path = segment.path(kind)
            if try fileSystem.status(path) != nil { try fileSystem.remove(path) }
        }
    }
}
