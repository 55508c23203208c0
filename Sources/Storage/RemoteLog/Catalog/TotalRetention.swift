import KafkaWire
import LogStorage

/// Applies `retention.ms` and `retention.bytes` to both tiers of a log.
///
/// Each offset counts once: by its local segment if it has one, and otherwise by its remote one.
package struct TotalRetention {
    private struct Part {
        let offsets: Range<Offset>
        let size: Int
        /// `nil` for a local segment.
        let maxTimestamp: Int64?
    }

    private var parts: [Part] = []
    private let totalBytes: Int

    /// - Parameters:
    ///   - remote: the catalog's segments.
    ///   - closed: the closed local segments that end above the log start offset.
    ///   - localBytes: the size of those segments and of the active one.
    package init(
        _ lineage: Lineage, remote: [RemoteSegment], closed: [ClosedSegment], localBytes: Int
    ) {
        var remoteBytes = 0
        for segment in remote {
            let end = min(segment.used.upperBound, lineage.localStartOffset)
            guard end > segment.used.lowerBound else { break }
            guard end > lineage.logStartOffset else { continue }
            let offsets = segment.used.lowerBound..<end
            let size = segment.estimatedSize(of: offsets)
            parts.append(Part(offsets: offsets, size: size, maxTimestamp: segment.maxTimestamp))
            remoteBytes += size
        }
        parts += closed.map { Part(offsets: $0.offsets, size: $0.size, maxTimestamp: nil) }
        totalBytes = remoteBytes + localBytes
    }

    /// Returns the end of the oldest segments that are past retention, or `nil` if none is.
    ///
    /// - Parameters:
    ///   - nowMs: milliseconds since 1970.
    ///   - hold: the records that the topic's table still needs.
    ///   - localTimestamp: returns the largest timestamp of the local segment at an offset.
    package func expiredEnd(
        _ config: LogConfig, highWatermark: Offset, nowMs: Int64, hold: TableHold? = nil,
        localTimestamp: (Offset) throws(LogError) -> Int64
    ) throws(LogError) -> Offset? {
        guard config.delete else { return nil }
        var remaining = totalBytes
        var end: Offset?
        for part in parts where part.offsets.upperBound <= highWatermark {
            remaining -= part.size
            func timestamp() throws(LogError) -> Int64 {
                if let known = part.maxTimestamp { return known }
                return try localTimestamp(part.offsets.lowerBound)
            }
            let isExcess = config.retentionBytes >= 0 && remaining >= config.retentionBytes
            if !isExcess {
                guard config.retentionMs >= 0,
                    nowMs.saturatingDifference(try timestamp()) > config.retentionMs
                else { break }
            }
            if let hold, part.offsets.upperBound > hold.offset {
                let since = try timestamp().saturatingSum(isExcess ? 0 : config.retentionMs)
                if hold.keeps(segmentEndingAt: part.offsets.upperBound, since: since, now: nowMs) {
                    break
                }
            }
            end = part.offsets.upperBound
        }
        return end
    }
}

extension RemoteSegment {
    /// Returns the bytes of a part of the segment, in proportion to its share of the offsets.
    package func estimatedSize(of part: Range<Offset>) -> Int {
        guard part != offsets else { return size }
        let share =
            Double(part.upperBound - part.lowerBound)
            / Double(offsets.upperBound - offsets.lowerBound)
        return Int(Double(size) * share)
    }
}
