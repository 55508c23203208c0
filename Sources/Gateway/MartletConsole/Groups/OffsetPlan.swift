import KafkaText
import KafkaWire
import MartletClient

/// A plan to reset a group's offsets.
struct OffsetPlan: Sendable {
    enum Target: Sendable {
        case earliest
        case latest
        /// The first record at or after this timestamp, in milliseconds since the epoch.
        case time(Int64)
        case offset(Int64)
        /// Moves forward by this many records, or backward if negative.
        case shift(Int64)
    }
    struct Row: Sendable {
        let id: TopicPartition
        let committed: Int64?
        let new: Int64
        let end: Int64
    }
    /// The maximum number of partitions in a plan.
    static let maxCount = 20_000

    let target: Target
    /// The topic whose offsets are reset; nil for all topics with committed offsets.
    let topic: String?
    /// The partition of `topic` whose offset is reset; nil for all of its partitions.
    let partition: Int32?

    init(_ body: BodyFields) throws(ConsoleError) {
        topic = try body.optionalText("topic")
        partition = try body.optionalNumber("partition")
        switch try body.text("to") {
        case "earliest": target = .earliest
        case "latest": target = .latest
        case "time": target = .time(try body.number("at"))
        case "offset": target = .offset(try body.number("at"))
        case "shift": target = .shift(try body.number("at"))
        case let other:
            throw ConsoleError(
                400, "to must be earliest, latest, time, offset or shift, got '\(other)'")
        }
    }

    /// Returns the changes without applying them. New offsets are clamped to the log's range.
    func rows(_ group: GroupListing, _ api: ConsoleAPI) async throws -> [Row] {
        let committed = try await api.admin.progress(group).offsets
        var ids = Array(committed.keys)
        if let topic {
            let found: TopicDescription = try await api.admin.describeTopics([topic]).result(topic)
            ids = found.partitions.filter { partition == nil || partition == $0.partition }
                .map { TopicPartition(topic: topic, partition: $0.partition) }
            if let partition, ids.isEmpty {
                throw ConsoleError(404, "topic '\(topic)' has no partition \(partition)")
            }
        }
        guard ids.count <= Self.maxCount else {
            throw ConsoleError(
                400,
                "cannot reset the offsets of \(ids.count) partitions at once; the limit is "
                    + "\(Self.maxCount)",
                remedy: "Choose one topic.")
        }
        guard !ids.isEmpty else {
            throw ConsoleError(
                404, "the group has no offsets to reset",
                remedy: "Choose a topic to set its initial offsets.")
        }
        async let firsts = api.offsets(ids, .earliest)
        let ends = try await api.offsets(ids, .latest)
        let starts = try await firsts
        var times: [TopicPartition: Int64] = [:]
        if case .time(let time) = target { times = try await api.offsets(ids, .timestamp(time)) }
        return ids.sorted().compactMap { id in
            guard let start = starts[id], let end = ends[id] else { return nil }
            let requested: Int64? =
                switch target {
                case .earliest: start
                case .latest: end
                case .time: times[id] ?? end
                case .offset(let offset): offset
                case .shift(let count): committed[id].map { $0.saturatingSum(count) }
                }
            // When shifting, skip partitions that have no committed offset.
            guard let requested else { return nil }
            return Row(
                id: id, committed: committed[id], new: min(max(requested, start), end), end: end)
        }
    }
}
