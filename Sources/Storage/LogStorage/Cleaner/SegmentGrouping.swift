import KafkaWire

/// The properties of a segment that determine its grouping.
struct GroupableSegment: Sendable, Equatable {
    var baseOffset: Offset
    var logBytes: Int
    var offsetIndexBytes: Int
    var timeIndexBytes: Int
}

/// Groups adjacent segments that fit into one, so that compaction does not produce ever smaller
/// segments.
enum SegmentGrouping {
    /// Returns contiguous ranges of `segments`, each of which becomes one segment.
    ///
    /// - Parameters:
    ///   - end: the base offset of the segment that follows the last one.
    static func groups(
        _ segments: [GroupableSegment], maxLogBytes: Int, maxIndexBytes: Int, end: Offset
    ) -> [Range<Int>] {
        var groups: [Range<Int>] = []
        var start = 0
        while start < segments.count {
            var sum = segments[start]
            var next = start + 1
            while next < segments.count {
                let candidate = segments[next]
                let following = next + 1 < segments.count ? segments[next + 1].baseOffset : end
                sum.logBytes += candidate.logBytes
                sum.offsetIndexBytes += candidate.offsetIndexBytes
                sum.timeIndexBytes += candidate.timeIndexBytes
                // An empty segment has no offsets that could overflow the relative offset range.
                let reaches = candidate.logBytes > 0 ? following - sum.baseOffset - 1 : 0
                guard sum.logBytes <= maxLogBytes, sum.offsetIndexBytes <= maxIndexBytes,
                    sum.timeIndexBytes <= maxIndexBytes, reaches <= LogSegment.maxOffsetSpan
                else { break }
                next += 1
            }
            groups.append(start..<next)
            start = next
        }
        return groups
    }
}
