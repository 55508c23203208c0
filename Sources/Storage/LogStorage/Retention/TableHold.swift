import KafkaWire

/// The records that retention and compaction keep for a topic's table (ADR 87).
package struct TableHold: Sendable, Equatable {
    /// The first offset that the table is not known to have.
    package let offset: Offset
    /// `martlet.table.retention.wait.ms`, which is positive.
    package let waitMs: Int64

    package init(offset: Offset, waitMs: Int64) {
        self.offset = offset
        self.waitMs = waitMs
    }

    /// Returns whether a segment that ends at `end` is kept. Times are in ms since 1970.
    ///
    /// - Parameter since: the time at which the wait for the segment has started.
    package func keeps(segmentEndingAt end: Offset, since: Int64, now: Int64) -> Bool {
        end > offset && now.saturatingDifference(since) <= waitMs
    }
}

extension PartitionLog {
    /// Returns `plan` up to the first segment that `hold` keeps.
    ///
    /// The wait starts when a segment's timestamps expire or, if it exceeds `retention.bytes`, at
    /// its largest timestamp. It does not start before the last write, because records may be
    /// expired on arrival. Compaction writes old segments again, so that time does not count there.
    func unheldPart(of plan: RetentionPlan, _ hold: TableHold?, now: Int64) throws(LogError)
        -> RetentionPlan
    {
        guard let hold else { return plan }
        for (index, reason) in plan.reasons.enumerated() where reason != .logStartOffset {
            let end = end(ofSegment: index)
            guard end > hold.offset else { continue }
            let since = try reading { () throws(FileError) in
                let expiry = try segments[index].largestTimestamp()
                    .saturatingSum(reason == .time ? config.retentionMs : 0)
                return config.compact ? expiry : max(expiry, try lastWrite(ofSegment: index))
            }
            guard hold.keeps(segmentEndingAt: end, since: since, now: now) else { continue }
            var part = plan
            part.reasons.removeSubrange(index...)
            part.rollsActiveSegment = false
            return part
        }
        return plan
    }

    /// Returns the offset from which `hold` keeps the cleaner from using records. The wait for a
    /// dirty segment starts with its last write.
    ///
    /// Only a dirty segment makes the cleaner rewrite the clean ones, so a table that is among
    /// those keeps their tombstones too.
    ///
    /// - Parameter checkpoint: the log's entry in `cleaner-offset-checkpoint`.
    package func cleanableEnd(under hold: TableHold?, checkpoint: Offset?, now: Int64)
        throws(LogError) -> Offset
    {
        guard let hold else { return Offset(.max) }
        let cleanEnd = checkpoint.flatMap { $0 <= logEndOffset ? $0 : nil } ?? .zero
        let first = segmentIndex(of: max(hold.offset, cleanEnd, logStartOffset))
        return try reading { () throws(FileError) in
            for index in first..<segments.count - 1 {
                let since = try lastWrite(ofSegment: index)
                if hold.keeps(segmentEndingAt: end(ofSegment: index), since: since, now: now) {
                    return segments[index].baseOffset
                }
            }
            return Offset(.max)
        }
    }

    private func end(ofSegment index: Int) -> Offset {
        index + 1 < segments.count ? segments[index + 1].baseOffset : logEndOffset
    }

    private func lastWrite(ofSegment index: Int) throws(FileError) -> Int64 {
        try fileSystem.status(segments[index].path(.log))?.modified ?? segments[index].modified
    }
}
