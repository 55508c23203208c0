import KafkaWire

/// The segments of a log, sorted by base offset. The last one is active, so the list is never
/// empty. Changes to the list do not touch the segments' files.
///
/// The list also indexes the closed segments, whose sizes and aborted transactions do not change.
struct SegmentList: RandomAccessCollection {
    private var segments: [LogSegment]
    /// For each closed segment, the size in bytes of it and all earlier ones.
    private var totals: [Int] = []
    /// The indexes of the closed segments that may have aborted transactions, ascending.
    private var withAborts: [Int] = []

    init(_ segments: [LogSegment]) {
        precondition(!segments.isEmpty, "a log must have an active segment")
        self.segments = segments
        reindex()
    }

    var startIndex: Int { 0 }
    var endIndex: Int { segments.count }
    var count: Int { segments.count }
    subscript(index: Int) -> LogSegment { segments[index] }
    func makeIterator() -> IndexingIterator<[LogSegment]> { segments.makeIterator() }

    /// Adds the list's own memory.
    func recordFootprint(in recorder: inout MemoryFootprint.Recorder) { recorder.add(segments) }

    /// Returns the size in bytes of the segment at `index` and all later ones.
    func bytes(from index: Int) -> Int {
        assert(
            totals.last ?? 0 == segments.dropLast().reduce(0) { $0 + $1.size },
            "a closed segment must not change its size")
        return (totals.last ?? 0) + segments[count - 1].size - (index > 0 ? totals[index - 1] : 0)
    }

    /// Returns the indexes of the closed segments from `index` that may have aborted transactions.
    func closedWithAborts(from index: Int) -> ArraySlice<Int> {
        withAborts[withAborts.partitionPoint { $0 < index }...]
    }

    private mutating func indexClosedSegment(at index: Int) {
        totals.append((totals.last ?? 0) + segments[index].size)
        if segments[index].mayHaveAborts { withAborts.append(index) }
    }

    private mutating func reindex() {
        totals = []
        withAborts = []
        for index in 0..<count - 1 { indexClosedSegment(at: index) }
    }

    /// Makes a new segment the active one.
    mutating func roll(to segment: LogSegment) {
        precondition(segment.size == 0, "a new active segment must be empty")
        indexClosedSegment(at: count - 1)
        segments.append(segment)
    }

    /// Removes the oldest segments, for retention.
    mutating func removeOldest(_ count: Int) {
        precondition(count < segments.count, "retention must not remove the active segment")
        segments.removeFirst(count)
        reindex()
    }

    /// Makes the segment at `index` the active one, for a truncation.
    mutating func removeAll(after index: Int) {
        precondition(index >= 0, "a truncation must leave an active segment")
        segments.removeSubrange((index + 1)...)
        reindex()
    }

    /// Replaces closed segments with the result of cleaning them.
    mutating func replace(_ range: Range<Int>, with cleaned: LogSegment) {
        precondition(range.upperBound < count, "the cleaner must not replace the active segment")
        precondition(
            cleaned.baseOffset == segments[range.lowerBound].baseOffset,
            "a cleaned segment must start where the replaced segments do")
        segments.replaceSubrange(range, with: [cleaned])
        reindex()
    }
}
