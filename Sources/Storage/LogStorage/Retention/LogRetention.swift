public import KafkaWire

/// The result of applying retention to one log.
public struct RetentionResult: Sendable, Equatable {
    /// The reason each segment was deleted, oldest first.
    public var reasons: [RetentionPlan.Reason] = []
    /// The number of log bytes deleted.
    public var bytes = 0
    /// The new paths of the obsolete files. Remove them after `file.delete.delay.ms`
    /// (`PendingDeletions`). A restart also removes them.
    public var files: [String] = []
}

extension PartitionLog {
    /// Deletes the oldest segments as required by time, size and the log start offset, and advances
    /// the log start offset. Also closes the files that readers opened in closed segments.
    /// A tiered log applies local retention instead, and keeps its log start offset.
    ///
    /// Under the lock, this only changes directory entries and reads each segment's largest
    /// timestamp from its indexes.
    /// - Parameter now: milliseconds since the epoch.
    public func applyRetention(now: Int64, highWatermark: Offset) throws(LogError)
        -> RetentionResult
    {
        self.now = max(self.now, now)
        if config.tiering?.mode == .tiered {
            return try applyLocalRetention(now: now, highWatermark: highWatermark)
        }
        let plan = try retentionPlan(now: now, highWatermark: highWatermark)
        for segment in segments.dropLast() { segment.closeFiles() }
        guard plan.count > 0 else { return RetentionResult() }
        let result = try deleteSegments(plan, now: now)
        raiseStart(to: segments[0].baseOffset)
        return result
    }

    /// Renames the planned segments for deletion. The log start offset does not change.
    func deleteSegments(_ plan: RetentionPlan, now: Int64) throws(LogError) -> RetentionResult {
        try failingLog { () throws(FileError) in
            if plan.rollsActiveSegment {
                sometimes(.retentionRollsSegment)
                try rollSegment(at: logEndOffset, now: now)
            }
            sometimes(.retentionDeletes)
            let given = Array(segments[..<plan.count])
            var result = RetentionResult(reasons: plan.reasons)
            for segment in given {
                result.bytes += segment.size
                result.files += try renameForDeletion(segment)
            }
            segments.removeFirst(given.count)
            unsynced.segments.removeAll { segment in given.contains { $0 === segment } }
            unsynced.names = true
            let start = segments[0].baseOffset
            for snapshot in snapshots where snapshot < start { try removeSnapshot(snapshot) }
            snapshots.removeAll { $0 < start }
            return result
        }
    }

    /// Returns the segments that `applyRetention` would delete now.
    public func retentionPlan(
        now: Int64, highWatermark: Offset
    ) throws(LogError) -> RetentionPlan {
        switch config.tiering?.mode {
        case .tiered: try localRetentionPlan(now: now, highWatermark: highWatermark)
        case .readOnly: try plan(config, now: now, upTo: .zero)
        case .backup, nil: try plan(config, now: now, upTo: highWatermark)
        }
    }

    /// Returns the segments below `end` that exceed the retention limits of `config`.
    func plan(_ config: LogConfig, now: Int64, upTo end: Offset) throws(LogError) -> RetentionPlan {
        let limit = config.delete && config.retentionMs >= 0 ? config.retentionMs : nil
        let summaries = try reading { () throws(FileError) in
            var isExpired = limit != nil
            var summaries: [SegmentSummary] = []
            for segment in segments {
                // Retention stops at the first unexpired segment, so do not read the timestamps of
                // later ones.
                let largest = isExpired ? try segment.largestTimestamp() : .max
                if isExpired, let limit { isExpired = now &- largest > limit || largest < 0 }
                summaries.append(
                    SegmentSummary(
                        baseOffset: segment.baseOffset, sizeInBytes: segment.size,
                        largestTimestamp: largest))
            }
            return summaries
        }
        return RetentionPlan(
            segments: summaries, config: config, logStartOffset: logStartOffset,
            logEndOffset: logEndOffset, highWatermark: end, now: now)
    }

    /// Renames the files of an obsolete segment to `.deleted`. Returns their new paths.
    func renameForDeletion(_ segment: LogSegment) throws(FileError) -> [String] {
        try segment.rename(to: .deleted)
        segment.closeFiles()
        var files: [String] = []
        for kind in SegmentFileKind.allCases where kind != .producerSnapshot {
            let path = segment.path(kind)
            if try fileSystem.status(path) != nil { files.append(path) }
        }
        return files
    }
}

extension LogSegment {
    /// Returns the largest record timestamp, or the file's modification time if no record has one.
    func largestTimestamp() throws(FileError) -> Int64 {
        let largest = try maxTimestamp().timestamp
        if largest >= 0 { return largest }
        return try fileSystem.status(path(.log))?.modified ?? modified
    }
}
