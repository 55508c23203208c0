import KafkaWire

/// The properties of a segment that retention and compaction decisions need.
public struct SegmentSummary: Sendable, Equatable {
    public var baseOffset: Offset
    /// The size of the `.log` file.
    public var sizeInBytes: Int
    /// The largest record timestamp, or, where no record has one, when the file was last changed;
    /// milliseconds since the epoch.
    public var largestTimestamp: Int64

    public init(baseOffset: Offset, sizeInBytes: Int, largestTimestamp: Int64) {
        self.baseOffset = baseOffset
        self.sizeInBytes = sizeInBytes
        self.largestTimestamp = largestTimestamp
    }
}

/// Which of a log's oldest segments to delete, and why.
public struct RetentionPlan: Sendable, Equatable {
    /// The reason a segment is deleted.
    public enum Reason: Sendable, Equatable {
        /// The segment is entirely below the log start offset (`DeleteRecords`).
        case logStartOffset
        /// The log would still have at least `retention.bytes` without this segment.
        case size
        /// The segment's newest record is older than `retention.ms`.
        case time
    }

    /// One reason per deleted segment, oldest first.
    public var reasons: [Reason]
    /// Whether the active segment is also deleted, so that a new one must be rolled first.
    public var rollsActiveSegment: Bool

    /// The number of segments to delete.
    public var count: Int { reasons.count }

    /// Creates the plan for a log with these segments, oldest first and the active one last.
    ///
    /// Records at or above the high watermark are never deleted, nor is an empty active segment.
    /// Age and size apply only if `cleanup.policy` includes `delete`. A limit of -1 means
    /// unlimited.
    public init(
        segments: [SegmentSummary], config: LogConfig, logStartOffset: Offset,
        logEndOffset: Offset, highWatermark: Offset, now: Int64
    ) {
        var decision = Decision(
            segments: segments, logEndOffset: logEndOffset, highWatermark: highWatermark)
        decision.take(because: .logStartOffset) { index in
            index + 1 < segments.count && segments[index + 1].baseOffset <= logStartOffset
        }
        if config.delete {
            decision.takeBySize(config.retentionBytes)
            decision.takeByTime(config.retentionMs, now)
        }
        reasons = decision.reasons
        rollsActiveSegment = !segments.isEmpty && reasons.count == segments.count
    }
}

/// The prefix of segments selected for deletion so far.
private struct Decision {
    let segments: [SegmentSummary]
    let logEndOffset: Offset
    let highWatermark: Offset
    var reasons: [RetentionPlan.Reason] = []

    /// Extends the prefix while `applies` returns true.
    mutating func take(because reason: RetentionPlan.Reason, while applies: (Int) -> Bool) {
        while reasons.count < segments.count {
            let index = reasons.count
            let isActive = index + 1 == segments.count
            let end = isActive ? logEndOffset : segments[index + 1].baseOffset
            guard highWatermark >= end, !(isActive && segments[index].sizeInBytes == 0),
                applies(index)
            else { return }
            reasons.append(reason)
        }
    }

    mutating func takeBySize(_ limit: Int) {
        guard limit >= 0 else { return }
        var excess = segments[reasons.count...].reduce(0) { $0 + $1.sizeInBytes } - limit
        let segments = self.segments
        take(because: .size) { index in
            guard excess >= segments[index].sizeInBytes else { return false }
            excess -= segments[index].sizeInBytes
            return true
        }
    }

    mutating func takeByTime(_ limitMs: Int64, _ now: Int64) {
        guard limitMs >= 0 else { return }
        let segments = self.segments
        take(because: .time) { index in
            // Producers can set arbitrary timestamps, so the subtraction may overflow.
            let (age, overflow) = now.subtractingReportingOverflow(segments[index].largestTimestamp)
            return overflow ? segments[index].largestTimestamp < now : age > limitMs
        }
    }
}
