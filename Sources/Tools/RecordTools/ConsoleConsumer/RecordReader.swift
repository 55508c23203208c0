import ClientCore
import KafkaWire
import MartletClient
import ToolSupport

/// Consumes records with or without a group. In a group, it commits the records that were delivered
/// to the caller.
final class RecordReader {
    /// The start position when consuming without a group.
    enum Start: Equatable {
        case earliest
        case latest
        case offset(Int64)
        /// The position given by `auto.offset.reset`.
        case asConfigured
    }

    /// The subscription of a group member.
    enum Topics {
        case name(String)
        case pattern(String)
    }

    private let consumer: Consumer
    private let commits: Bool
    /// The last record passed to the caller. On close, a group member commits only up to this
    /// record in its partition.
    private var last: ConsumerRecord?
    /// How long to wait for a topic that does not exist yet.
    private static let patience = Duration.seconds(3)

    private init(_ settings: ConsumerSettings) throws {
        consumer = try Consumer(settings)
        commits = settings.group != nil
    }

    private static func settings(_ properties: [String: String]) throws -> ConsumerSettings {
        var settings = ConsumerSettings(network: .init(bootstrap: []))
        settings.network.clientID = "console-consumer"
        try settings.apply(properties)
        return settings
    }

    /// Creates a reader that joins a group.
    ///
    /// - Parameter properties: the consumer's settings under Kafka's names, including `group.id`.
    convenience init(_ topics: Topics, _ properties: [String: String]) throws {
        try self.init(try Self.settings(properties))
        switch topics {
        case .name(let name): try consumer.subscribe(to: [name])
        case .pattern(let text):
            _ = try TopicPattern(text)
            try consumer.subscribe(
                pattern: text,
                matching: { name in (try? TopicPattern(text))?.matches(name) ?? false })
        }
    }

    /// Creates a reader for all current partitions of the topics, or for `only` one.
    ///
    /// - Throws: if a topic still does not exist after the timeout.
    convenience init(
        topics: [String], only partition: Int32?, from start: Start, _ properties: [String: String]
    ) throws {
        var settings = try Self.settings(properties)
        if properties["default.api.timeout.ms"] == nil { settings.apiTimeout = Self.patience }
        try self.init(settings)
        let consumer = consumer
        do {
            let all = try blocking { () async throws(ClientError) in
                var all: [TopicPartition] = []
                for topic in topics { all += try await consumer.partitions(of: topic) }
                return all
            }
            let wanted = all.filter { partition == nil || $0.partition == partition }
            guard !wanted.isEmpty else {
                throw Failure(
                    "Topic '\(topics.joined(separator: ","))' has no partition \(partition ?? 0).")
            }
            try consumer.assign(wanted)
            switch start {
            case .earliest: try consumer.seekToBeginning(wanted)
            case .latest: try consumer.seekToEnd(wanted)
            case .offset(let offset):
                for id in wanted { try consumer.seek(id, to: Offset(offset)) }
            case .asConfigured: break
            }
        } catch {
            blocking { await consumer.close() }
            throw error
        }
    }

    /// Polls briefly, and passes each record to `body` until it returns false.
    func poll(_ body: (ConsumedRecord) throws -> Bool) throws {
        let consumer = consumer
        let batch = try blocking { () async throws(ClientError) in
            try await consumer.poll(timeout: .milliseconds(100))
        }
        guard let batch else { return }
        for record in batch.records {
            last = record
            guard try body(Self.consumed(record)) else { return }
        }
    }

    /// Closes the reader. In a group, undelivered records of the last batch are not committed.
    func close() throws {
        let consumer = consumer
        defer { blocking { await consumer.close() } }
        if commits, let last { try consumer.seek(after: ConsumedInput(after: last)) }
    }

    /// Returns a copy of a record for the formatters.
    static func consumed(_ record: ConsumerRecord) -> ConsumedRecord {
        ConsumedRecord(
            topic: record.topic, partition: record.partition, offset: record.offset,
            timestamp: record.timestamp, timestampType: record.timestampType,
            leaderEpoch: LeaderEpoch(record.leaderEpoch ?? -1),
            content: ConsoleRecord(
                key: record.key, value: record.value, headers: record.headers))
    }
}
