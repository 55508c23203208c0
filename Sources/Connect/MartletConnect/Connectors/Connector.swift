public import ConnectCore
public import ConnectWorkerCore
public import KafkaWire
public import MartletClient

/// The requirements common to sources and sinks. Each instance is one task of a connector, and
/// reads or writes its share of the data.
public protocol Connector: Sendable {
    /// The settings, decoded from the connector's config. See `ConnectorSettings`.
    associatedtype Settings: ConnectorSettings

    /// The value of `connector.class` that selects this connector. A config may omit the package
    /// and the `Connector` suffix: `Thermometer` also selects `com.example.ThermometerConnector`.
    static var className: String { get }
    /// The version that the REST API reports.
    static var version: String { get }

    /// Validates settings that are individually valid, and returns each offending key with its
    /// error.
    static func check(_ settings: Settings) -> [(key: String, error: String)]

    /// Contacts the external system with settings that have passed `check`, and returns each
    /// offending key with its error. Called when the REST API validates or stores a config, but not
    /// when a worker starts. Must change nothing. It is cancelled after 30 s.
    static func checkConnection(_ settings: Settings) async -> [(key: String, error: String)]

    /// Divides the work into tasks. Returns each task's overrides of the connector's config. A
    /// `RetriableError` is retried, and so is any error after a call has succeeded.
    ///
    /// - Parameter count: `tasks.max`.
    static func tasks(_ settings: Settings, atMost count: Int) async throws -> [[String: String]]

    /// Returns how often to call `tasks` again to discover new work in the external system, or nil
    /// for never. Unchanged tasks keep running.
    static func refreshInterval(_ settings: Settings) -> Duration?

    /// Starts a task. A `RetriableError` is retried; any other error puts the task in the FAILED
    /// state.
    init(_ settings: Settings, _ task: TaskContext) async throws

    /// Releases the task's resources. No other method is called afterwards.
    func stop() async
}

extension Connector {
    public static var version: String { ConnectVersion.kafka }
    public static func check(_ settings: Settings) -> [(key: String, error: String)] { [] }
    public static func checkConnection(_ settings: Settings) async -> [(key: String, error: String)]
    { [] }
    public static func refreshInterval(_ settings: Settings) -> Duration? { nil }
    public func stop() async {}
}

/// A transient failure. The worker retries with increasing backoff.
public struct RetriableError: Error, CustomStringConvertible {
    public let description: String

    /// - Parameter description: the operation that failed, and the external system's error.
    public init(_ description: String) { self.description = description }
}

/// Reads records from an external system into Kafka.
///
/// Each record's `sourceOffset` is the position to resume from after that record. The worker stores
/// it once Kafka acknowledges the record. A restarted task receives it in `offsets`, and redelivers
/// any records read after it.
public protocol SourceConnector: Connector {
    associatedtype Batches: AsyncSequence where Batches.Element == [SourceRecord]

    /// Returns the records after the stored offsets. The worker requests the next batch once the
    /// producer has accepted the previous one. Waiting for data must end on task cancellation, as
    /// `Task.sleep` does. If the sequence ends, the source is permanently exhausted.
    ///
    /// After a `RetriableError`, the worker waits until all earlier records are acknowledged, then
    /// calls this method again.
    func batches(after offsets: SourceOffsets) async throws -> Batches

    /// Called when Kafka has acknowledged a record or, for an exactly-once source, when its
    /// transaction has committed. Runs on an event loop, so it must return quickly.
    func delivered(_ record: SourceRecord, at place: RecordMetadata)

    /// Called after offsets are stored, with the latest offset of each source partition. Records up
    /// to these offsets are never read again, so the external system may discard them.
    func stored(_ offsets: [(partition: ConnectMap, offset: ConnectMap)])

    /// Called for a record that will not be written, because a transform dropped it or
    /// `errors.tolerance` skipped it after a failure. May also run on an event loop.
    func leftOut(_ record: SourceRecord)

