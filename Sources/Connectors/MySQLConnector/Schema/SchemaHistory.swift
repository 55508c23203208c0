import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaConfig
import KafkaText
import KafkaWire
import Logging
import MartletClient
import MartletConnect
import MySQLCore
import Synchronization

/// The storage of a schema history: a topic with one partition, a file of lines, or memory.
final class SchemaHistory: Sendable, CustomStringConvertible {
    /// The prefix of the history's config keys, and the one that Debezium 1 used.
    static let prefix = "schema.history.internal."
    static let olderPrefix = "database.history."

    /// The configured storage.
    enum Settings: Sendable {
        case topic(String, ProducerSettings, ConsumerSettings)
        case file(String)
        case memory

        /// Reads the keys, and records an error for each that is missing or invalid.
        init(_ values: inout PluginConfig) {
            func required(_ key: TypedKey<String?>) -> String {
                let text = values.nonEmpty(key)
                if text == nil { values.reject(key, "the schema history requires this key") }
                return text ?? ""
            }
            let name = values[MySQLKeys.schemaHistoryInternal]
            switch name.hasPrefix("io.debezium.") ? name.split(separator: ".").last ?? "" : "" {
            case "FileSchemaHistory", "FileDatabaseHistory":
                self = .file(required(MySQLKeys.historyFile))
            case "MemorySchemaHistory", "MemoryDatabaseHistory": self = .memory
            case "KafkaSchemaHistory", "KafkaDatabaseHistory":
                let topic = required(MySQLKeys.historyTopic)
                let servers = required(MySQLKeys.historyServers)
                self = servers.isEmpty ? .memory : Self.clients(topic, servers, &values)
            default:
                values.reject(
                    MySQLKeys.schemaHistoryInternal,
                    "\(name) is not supported; remove the key to keep the history in a topic")
                self = .memory
            }
        }

        private static func clients(
            _ topic: String, _ servers: String, _ values: inout PluginConfig
        )
            -> Settings
        {
            let config = values.properties
            func properties(_ client: String) -> [String: String] {
                ["bootstrap.servers": servers]
                    .merging(config.under(SchemaHistory.olderPrefix + client)) { $1 }
                    .merging(config.under(SchemaHistory.prefix + client)) { $1 }
            }
            var producer = ProducerSettings(network: .init(bootstrap: []).ignoringCancellation)
            var consumer = ConsumerSettings(network: NetworkSettings(bootstrap: []))
            var reading = properties("consumer.")
            reading["group.id"] = nil
            reading.merge(["auto.offset.reset": "earliest", "enable.auto.commit": "false"]) { $1 }
            do throws(ClientError) {
                try producer.apply(properties("producer."))
                try consumer.apply(reading)
            } catch {
                values.reject(
                    MySQLKeys.historyServers,
                    "invalid client settings for the schema history: \(error)")
            }
            return .topic(topic, producer, consumer)
        }
    }

    private let settings: Settings
    private let log: Logger
    private let producer: Producer?
    private let memory = Mutex<[[UInt8]]>([])

    /// The caller must call `close`.
    init(_ settings: Settings, _ log: Logger) throws {
        self.settings = settings
        self.log = log
        if case .topic(_, let producing, _) = settings {
            producer = try Producer(producing, logger: log)
        } else {
            producer = nil
        }
    }

    var description: String {
        switch settings {
        case .topic(let name, _, _): "in the topic \(name)"
        case .file(let path): "in the file \(path)"
        case .memory: "in memory"
        }
    }

    func close() async { await producer?.abandon() }

    /// Creates the topic, with unlimited retention, if it does not exist.
    func create() async throws {
        guard case .topic(let name, let producing, _) = settings else { return }
        let admin = try Admin(AdminSettings(network: producing.network), logger: log)
        var failure: ClientError?
        do throws(ClientError) {
            try await admin.createTopicIfMissing(
                name, partitions: 1, replicationFactor: nil,
                configs: [
                    "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1",
                ])
        } catch { failure = error }
        await admin.close()
        if let failure { throw self.failure(failure) }
    }

    /// Stores records durably, in order.
    func append(_ records: [HistoryRecord]) async throws {
        guard !records.isEmpty else { return }
        let lines = records.map(\.document.bytes)
        switch settings {
        case .memory: memory.withLock { $0 += lines }
        case .file(let path):
            if !FileManager.default.fileExists(atPath: path) {
                let url = URL(filePath: path)
                try FileManager.default.createDirectory(
                    at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
                try Data().write(to: url)
            }
            let file = try FileHandle(forUpdating: URL(filePath: path))
            // Remove a line that a crash left incomplete.
            let end = try file.readToEnd()?.lastIndex(of: 10).map { $0 + 1 } ?? 0
            try file.truncate(atOffset: UInt64(end))
            try file.write(contentsOf: lines.flatMap { $0 + [10] })
            try file.synchronize()
            try file.close()
        case .topic(let name, _, _): try await send(lines, to: name)
        }
    }

    private func send(_ values: [[UInt8]], to topic: String) async throws {
        let (results, sink) = AsyncStream<Result<RecordMetadata, ClientError>>.makeStream()
        do throws(ClientError) {
            for value in values {
                try await producer?.enqueue(
                    ProducerRecord(topic: topic, partition: 0, value: value)
                ) {
                    sink.yield($0)
                }
            }
            for await result in results.prefix(values.count) { _ = try result.get() }
        } catch { throw failure(error) }
        try Task.checkCancellation()
    }

    /// Passes each stored record to `body`, in order.
    func read(_ body: (HistoryRecord) throws -> Void) async throws {
        func take(_ bytes: [UInt8]) throws {
            do { if !bytes.isEmpty { try body(try HistoryRecord(parsing: bytes)) } } catch {
                throw RunFailure(
                    "the schema history \(self) has an invalid record: \(error). Restore it, or "
                        + "delete it and set snapshot.mode=recovery")
            }
        }
        switch settings {
        case .memory: for bytes in memory.withLock({ $0 }) { try take(bytes) }
        case .file(let path):
            guard FileManager.default.fileExists(atPath: path) else { return }
            let lines = try Data(contentsOf: URL(filePath: path))
                .split(separator: 10, omittingEmptySubsequences: false)
            for line in lines.dropLast() { try take(Array(line)) }
        case .topic(let name, _, let consuming):
            try await create()
            let consumer = try Consumer(consuming, logger: log)
            let admin = try Admin(AdminSettings(network: consuming.network), logger: log)
            var failure: (any Error)?
            do { try await Self.read(name, consumer, admin, take) } catch { failure = error }
            await admin.close()
            await consumer.close()
            if let failure { throw (failure as? ClientError).map(self.failure) ?? failure }
        }
    }

    private static func read(
        _ topic: String, _ consumer: Consumer, _ admin: Admin, _ take: ([UInt8]) throws -> Void
    ) async throws {
        let partition = TopicPartition(topic: topic, partition: 0)
        try consumer.assign([partition])
        let ends = try await admin.confirmedEndOffsets([partition], for: consumer)
        while consumer.positions[partition]?.offset ?? .zero < ends[partition] ?? .zero {
            try Task.checkCancellation()
            guard let batch = try await consumer.poll(timeout: .milliseconds(200)) else { continue }
            for record in batch.records { try take(record.value ?? []) }
        }
    }

    private func failure(_ error: ClientError) -> any Error {
        let text = "cannot access the schema history \(self): \(error)"
        if case .broker(.topicAuthorizationFailed, _) = error { return AccessDenied(text) }
        return error.isRetriable ? RetriableError(text) : RunFailure(text)
    }
}
