import KafkaProtocol
public import KafkaWire

/// One incarnation of a producer: its id, and the epoch that fences earlier incarnations.
public struct ProducerIdentity: Hashable, Sendable {
    public var id: ProducerID
    public var epoch: Int16

    public init(id: ProducerID, epoch: Int16) {
        self.id = id
        self.epoch = epoch
    }

    /// The identity that stands for no producer, with id and epoch -1.
    public static let none = ProducerIdentity(id: .none, epoch: -1)

    /// Whether the producer cannot be given a higher epoch. `Int16.max` is reserved so that the
    /// coordinator can always fence.
    var isExhausted: Bool { epoch >= Int16.max - 1 }
}

/// The coordinator's state for one transactional id: its log record and its previous producer.
public struct Transaction: Equatable, Sendable {
    public internal(set) var producer: ProducerIdentity
    /// The producer id before the last state change. It differs from the current one after the
    /// epochs were exhausted, and identifies retries from that time.
    var previousID = ProducerID.none
    /// The id that the producer switches to once this transaction completes, if the current id's
    /// epochs are exhausted.
    var nextID = ProducerID.none
    /// The previous epoch, kept while the request that bumped it may still be retried. It is not
    /// persisted.
    var lastEpoch: Int16 = -1
    /// The timeout in milliseconds after which the coordinator aborts, or `Int32.max` for none.
    public internal(set) var timeoutMs: Int32
    public internal(set) var state = TransactionState.empty
    public internal(set) var partitions: Set<TopicPartition> = []
    /// When the transaction began, in milliseconds since 1970, or -1 if there is none.
    public internal(set) var startMs: Int64 = -1
    var lastUpdateMs: Int64
    /// The client's `transaction.version`. From version 2, each transaction has its own epoch
    /// (KIP-890).
    var version: Int16 = 0

    /// Creates the state of an unused transactional id.
    init(id: ProducerID, timeoutMs: Int32, now: Int64) {
        producer = ProducerIdentity(id: id, epoch: -1)
        self.timeoutMs = timeoutMs
        lastUpdateMs = now
    }

    var bumpsEpochs: Bool { version >= 2 }
    /// The producer identity to use once the markers are written.
    var successor: ProducerIdentity {
        bumpsEpochs && nextID != .none ? ProducerIdentity(id: nextID, epoch: 0) : producer
    }
    /// Returns whether the transaction has exceeded its timeout.
    func isTimedOut(_ now: Int64) -> Bool {
        state == .ongoing && timeoutMs != .max
            && now.saturatingDifference(startMs) > Int64(timeoutMs)
    }

    // MARK: Steps

    private func next(_ state: TransactionState, _ now: Int64) -> Transaction {
        var next = self
        next.state = state
        next.previousID = producer.id
        next.lastUpdateMs = now
        return next
    }

    /// Returns the state after InitProducerId, with `producer` as the new producer id and epoch.
    /// `last` is the previous epoch that a retry may carry, or -1.
    func initialized(
        as producer: ProducerIdentity, last: Int16, timeoutMs: Int32, now: Int64
    ) -> Transaction {
        var next = next(.empty, now)
        next.producer = producer
        next.lastEpoch = last
        next.timeoutMs = timeoutMs
        next.partitions = []
        next.startMs = -1
        return next
    }

    /// Returns the state with partitions added. The first addition starts the transaction.
    func adding(
        _ added: some Sequence<TopicPartition>, version: Int16, now: Int64
    ) -> Transaction {
        var next = next(.ongoing, now)
        next.partitions.formUnion(added)
        if state != .ongoing { next.startMs = now }
        next.version = version
        return next
    }

    /// Returns the PrepareCommit or PrepareAbort state. From transaction version 2, this bumps the
    /// producer epoch, and `nextID` is the new producer id if the epochs are then exhausted.
    func prepared(commits: Bool, version: Int16, nextID: ProducerID, now: Int64) -> Transaction {
        var next = next(commits ? .prepareCommit : .prepareAbort, now)
        if version >= 2 {
            next.lastEpoch = producer.epoch
            if producer.epoch < .max { next.producer.epoch += 1 }
        }
        if state != .ongoing { next.startMs = now }
        next.nextID = nextID
        next.version = version
        return next
    }

    /// Returns the state once all markers are written.
    func completed(now: Int64) -> Transaction {
        var next = next(state == .prepareCommit ? .completeCommit : .completeAbort, now)
        next.producer = successor
        next.nextID = .none
        next.partitions = []
        return next
    }
}