    /// Validates an offset that a user sets; `offset` is nil for a deletion. Returns an error
    /// message, or nil if the offset is valid.
    static func check(offset: ConnectMap?, of partition: ConnectMap) -> String?

    /// Returns whether `batches` resumes exactly after the stored offsets, or nil if unknown. If it
    /// does, workers with `exactly.once.source.support=enabled` deliver each record exactly once
    /// (KIP-618). Configs that require exactly-once delivery are rejected unless this returns
    /// `true`.
    static func deliversExactlyOnce(_ settings: Settings) -> Bool?
}

extension SourceConnector {
    /// Returns a single task that does all the work.
    public static func tasks(
        _ settings: Settings, atMost count: Int
    ) async throws -> [[String: String]] { [[:]] }
    public static func check(offset: ConnectMap?, of partition: ConnectMap) -> String? { nil }
    public static func deliversExactlyOnce(_ settings: Settings) -> Bool? { nil }
    public func delivered(_ record: SourceRecord, at place: RecordMetadata) {}
    public func stored(_ offsets: [(partition: ConnectMap, offset: ConnectMap)]) {}
    public func leftOut(_ record: SourceRecord) {}
}

/// The stored offsets of one connector.
public struct SourceOffsets: Sendable {
    private let find: @Sendable (ConnectMap) -> ConnectMap?

    /// Creates offsets from a lookup function, for an offset store or for testing a connector.
    public init(_ find: @escaping @Sendable (ConnectMap) -> ConnectMap?) { self.find = find }

    /// The offset to resume from in a source partition, such as a table, or nil if none is stored.
    /// Integers are int64.
    public subscript(partition: ConnectMap) -> ConnectMap? { find(partition) }
}

/// Writes records from Kafka to an external system.
///
/// The worker never calls its methods concurrently.
public protocol SinkConnector: Connector {
    /// Writes at most `max.poll.records` records in order. The worker handles thrown errors as
    /// follows:
    /// - `RetriableError`: it retries the same records after a backoff.
    /// - `RejectedRecords`: it treats the other records as written, and applies `errors.tolerance`
    ///   to the rejected ones.
    /// - Any other error: it puts the task in the FAILED state.
    func write(_ records: [SinkRecord]) async throws

    /// Makes all written records durable. They then count as delivered and are not redelivered.
    func flush() async throws

    /// Returns the offsets to commit, given the delivered ones. Called after `flush`. Implement it
    /// for systems that accept records asynchronously, after `write` returns.
    func committable(
        _ delivered: [TopicPartition: Int64]
    ) async throws -> [TopicPartition: Int64]

    /// Called before the first records of these partitions are written.
    func open(_ partitions: [TopicPartition]) async throws
    /// Called when these partitions are no longer assigned to this task.
    func close(_ partitions: [TopicPartition]) async
}

extension SinkConnector {
    /// Returns the maximum number of tasks. Each is assigned a share of the partitions.
    public static func tasks(
        _ settings: Settings, atMost count: Int
    ) async throws -> [[String: String]] { Array(repeating: [:], count: count) }
    public func flush() async throws {}
    public func committable(
        _ delivered: [TopicPartition: Int64]
    ) async throws -> [TopicPartition: Int64] { delivered }
    public func open(_ partitions: [TopicPartition]) async throws {}
    public func close(_ partitions: [TopicPartition]) async {}
}

/// The records of a `write` call that the external system rejects because of their content.
///
/// `errors.tolerance=all` drops them. For a failure that would hit any record, such as an outage or
/// a missing permission, throw `RetriableError` or `RunFailure` instead.
public struct RejectedRecords: Error, CustomStringConvertible {
    /// The external system's error for each rejected record, keyed by its index in the write.
    public let reasons: [Int: String]

    public init(_ reasons: [Int: String]) { self.reasons = reasons }

    /// The number of rejected records and the first reason.
    public var description: String {
        let first = reasons.min { $0.key < $1.key }
        return "the sink rejected \(reasons.count) records; the first error: \(first?.value ?? "")"
    }
}
