import BlockingAdmin
import ConsoleCore
import MartletClient

/// Searches partitions for records, newest or oldest first, one chunk at a time.
///
/// Each partition has a range of offsets left to search. A chunk is a part of every range, taken
/// from the end when searching backward. Its matches are merged by timestamp, and the ranges shrink
/// to the records not yet returned, so a later scan resumes without gaps or duplicates.
struct RecordScan {
    /// The number of records in a chunk across all partitions, which bounds memory use.
    private static let initialChunkRecords = 5_000
    private static let maxChunkRecords = 100_000
    /// The maximum number of records read at once, across all partitions, by a search without a
    /// filter.
    private static let unfilteredChunkRecords = 20_000
    /// The maximum number of bytes of a key, value or header that a list shows.
    static let shownBytes = 4096
    /// The time after which a search returns its results so far, instead of reading more records.
    private static let timeout = Duration.seconds(1)

    /// A record that matches the filter.
    private struct Match {
        let partition: Int32
        let offset: Int64
        let timestamp: Int64
        /// The record as displayed. Nil if the memory limit for kept matches was reached; the
        /// record is then fetched again if it is returned.
        var shown: DisplayedRecord?
    }

    /// The maximum number of bytes of matching records kept while a chunk is read.
    private static let maxKeptBytes = 8 << 20

    let topic: String
    let filter: RecordFilter
    let formats: RecordFormats
    let isBackward: Bool
    /// The offsets left to search, by partition.
    private(set) var rest: [Int32: Range<Int64>]
    /// The number of records examined.
    private(set) var count = 0

    init(
        _ topic: String, _ ranges: [Int32: Range<Int64>], _ filter: RecordFilter,
        _ formats: RecordFormats, isBackward: Bool
    ) {
        self.topic = topic
        self.filter = filter
        self.formats = formats
        self.isBackward = isBackward
        rest = ranges.filter { !$0.value.isEmpty }
    }

    /// Searches until `limit` records are found, the ranges are exhausted, or one second has
    /// passed.
    mutating func next(
        _ limit: Int, _ reader: RangeReader
    ) async throws(ClientError) -> [DisplayedRecord] {
        var given: [DisplayedRecord] = []
        let start = ContinuousClock.now
        var chunkRecords = Self.initialChunkRecords
        repeat {
            let requested = limit - given.count
            // Without a filter, read the full requested count from each partition, because the
            // newest records may all be in one.
            let width =
                filter.isEmpty
                ? min(requested, Self.unfilteredChunkRecords / max(1, rest.count))
                : chunkRecords / max(1, rest.count)
            given += try await snapshot(Int64(max(1, width)), requested, reader)
            chunkRecords = min(chunkRecords * 4, Self.maxChunkRecords)
        } while given.count < limit && !rest.isEmpty
            && ContinuousClock.now - start < Self.timeout
        return given
    }

    private mutating func snapshot(
        _ width: Int64, _ limit: Int, _ reader: RangeReader
    ) async throws(ClientError) -> [DisplayedRecord] {
        var parts: [TopicPartition: Range<Int64>] = [:]
        for (number, range) in rest {
            let width = min(width, Int64(range.count))
            parts[TopicPartition(topic: topic, partition: number)] =
                isBackward
                ? range.upperBound - width..<range.upperBound
                : range.lowerBound..<range.lowerBound + width
        }
        var found: [Int32: [Match]] = [:]
        var seen = 0
        var keptBytes = 0
        try await reader.read(parts, until: .now + ClusterClients.timeout) { record in
            seen += 1
            guard formats.record(record, matches: filter) else { return true }
            let shown = keptBytes < Self.maxKeptBytes ? show(record) : nil
            keptBytes += shown?.size ?? 0
            found[record.partition, default: []].append(
                Match(
                    partition: record.partition, offset: record.offset.rawValue,
                    timestamp: record.timestamp, shown: shown))
            return true
        }
        count += seen
        let given = merge(&found, limit)
        for (id, part) in parts { shrink(id.partition, part, found[id.partition] ?? []) }
        return try await load(given, reader)
    }

    private func show(_ record: ConsumerRecord) -> DisplayedRecord {
        DisplayedRecord(record, limit: Self.shownBytes, formats)
    }

    /// Returns the records of `matches`, reading those again that were not kept. A record that
    /// has been deleted since is omitted.
    private func load(
        _ matches: [Match], _ reader: RangeReader
    ) async throws(ClientError) -> [DisplayedRecord] {
        var shown = matches.map(\.shown)
        var indexes: [Int32: [Int64: Int]] = [:]
        var ranges: [TopicPartition: Range<Int64>] = [:]
        for (index, match) in matches.enumerated() where match.shown == nil {
            indexes[match.partition, default: [:]][match.offset] = index
            let id = TopicPartition(topic: topic, partition: match.partition)
            let start = min(match.offset, ranges[id]?.lowerBound ?? .max)
            ranges[id] = start..<max(match.offset + 1, ranges[id]?.upperBound ?? 0)
        }
        try await reader.read(ranges, until: .now + ClusterClients.timeout) { record in
            if let index = indexes[record.partition]?[record.offset.rawValue] {
                shown[index] = show(record)
            }
            return true
        }
        return shown.compactMap(\.self)
    }

    /// Removes and returns the first `limit` matches by timestamp, preserving each partition's
    /// order.
    private func merge(
        _ found: inout [Int32: [Match]], _ limit: Int
    ) -> [Match] {
        if !isBackward { for number in found.keys { found[number]?.reverse() } }
        defer { if !isBackward { for number in found.keys { found[number]?.reverse() } } }
        var given: [Match] = []
        while given.count < limit {
            let heads = found.values.compactMap(\.last)
            let next =
                isBackward
                ? heads.max { ($0.timestamp, $0.partition) < ($1.timestamp, $1.partition) }
                : heads.min { ($0.timestamp, $0.partition) < ($1.timestamp, $1.partition) }
            guard let next else { break }
            found[next.partition]?.removeLast()
            given.append(next)
        }
        return given
    }

    /// Removes the searched offsets (`part`) from a partition's remaining range, but keeps the
    /// offsets from the first match that was not returned.
    ///
    /// - Parameter left: the matches in `part` that were not returned.
    private mutating func shrink(
        _ number: Int32, _ part: Range<Int64>, _ left: [Match]
    ) {
        guard let range = rest[number] else { return }
        let new =
            isBackward
            ? range.lowerBound..<(left.last.map { $0.offset + 1 } ?? part.lowerBound)
            : (left.first?.offset ?? part.upperBound)..<range.upperBound
        rest[number] = new.isEmpty ? nil : new
    }
}
