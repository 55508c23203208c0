import KafkaWire

/// The segments of a log, sorted by base offset. The last one is active, so the list is never
/// empty. Changes to the list do not touch the segments' files.
struct SegmentList: RandomAccessCollection {
    private var segments: [LogSegment]

    init(_ segments: [LogSegment]) {
        precondition(!segments.isEmpty, "a log must have an active segment")
        self.segments = segments
    }

    var startIndex: Int { 0 }
    var endIndex: Int { segments.count }
    var count: Int { segments.count }
    subscript(index: Int) -> LogSegment { segments[index] }
    func makeIterator() -> IndexingIterator<[LogSegment]> { segments.makeIterator() }

    /// Makes a new segment the active one.
    mutating func roll(to segment: LogSegment) {
        precondition(segment.size == 0, "a new active segment must be empty")
        segments.append(segment)
    }

    /// Removes the oldest segments, for retention.
    mutating func removeOldest(_ count: Int) {
        precondition(count < segments.count, "retention must not remove the active segment")
        segments.removeFirst(count)
    }

    /// Makes the segment at `index` the active one, for a truncation.
    mutating func removeAll(after index: Int) {
        precondition(index >= 0, "a truncation must leave an active segment")
        segments.removeSubrange((index + 1)...)
    }

    /// Replaces closed segments with the result of cleaning them.
    mutating func replace(_ range: Range<Int>, with cleaned: LogSegment) {
        precondition(range.upperBound < count, "the cleaner must not replace the active segment")
        precondition(
            cleaned.baseOffset == segments[range.lowerBound].baseOffset,
            "a cleaned segment must start where the replaced segments do")
        segments.replaceSubrange(range, with: [cleaned])
    }
}
