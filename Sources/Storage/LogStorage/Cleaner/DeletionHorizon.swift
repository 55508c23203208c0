import KafkaRecords
package import KafkaWire

/// What a follower needs to know before it continues its log across a gap in its leader's (ADR 69).
extension PartitionLog {
    /// Returns a time, in ms since 1970, until which every replica keeps the tombstones and markers
    /// that follow this log's end; `nil` if the log does not reveal one.
    ///
    /// They were appended after this log's last batch, and stay for `keptMs`. A
    /// producer's timestamp may be ahead of its append by `message.timestamp.after.max.ms`.
    package func laterDeletionsKeptUntil(now: Int64, keptMs: Int64) throws(LogError) -> Int64? {
        guard let last = try reading({ () throws(FileError) in try lastIntactBatch() }),
            last.maxTimestamp >= 0
        else { return nil }
        let leadMs = last.timestampType == .logAppendTime ? 0 : config.timestampAfterMaxMs
        let appended = last.maxTimestamp.saturatingDifference(leadMs)
        return appended <= now ? appended.saturatingSum(keptMs) : nil
    }

    private func lastIntactBatch() throws(FileError) -> RecordBatchHeader? {
        guard let index = segments.lastIndex(where: { $0.size > 0 }) else { return nil }
        let segment = segments[index]
        let offset = try segment.nextOffset() - 1
        guard let found = try segment.batch(holding: offset, order(ofSegment: index)),
            LogSegment.isBatch(try segment.bytes(of: found))
        else { return nil }
        return found.header
    }

    /// Returns whether `batches`, which were fetched at `start`, lack a record below `end`.
    package static func hasGap(in batches: RawSpan, from start: Offset, below end: Offset) -> Bool {
        var next = start
        var position = 0
        while next < end, position < batches.byteCount,
            let header = LogSegment.header(batches, position)
        {
            guard header.isDense(from: next) else { return true }
            next = header.nextOffset
            position += header.sizeInBytes
        }
        return false
    }
}
