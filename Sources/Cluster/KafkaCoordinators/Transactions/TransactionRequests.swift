public import KafkaProtocol
public import KafkaWire

/// The caller that awaits an operation's result, and the conversion of that result to its response.
public struct Respondent<Value>: Sendable {
    public let caller: Caller
    private let convert: @Sendable (Result<Value, KafkaError>) -> WaitResult

    /// - Parameter message: builds the response to a client's request from the result.
    public init(
        _ caller: Caller,
        _ message: @escaping @Sendable (Result<Value, KafkaError>) -> any KafkaMessage
    ) {
        self.caller = caller
        convert = { .response(message($0)) }
    }

    /// Passes the result unchanged to a callback of the broker itself.
    public init(_ callback: Callback<Result<Value, KafkaError>>) where Value: Sendable {
        caller = callback.ticket
        convert = { callback.result($0) }
    }

    /// Returns the reply that delivers `result`, or the error with which an earlier write is lost.
    public func reply(_ result: Result<Value, KafkaError>) -> CoordinatorReply {
        CoordinatorReply(caller: caller, result: convert(result)) { convert(.failure($0)) }
    }
}

/// InitProducerId of a transactional id.
public struct InitTransactionalID: Sendable {
    public var transactionalID: String
    public var timeoutMs: Int32
    /// The producer's current identity, if it is recovering from an error (KIP-360).
    public var expected: ProducerIdentity?

    public init(transactionalID: String, timeoutMs: Int32, expected: ProducerIdentity?) {
        self.transactionalID = transactionalID
        self.timeoutMs = timeoutMs
        self.expected = expected
    }
}

/// Partitions that a transaction is about to write to.
public struct PartitionAddition: Sendable {
    public var transactionalID: String
    public var producer: ProducerIdentity
    public var partitions: [TopicPartition]
    /// `transaction.version` of the client.
    public var version: Int16
    /// Whether to wait up to `additionTimeoutMs` for the previous transaction to complete, instead
    /// of making the client retry.
    public var waits: Bool

    public init(
        transactionalID: String, producer: ProducerIdentity, partitions: [TopicPartition],
        version: Int16, waits: Bool
    ) {
        self.transactionalID = transactionalID
        self.producer = producer
        self.partitions = partitions
        self.version = version
        self.waits = waits
    }
}

/// An EndTxn request.
public struct TransactionOutcome: Sendable {
    public var transactionalID: String
    public var producer: ProducerIdentity
    public var commits: Bool
    /// `transaction.version` of the client.
    public var version: Int16

    public init(
        transactionalID: String, producer: ProducerIdentity, commits: Bool, version: Int16
    ) {
        self.transactionalID = transactionalID
        self.producer = producer
        self.commits = commits
        self.version = version
    }
}

/// Markers that end a transaction, for all partitions that still lack one.
public struct MarkerWriteRequest: Equatable, Sendable {
    public var transactionalID: String
    public var producer: ProducerIdentity
    public var commits: Bool
    public var coordinatorEpoch: Int32
    /// `transaction.version` of the transaction.
    public var version: Int16
    /// The partitions to write markers to, sorted.
    public var partitions: [TopicPartition]
}

/// Actions that the transaction coordinator delegates to the broker.
public enum TransactionCommand: Equatable, Sendable {
    /// Requests a producer id from the controller. The result is passed to `producerIDAllocated`.
    case allocateProducerID
    /// Writes transaction markers. The results are passed to `markersWritten`.
    case writeMarkers(MarkerWriteRequest)
}
