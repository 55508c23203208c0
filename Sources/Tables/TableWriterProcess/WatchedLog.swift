import BlockingAdmin
import KafkaRecords
import KafkaText
import MartletClient
import TableWriterCore

/// Runs a writer's queries about its topic, on the connections of the thread that runs it.
package final class WatchedLog: TopicLog {
    /// The age in ms up to which the watcher's view confirms that an idle topic is unchanged.
    private static let freshMs: Int64 = 2000
    /// The size limit of a batch that `read` decompresses.
    private static let maxBatchBytes = 256 << 20
    /// Kafka's default of `delete.retention.ms`.
    private static let defaultTombstoneRetentionMs: Int64 = 86_400_000

    private let topic: String
    var queries: TopicQueries
    /// Whether the table had everything at the last extent, and nothing has been read since.
    var isIdle = false
    /// The newest view, from the watcher or from an extent.
    private(set) var view: TopicView?
    /// The last extent, and its view.
    private(set) var last: (view: TopicView, extent: TopicExtent)?

    package init(topic: String, _ queries: TopicQueries) {
        self.topic = topic
        self.queries = queries
    }

    /// Keeps a view, unless it is older than the current one.
    func update(_ new: TopicView?) {
        if let new, new.askedMs > view?.askedMs ?? .min { view = new }
    }

    package func extent() throws -> TopicExtent {
        if isIdle, let view, let last, Clocks.monotonic - view.askedMs < Self.freshMs,
            view.topic.id == last.view.topic.id, view.ends == last.view.ends
        {
            return last.extent
        }
        let current = try queries.view(of: topic)
        // Retention may pass an end before the start is read.
        let ranges = zip(try queries.starts(of: current.topic), current.ends).map {
            $0..<max($0, $1 ?? 0)
        }
        let extent = TopicExtent(topicID: current.topic.id, partitions: ranges)
        view = current
        last = (current, extent)
        return extent
    }

    package func endOffset(ofEpoch epoch: Int32, partition: Int32) throws -> Int64? {
        let topic = try (view ?? queries.view(of: topic)).topic
        return try queries.endOffset(ofEpoch: epoch, partition: partition, in: topic)
    }

    package func read(_ partition: Int32, from offset: Int64) throws -> (
        records: [Record], end: Int64
    ) {
        let index = Int(partition)
        var current = try view ?? queries.view(of: topic)
        let end = current.ends.indices.contains(index) ? current.ends[index] : nil
        if end ?? 0 <= offset { current = try queries.view(of: topic) }
        view = current
        let positions = current.ends.indices.map {
            LogPosition(offset: $0 == index ? offset : .max)
        }
        var cursor = TopicCursor(
            topicID: current.topic.id, positions: positions, maxBatchBytes: Self.maxBatchBytes)
        var records: [Record] = []
        // After an error, the next call must find the current leader.
        view = nil
        let outcome = try cursor.fetch(current, with: queries) { record, _, _ in
            records.append(record)
            return true
        }
        guard outcome == .advanced || outcome == .interrupted else {
            throw Failure("\(topic)-\(partition) no longer has offset \(offset).")
        }
        view = current
        return (records, cursor.positions[index].offset)
    }

    package func tombstoneRetentionMs() throws -> Int64? {
        let resource = ConfigResource.topic(topic)
        let names = ["cleanup.policy", "delete.retention.ms"]
        let result = try queries.call { try await $0.describeConfigs([resource], names: names) }[
            resource]
        // Without DESCRIBE_CONFIGS, the topic may be compacted.
        if case .failure(let error)? = result, error.kafkaError == .topicAuthorizationFailed {
            return Self.defaultTombstoneRetentionMs
        }
        let entries = try result?.get() ?? []
        let values = names.map { name in entries.first { $0.name == name }?.value ?? "" }
        guard values[0].commaSeparated.contains("compact") else { return nil }
        return Int64(values[1]) ?? Self.defaultTombstoneRetentionMs
    }
}
