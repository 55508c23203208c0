public import ConnectCore
public import ConnectWorker
public import KafkaWire
public import Logging
public import MartletClient

/// What sources and sinks have in common. An instance is one task of a connector: it reads or
/// writes its share of the data.
public protocol Connector: Sendable {
    /// Made from the connector's config: see `ConnectorSettings`.
    associatedtype Settings: ConnectorSettings

    /// What `connector.class` names. Configs may leave out the package, and `Connector` at its end:
    /// `com.example.ThermometerConnector` is `Thermometer`, too.
    static var className: String { get }
    /// What the REST API shows as the version.
    static var version: String { get }

    /// Finds what is wrong with settings that are fine one by one: the keys to blame, and why. It
    /// may ask the other system.
    static func check(_ settings: Settings) -> [(key: String, error: String)]

    /// Divides the work: for each task what differs from the connector's config.
    ///
    /// - Parameter count: `tasks.max`.
    static func tasks(_ settings: Settings, atMost count: Int) async throws -> [[String: String]]

    /// How often to ask for `tasks` again, where the other system may have more by then; nil for
    /// never. Tasks that stay the same go on.
    static func refreshInterval(_ settings: Settings) -> Duration?

    /// Begins a task. What it throws ends it with the state FAILED, but for a `RetriableError`.
    init(_ settings: Settings, _ task: TaskContext) async throws

    /// Lets go of what the task holds; nothing is asked of it afterwards.
    func stop() async
}

extension Connector {
    public static var version: String { ConnectVersion.kafka }
    public static func check(_ settings: Settings) -> [(key: String, error: String)] { [] }
    public static func refreshInterval(_ settings: Settings) -> Duration? { nil }
    public func stop() async {}
}

/// What a task can know of itself.
public struct TaskContext: Sendable {
    /// The connector's name, and the number of the task.
    public let id: TaskID
    /// For what a person should know; failures are logged without it.
    public let log: Logger
    /// Counts the records that the task skipped because of an error.
    let skipped: SkippedRecords

    /// A context for tests of a connector.
    public init(id: TaskID, log: Logger) {
        self.id = id
        self.log = log
        skipped = SkippedRecords(id, log)
    }

    /// Counts a failed record that the connector drops by its own settings.
    ///
    /// - Parameter location: the record's coordinates, for the log.
    package func countSkipped(_ location: @autoclosure () -> String) { skipped.add(location()) }
}

/// What may work later: the worker waits, longer each time, and tries again.
public struct RetriableError: Error, CustomStringConvertible {
    public let description: String

    /// - Parameter description: what did not work, with what the other system said.
    public init(_ description: String) { self.description = description }
}

/// Reads records from another system into Kafka.
///
/// Each record says where to go on after it. Once Kafka has the record, its `sourceOffset` is
/// stored, and a task that begins anew finds it in `offsets`: what was read after it comes again.
public protocol SourceConnector: Connector {
    associatedtype Batches: AsyncSequence where Batches.Element == [SourceRecord]

    /// The records from the stored offsets on. The worker asks for the next batch once Kafka's
    /// client has taken the one before. Waiting for data has to end when the task is cancelled, as
    /// `Task.sleep` does. A sequence that ends has no more records for now and ever.
    ///
    /// After a `RetriableError` the worker waits until Kafka has all that came before, and asks
    /// anew.
    func batches(after offsets: SourceOffsets) async throws -> Batches

    /// Kafka has a record, at this place. Called on an event loop: it must not take long. Of an
    /// exactly-once source its transaction is committed.
    func delivered(_ record: SourceRecord, at place: RecordMetadata)

    /// Offsets were stored, the last one of each part of the source: what came up to them never
    /// comes again, and the other system may forget it.
    func stored(_ offsets: [(partition: ConnectMap, offset: ConnectMap)])

    /// Kafka will not get a record: a transform has dropped it, or it failed and
    /// `errors.tolerance` says to go on. May be called on an event loop, too.
    func leftOut(_ record: SourceRecord)

    /// Checks offsets that a person sets; nil for one to be deleted. Nil when all is well.
    static func check(offset: ConnectMap?, of partition: ConnectMap) -> String?

    /// Whether `batches` goes on exactly after the stored offsets, so that each record comes once
    /// in workers with `exactly.once.source.support=enabled` (KIP-618); nil where nobody knows.
    /// Configs that require it are refused but for `true`.
    static func deliversExactlyOnce(_ settings: Settings) -> Bool?
}

extension SourceConnector {
    /// One task with all of the work.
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

    /// Offsets for tests of a connector, or of a store.
    public init(_ find: @escaping @Sendable (ConnectMap) -> ConnectMap?) { self.find = find }

    /// Where to go on in a part of the source, such as a table; nil at the first time. Whole
    /// numbers are int64.
    public subscript(partition: ConnectMap) -> ConnectMap? { find(partition) }
}

/// Writes records from Kafka to another system.
///
/// Only one of its functions runs at a time.
public protocol SinkConnector: Connector {
    /// Writes records, in order. When it throws
    /// - a `RetriableError`: the same records come again, after a while;
    /// - `RejectedRecords`: all others are written, and these go where `errors.tolerance` says;
    /// - anything else: the task ends with the state FAILED.
    func write(_ records: [SinkRecord]) async throws

    /// Makes sure that all that was written stays. Afterwards the records count as delivered, and
    /// never come again.
    func flush() async throws

    /// For systems that take records later than `write` returns: which offsets to commit, of those
    /// that were delivered. `flush` was called before.
    func committable(
        _ delivered: [TopicPartition: Int64]
    ) async throws -> [TopicPartition: Int64]

    /// Records of these partitions will come.
    func open(_ partitions: [TopicPartition]) async throws
    /// Other tasks have these partitions from now on.
    func close(_ partitions: [TopicPartition]) async
}

extension SinkConnector {
    /// As many as may be: each gets a share of the partitions.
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

/// Records of a write that the other system rejects because of their content.
///
/// `errors.tolerance=all` drops them. For a failure that would hit any record, such as an outage or
/// a missing permission, throw `RetriableError` or `RunFailure` instead.
public struct RejectedRecords: Error, CustomStringConvertible {
    /// By their places in the write: what the other system said.
    public let reasons: [Int: String]

    public init(_ reasons: [Int: String]) { self.reasons = reasons }

    /// The first of them.
    public var description: String {
        let first = reasons.min { $0.key < $1.key }
        return "\(reasons.count) records were refused; the first: \(first?.value ?? "")"
    }
}
