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
    /// This may read segments and write the manifest. An owner with a lock runs the timestamp
    /// checks, calls `expire`, flushes the log and calls `deleteExpired` instead.
    /// - Parameter now: milliseconds since the epoch.
    public func applyRetention(now: Int64, highWatermark: Offset) throws(LogError)
        -> RetentionResult
    {
        while true {
            let checks = try timestampChecksAwaitedByRetention(
                now: now, highWatermark: highWatermark, expiringUpTo: highWatermark)
            if checks.isEmpty { break }
            for var check in checks {
                check.run()
                try complete(check)
            }
        }
        let reasons = try expire(now: now, upTo: highWatermark)
        if !reasons.isEmpty { try storeStart() }
        return try deleteExpired(because: reasons, now: now, highWatermark: highWatermark)
    }

    /// Makes the log start offset durable, even on a full disk. No flush may be running.
    package func storeStart() throws(LogError) {
        try failingLog { () throws(FileError) in try storeManifest() }
    }

    /// Whether `expire` applies. The uploader expires the records of a tiered log, unless
    /// `remote.log.copy.disable` is set.
    var expiresOwnRecords: Bool {
        guard let tiering = config.tiering, tiering.mode != .backup else { return true }
        return tiering.mode == .tiered && tiering.isCopyDisabled
    }

    /// Advances the log start offset past the segments below `end` that are past retention, and
    /// returns the reason for each. A segment expires by age only once its timestamp is verified
    /// (`timestampChecksAwaitedByRetention`).
    ///
    /// - Parameter hold: the records that the topic's table still needs.
    package func expire(now: Int64, upTo end: Offset, hold: TableHold? = nil) throws(LogError)
        -> [RetentionPlan.Reason]
    {
        advanceTime(to: now)
        guard expiresOwnRecords else { return [] }
        let expired = try verifiedPart(of: self.plan(config, now: now, upTo: end))
        let plan = try unheldPart(of: expired, hold, now: now)
        guard plan.count > 0 else { return [] }
        if plan.rollsActiveSegment {
            sometimes(.retentionRollsSegment)
            try failingLog { () throws(FileError) in
                try rollSegment(at: logEndOffset, now: self.now)
            }
        }
        raiseStart(to: segments[plan.count].baseOffset)
        return plan.reasons
    }

    /// Whether the active segment has records, all of which are below the log start offset.
    package var isActiveSegmentDeleted: Bool { logStartOffset == logEndOffset && active.size > 0 }

    /// Closes such a segment, so that retention deletes it without waiting for further appends.
    package func rollDeletedSegment() throws(LogError) {
        guard isActiveSegmentDeleted else { return }
        try failingLog { () throws(FileError) in try rollSegment(at: logEndOffset, now: now) }
    }

    /// Deletes the segments below the durable log start offset or, for a tiered log, applies local
    /// retention. Only changes directory entries.
    ///
    /// - Parameter reasons: the result of `expire`.
    package func deleteExpired(
        because reasons: [RetentionPlan.Reason], now: Int64, highWatermark: Offset
    ) throws(LogError) -> RetentionResult {
        active.forgetBatches()
        if config.tiering?.mode == .tiered {
            return try applyLocalRetention(now: now, highWatermark: highWatermark)
        }
        for segment in segments.dropLast() { segment.closeFiles() }
        let start = min(logStartOffset, manifest.stored?.logStartOffset ?? logStartOffset)
        return try deleteSegments(because: Array(reasons.prefix(segmentIndex(of: start))))
    }

    /// Renames the oldest segments for deletion, one for each reason. The log start offset does not
    /// change.
    func deleteSegments(because reasons: [RetentionPlan.Reason]) throws(LogError) -> RetentionResult
    {
        guard !reasons.isEmpty else { return RetentionResult() }
        return try failingLog { () throws(FileError) in
            sometimes(.retentionDeletes)
            let given = Array(segments[..<reasons.count])
            var result = RetentionResult(reasons: reasons)
            for segment in given {
                result.bytes += segment.size
                result.files += try renameForDeletion(segment)
            }
            segments.removeOldest(given.count)
            unsynced.remove(given)
            let start = segments[0].baseOffset
            try snapshots.removeAll(in: directory, fileSystem) { $0 < start }
            return result
        }
    }

    /// Returns the segments that `applyRetention` would delete now if their indexes are right.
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
    ///
    /// - Parameter isLocal: whether only local copies are deleted. A segment with a timestamp in
    ///   the future then ages from its last write (KAFKA-20609).
    func plan(
        _ config: LogConfig, now: Int64, upTo end: Offset, isLocal: Bool = false
    ) throws(LogError) -> RetentionPlan {
        let limit = config.delete && config.retentionMs >= 0 ? config.retentionMs : nil
        let summaries = try reading { () throws(FileError) in
            var isExpired = limit != nil
            var summaries: [SegmentSummary] = []
            let first = segmentIndex(of: logStartOffset)
            for (index, segment) in segments.enumerated() {
                // Retention stops at the first unexpired segment, so do not read the timestamps of
                // later ones.
                let isAged = isExpired && index >= first
                var largest = isAged ? try retentionTimestamp(ofSegment: index) : .max
                if isLocal, isAged, largest > now, try !hasUnknownTimestamps(segment: index) {
                    largest = try fileSystem.status(segment.path(.log))?.modified ?? largest
                }
                if isAged, let limit { isExpired = now &- largest > limit || largest < 0 }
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

    /// Returns the timestamp from which a segment's age counts. Its deletion also passes any
    /// damaged or missing records, which other replicas may have, so they expire with the next
    /// segment that has records.
    func retentionTimestamp(ofSegment index: Int) throws(FileError) -> Int64 {
        let own = try segments[index].largestTimestamp()
        guard try hasUnknownTimestamps(segment: index) else { return own }
        guard let next = segmentWithRecords(after: index) else { return .max }
        return max(segments[index].size > 0 ? own : 0, try segments[next].largestTimestamp())
    }

    /// Returns whether records of a segment, or those after it, are known to be damaged or missing.
    func hasUnknownTimestamps(segment index: Int) throws(FileError) -> Bool {
        if segments[index].timestampEvidence == .incomplete { return true }
        return try lacksRecords(afterSegment: index)
    }

    /// Returns the index of the next segment that is not empty.
    func segmentWithRecords(after index: Int) -> Int? {
        (index + 1..<segments.count).first { segments[$0].size > 0 }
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
