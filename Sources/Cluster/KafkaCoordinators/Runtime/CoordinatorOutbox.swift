public import KafkaProtocol
public import KafkaRecords
public import KafkaWire

/// A coordinator's response to a caller.
public struct CoordinatorReply: Sendable {
    public let caller: Caller
    let result: WaitResult
    /// Builds the result to deliver instead if an earlier write is lost.
    let onLoss: @Sendable (KafkaError) -> WaitResult
}

extension CoordinatorReply {
    /// Creates the response to a client's request.
    public init(
        _ message: any KafkaMessage, to caller: Caller,
        onLoss: @escaping @Sendable (KafkaError) -> any KafkaMessage
    ) {
        self.init(caller: caller, result: .response(message)) { .response(onLoss($0)) }
    }
}

/// The party on whose behalf records are written.
public enum RecordWriter: Equatable, Sendable {
    /// The coordinator itself.
    case coordinator
    /// A transactional producer, whose records take effect when its transaction commits.
    case producer(ProducerID, epoch: Int16)
}

/// The end of a producer's transaction in a coordinator's partition.
public struct CoordinatorMarker: Equatable, Sendable {
    public var producerID: ProducerID
    public var producerEpoch: Int16
    public var marker: TransactionMarker
    /// The transaction version (KIP-890). From version 2, a marker's epoch must be newer than that
    /// of the records.
    public var transactionVersion: Int16

    public init(
        producerID: ProducerID, producerEpoch: Int16, marker: TransactionMarker,
        transactionVersion: Int16 = 0
    ) {
        self.producerID = producerID
        self.producerEpoch = producerEpoch
        self.marker = marker
        self.transactionVersion = transactionVersion
    }
}

/// A machine's pending effects, in order. Responses and commands are released only after all
/// earlier writes are committed, so uncommitted state is never exposed.
public struct CoordinatorOutbox<Record: CoordinatorRecord, Command: Sendable> {
    enum Item {
        /// Records to append atomically as one batch.
        case append([Record], RecordWriter)
        case appendMarker(CoordinatorMarker)
        case reply(CoordinatorReply)
        case perform(Command)
    }
    private(set) var items: [Item] = []
    /// The offset that the next record will have.
    public internal(set) var nextOffset = Offset.zero

    public init() {}

    mutating func append(_ records: [Record], as writer: RecordWriter) {
        guard !records.isEmpty else { return }
        items.append(.append(records, writer))
        nextOffset = nextOffset + Int64(records.count)
    }

    mutating func append(_ marker: CoordinatorMarker) {
        items.append(.appendMarker(marker))
        nextOffset = nextOffset + 1
    }

    /// Queues a response.
    public mutating func reply(_ reply: CoordinatorReply) { items.append(.reply(reply)) }

    /// Queues a command to run outside the coordinator.
    public mutating func perform(_ command: Command) { items.append(.perform(command)) }

    mutating func takeItems() -> [Item] {
        defer { items.removeAll(keepingCapacity: true) }
        return items
    }
}
