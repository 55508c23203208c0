import KafkaWire

/// The state of one log that is needed to select the next log to clean.
public struct CleanableLog: Sendable {
    /// All segments, oldest first, the active one last. There is always an active one.
    public var segments: [SegmentSummary]
    /// The timestamp of each segment's first batch, if known, in milliseconds since the epoch. Only
    /// read when `max.compaction.lag.ms` is set.
    public var firstTimestamps: [Int64?]
    public var logStartOffset: Offset
    public var logEndOffset: Offset
    /// At most the high watermark. No open transaction starts below this offset.
    public var lastStableOffset: Offset

    public init(
        segments: [SegmentSummary], firstTimestamps: [Int64?], logStartOffset: Offset,
        logEndOffset: Offset, lastStableOffset: Offset
    ) {
        self.segments = segments
        self.firstTimestamps = firstTimestamps
        self.logStartOffset = logStartOffset
        self.logEndOffset = logEndOffset
        self.lastStableOffset = lastStableOffset
    }
}

/// The part of a log that can be compacted now, and the expected gain.
///
/// A log consists of a clean section, a dirty section that can be cleaned, and an uncleanable
/// section. The last is too recent (`min.compaction.lag.ms`), beyond the last stable offset, or in
/// the active segment.
public struct CleanableRange: Sendable, Equatable {
    /// All lower offsets have already been cleaned.
    public let firstDirtyOffset: Offset
    /// The base offset of the first segment that cannot be cleaned yet.
    public let firstUncleanableOffset: Offset
    /// Bytes below the first dirty offset.
    public let cleanBytes: Int
    /// Bytes of dirty segments that can be cleaned.
    public let dirtyBytes: Int
    /// The time since `max.compaction.lag.ms` expired, in milliseconds; 0 if it has not.
    public let compactionDelayMs: Int64
    /// Whether the checkpoint is outside the log and must be reset to `firstDirtyOffset`.
    public let checkpointIsInvalid: Bool

    /// The fraction of bytes that are dirty, from 0 to 1.
    public var dirtyRatio: Double {
        let total = cleanBytes + dirtyBytes
        return total == 0 ? 0 : Double(dirtyBytes) / Double(total)
    }

    /// Returns whether the log needs cleaning: it is dirty enough, or its oldest dirty record is
    /// too old.
    public func isDue(minCleanableDirtyRatio: Double) -> Bool {
        dirtyBytes > 0 && (compactionDelayMs > 0 || dirtyRatio > minCleanableDirtyRatio)
    }

    /// - Parameters:
    ///   - checkpoint: the log's entry in `cleaner-offset-checkpoint`.
    ///   - now: milliseconds since the epoch.
    public init(_ log: CleanableLog, checkpoint: Offset?, config: LogConfig, now: Int64) {
        precondition(!log.segments.isEmpty, "a log must have an active segment")
        let start = checkpoint ?? log.logStartOffset
        checkpointIsInvalid = start < log.logStartOffset || start > log.logEndOffset
        let firstDirty = checkpointIsInvalid ? log.logStartOffset : start
        firstDirtyOffset = firstDirty

        let bound = Self.bound(log, firstDirty, config, now)
        // Only whole segments are cleaned, so the first one that extends past the bound is
        // excluded.
        let uncleanable = Self.segmentIndex(log.segments, of: max(firstDirty, bound))
        firstUncleanableOffset = log.segments[uncleanable].baseOffset
        let dirty = Self.segmentIndex(log.segments, of: firstDirty)
        cleanBytes = log.segments[..<dirty].reduce(0) { $0 + $1.sizeInBytes }
        dirtyBytes =
            dirty < uncleanable
            ? log.segments[dirty..<uncleanable].reduce(0) { $0 + $1.sizeInBytes } : 0
        compactionDelayMs = Self.delay(log, from: dirty, config, now)
    }

    /// Returns the exclusive upper bound of the offsets that may be cleaned.
    private static func bound(
        _ log: CleanableLog, _ firstDirty: Offset, _ config: LogConfig, _ now: Int64
    ) -> Offset {
        let active = log.segments[log.segments.count - 1]
        var bound = min(log.lastStableOffset, active.baseOffset)
        if config.minCompactionLagMs > 0 {
            let horizon = now.saturatingDifference(config.minCompactionLagMs)
            let from = segmentIndex(log.segments, of: firstDirty)
            let firstRecent = log.segments[from...].dropLast().first {
                $0.largestTimestamp > horizon
            }
            if let firstRecent { bound = min(bound, firstRecent.baseOffset) }
        }
        return bound
    }

    /// Returns the index of the segment that contains `offset`.
    private static func segmentIndex(_ segments: [SegmentSummary], of offset: Offset) -> Int {
        max(0, (segments.firstIndex { $0.baseOffset > offset } ?? segments.count) - 1)
    }

    private static func delay(
        _ log: CleanableLog, from dirty: Int, _ config: LogConfig, _ now: Int64
    ) -> Int64 {
        let times = log.firstTimestamps.prefix(log.segments.count - 1).dropFirst(dirty)
        guard let oldest = times.compactMap({ $0 }).filter({ $0 > 0 }).min() else { return 0 }
        let until = now.saturatingDifference(max(0, config.maxCompactionLagMs))
        return max(0, until.saturatingDifference(oldest))
    }
}
