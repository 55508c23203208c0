public import KafkaWire

/// Cleaner operations that need the log's lock: inspecting the log and swapping in cleaned
/// segments.
extension PartitionLog {
    /// Returns the range of the log that can be compacted now, which is limited to flushed data.
    ///
    /// - Parameters:
    ///   - checkpoint: the log's entry in `cleaner-offset-checkpoint`.
    ///   - now: milliseconds since the epoch.
    public func cleanableRange(
        checkpoint: Offset?, highWatermark: Offset, now: Int64
    ) throws(LogError) -> CleanableRange {
        let stable = min(lastStableOffset(highWatermark: highWatermark), flushedOffset)
        let isLagging = config.minCompactionLagMs > 0
        let hasMaxLag = config.maxCompactionLagMs < .max
        let log = try reading { () throws(FileError) in
            var summaries: [SegmentSummary] = []
            var firstTimestamps: [Int64?] = []
            for segment in segments {
                let isActive = segment === active
                let largest = isLagging && !isActive ? try segment.largestTimestamp() : 0
                summaries.append(
                    SegmentSummary(
                        baseOffset: segment.baseOffset, sizeInBytes: segment.size,
                        largestTimestamp: largest))
                let first = hasMaxLag && !isActive ? try segment.firstTimestamp() : nil
                firstTimestamps.append(first)
            }
            return CleanableLog(
                segments: summaries, firstTimestamps: firstTimestamps,
                logStartOffset: logStartOffset, logEndOffset: logEndOffset,
                lastStableOffset: stable)
        }
        return CleanableRange(log, checkpoint: checkpoint, config: config, now: now)
    }

    /// Returns the lowest offset that the log was truncated to since the previous call, if any.
    /// The caller must lower the cleaner checkpoint to it, because later records are not compacted.
    package func takeLowestTruncation() -> Offset? { compaction.takeLowestTruncation() }

    /// Returns the input for cleaning `range`.
    public func cleanerInput(
        _ range: CleanableRange, highWatermark: Offset
    ) throws(LogError) -> CleanerInput {
        try reading { () throws(FileError) in try active.writeDeferred() }
        let all = segments.map {
            CleanerSegment(baseOffset: $0.baseOffset, logBytes: $0.size, modified: $0.modified)
        }
        let closed = all.dropLast().prefix { $0.baseOffset < range.firstUncleanableOffset }
        return CleanerInput(
            directory: directory, fileSystem: fileSystem, config: config,
            generation: unsynced.generation, repairCount: damage.repairCount, gapLimit: gapLimit,
            gaps: manifest.gaps, logStartOffset: logStartOffset, logEndOffset: logEndOffset,
            flushedOffset: flushedOffset, segments: Array(closed),
            laterSegments: Array(all[closed.count...]), producers: producerStates,
            highWatermark: highWatermark, range: range)
    }

    /// Returns whether `work` must stop, because the log is damaged, or was deleted, repaired or
    /// truncated.
    package func supersedes(_ work: CleanerWork) -> Bool {
        isRetired || hasDamage || work.repairCount != damage.repairCount
            || work.input.generation != unsynced.generation
    }

    /// Adds the swap that `work` has ready to the manifest, and returns the indexes of the segments
    /// that it replaces. An owner whose flushes run concurrently must call this and flush the log
    /// before `swap`.
    ///
    /// - Throws: `superseded`, as `swap` does.
    @discardableResult
    package func announceSwap(_ work: CleanerWork) throws(CleanerError) -> Range<Int> {
        let ready = work.readySegment
        let first = segments.firstIndex { $0.baseOffset == ready.replaced.first?.baseOffset }
        guard let first, failure == nil, !moving.isActive, allowsCleaning, !supersedes(work),
            work.input.directory == directory, matches(ready.replaced, at: first)
        else { throw .superseded }
        let range = first..<first + ready.replaced.count
        let end = segments[range.upperBound].baseOffset
        manifest.announceSwap(
            .init(base: segments[first].baseOffset, end: end, size: ready.writer.count))
        updateUnsyncedManifest()
        return range
    }

    /// Replaces a group of segments with the cleaned segment that `work` has ready.
    ///
    /// An announced swap only renames files. Returns the obsolete files, which the caller must
    /// delete after `file.delete.delay.ms`.
    /// - Throws: `superseded` if the log has changed since the work started, is being moved to
    ///   another directory, or is retired; cancel the work then. `io` if the log has failed.
    public func swap(_ work: CleanerWork, now: Int64) throws(CleanerError) -> [String] {
        let ready = work.readySegment
        let range = try announceSwap(work)
        compaction.adoptGapLimit(of: work)
        work.willSwap()
        do throws(LogError) {
            let files = try failingLog { () throws(FileError) in
                if !manifest.isSwapStored { try storeManifest() }
                return try replace(range, with: ready.writer, now)
            }
            work.didSwap()
            return files
        } catch {
            switch error {
            case .io(let failure), .failed(let failure): throw .io(failure)
            case .offsetOutOfRange, .corrupt, .separatedFromJournal:
                preconditionFailure("a segment swap cannot fail with a read error")
            }
        }
    }

    private func matches(_ replaced: ArraySlice<CleanerSegment>, at first: Int) -> Bool {
        // The active segment is never replaced.
        guard first + replaced.count < segments.count else { return false }
        return zip(replaced, segments[first...]).allSatisfy {
            $0.baseOffset == $1.baseOffset && $0.logBytes == $1.size
        }
    }

    private func replace(
        _ range: Range<Int>, with writer: CleanedSegmentWriter, _ now: Int64
    ) throws(FileError) -> [String] {
        let replaced = Array(segments[range])
        var files: [String] = []
        for segment in replaced { files += try renameForDeletion(segment) }
        let segment = writer.replacement(
            modified: replaced[replaced.count - 1].modified, now: now)
        try segment.rename(to: .live)
        segment.revision = tier.nextRevision()
        segments.replace(range, with: segment)
        unsynced.remove(replaced)
        manifest.completeSwap()
        updateUnsyncedManifest()
        // Keep only the snapshots at segment base offsets, and the latest one.
        let last = snapshots.offsets.last
        try snapshots.removeAll(in: directory, fileSystem) { snapshot in
            snapshot != last && replaced.dropFirst().contains { $0.baseOffset == snapshot }
        }
        return files
    }
}

extension CleanerWork {
    /// The number of repairs that the log had when the work started.
    package var repairCount: Int { input.repairCount }
}
