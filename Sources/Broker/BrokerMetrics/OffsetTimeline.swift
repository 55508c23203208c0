/// Periodic samples of a partition's end offset. They estimate when the record at an offset was
/// written, independently of the producer's timestamps.
///
/// Recent readings are all kept. Of older ones, every other reading is dropped, so that a few of
/// them cover hours. A constant rate is assumed between readings.
public struct OffsetTimeline: Sendable {
    /// One sample: the log's end offset and the time, in milliseconds since 1970.
    struct Reading: Equatable, Sendable {
        var end: Int64
        var wallMs: Int64
    }
    private(set) var readings: [Reading] = []
    /// The maximum number of readings kept.
    static let limit = 64

    public init() {}

    /// The end offset at the latest reading.
    public var end: Int64? { readings.last?.end }
    /// The time of the first reading, in milliseconds since 1970.
    public var begin: Int64? { readings.first?.wallMs }

    /// Records the log's current end offset.
    public mutating func note(end: Int64, wallMs: Int64) {
        if let last = readings.last, end < last.end {
            // The log was truncated, or this is a new topic with the same name.
            readings.removeAll { $0.end >= end }
        }
        if readings.count >= 2, readings[readings.count - 1].end == end,
            readings[readings.count - 2].end == end
        {
            // For a period without records, its first and last readings are enough.
            readings[readings.count - 1].wallMs = wallMs
            return
        }
        readings.append(Reading(end: end, wallMs: wallMs))
        guard readings.count > Self.limit else { return }
        let older = Self.limit / 2
        readings = readings.enumerated()
            .filter { $0.offset >= older || $0.offset.isMultiple(of: 2) }.map(\.element)
    }

    /// Records that the end offset of the latest reading was still current at `wallMs`. Has no
    /// effect unless that reading is more than `minGapMs` older.
    mutating func extend(to wallMs: Int64, minGapMs: Int64) {
        guard let last = readings.last, wallMs - last.wallMs > minGapMs else { return }
        note(end: last.end, wallMs: wallMs)
    }

    /// Returns when the record at `offset` was written, in milliseconds since 1970, or `nil` if
    /// that was before the first reading or has not happened yet.
    public func writeTime(of offset: Int64) -> Int64? {
        guard let first = readings.first, offset >= first.end,
            let next = readings.firstIndex(where: { $0.end > offset })
        else { return nil }
        let before = readings[next - 1]
        let after = readings[next]
        // Use the midpoint of the record's share of the interval, so the error is at most half a
        // sampling interval.
        let share = (Double(offset - before.end) + 0.5) / Double(after.end - before.end)
        return before.wallMs + Int64(share * Double(after.wallMs - before.wallMs))
    }
}
