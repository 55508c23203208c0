public import ClientCore
public import KafkaWire
import Tracing

/// Intercepts a producer's records before they are sent, and observes their results (KIP-42).
public protocol ProducerInterceptor: Sendable {
    /// Called on the sending task, before the partition is chosen. The returned record is sent.
    func willSend(_ record: ProducerRecord) -> ProducerRecord
    /// Called once for each record with its result, on an event loop or on the sending task. It
    /// must not block.
    func didSend(_ record: ProducerRecord, _ result: Result<RecordMetadata, ClientError>)
}

extension ProducerInterceptor {
    public func willSend(_ record: ProducerRecord) -> ProducerRecord { record }
    public func didSend(_ record: ProducerRecord, _ result: Result<RecordMetadata, ClientError>) {}
}

/// Observes a consumer's records before the application receives them, and its offset commits
/// (KIP-42).
public protocol ConsumerInterceptor: Sendable {
    /// Called on the reading task with each batch, before its first record is returned.
    func willRead(_ batch: ConsumerBatch)
    /// Called on an event loop after each successful commit, whether manual or automatic. It must
    /// not block.
    func didCommit(_ offsets: [TopicPartition: CommittedOffset])
}

extension ConsumerInterceptor {
    public func willRead(_ batch: ConsumerBatch) {}
    public func didCommit(_ offsets: [TopicPartition: CommittedOffset]) {}
}

/// The hooks around sending a record: the interceptors in order, then a tracing span.
struct ProducerHooks: Sendable {
    private let interceptors: [any ProducerInterceptor]
    private let tracing: ClientTracing?

    /// Returns `nil` if there are no hooks, so that sending has no overhead.
    init?(_ interceptors: [any ProducerInterceptor], _ tracing: ClientTracing?) {
        if interceptors.isEmpty, tracing == nil { return nil }
        self.interceptors = interceptors
        self.tracing = tracing
    }

    typealias End = @Sendable (Result<RecordMetadata, ClientError>) -> Void

    /// Applies the interceptors and tracing headers to `record`. The returned closure must be
    /// called with the result of the send.
    func begin(_ record: inout ProducerRecord) -> End {
        for interceptor in interceptors { record = interceptor.willSend(record) }
        let span = tracing?.beginSend(&record)
        let sent = record
        let interceptors = interceptors
        return { result in
            if let span { ClientTracing.endSend(span, result) }
            for interceptor in interceptors { interceptor.didSend(sent, result) }
        }
    }
}

/// The hooks around reading a batch.
struct ConsumerHooks: Sendable {
    private let interceptors: [any ConsumerInterceptor]
    private let tracing: ClientTracing?

    init?(_ interceptors: [any ConsumerInterceptor], _ tracing: ClientTracing?) {
        if interceptors.isEmpty, tracing == nil { return nil }
        self.interceptors = interceptors
        self.tracing = tracing
    }

    /// Returns the start time of the poll, or `nil` if tracing is off.
    func beginPoll() -> DefaultTracerClock.Timestamp? {
        tracing == nil ? nil : DefaultTracerClock.now
    }

    /// Runs the hooks just before `batch` is returned to the application.
    func endPoll(_ batch: ConsumerBatch, since began: DefaultTracerClock.Timestamp?) {
        if let tracing, let began { tracing.endPoll(batch, since: began) }
        for interceptor in interceptors { interceptor.willRead(batch) }
    }
}
