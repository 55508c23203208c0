/// One line of a history: an operation that a client was about to start, its result, or an
/// observation (docs/reference/check-history.md).
public enum HistoryEvent: Equatable, Sendable {
    /// A record is about to be sent. `value` identifies it and is unique within a history.
    case produce(Write)
    /// The record was acknowledged at this partition and offset.
    case acked(value: String, partition: Int32, offset: Int64)
    /// The send failed definitively: the record was not written and never will be.
    case failed(value: String)
    case begin(transaction: String)
    /// A commit or abort is about to be requested (`end`), or was acknowledged (`ended`).
    case end(transaction: String, commits: Bool)
    case ended(transaction: String, commits: Bool)
    /// A reader seeks to an offset, which starts a new read session.
    case seek(Place, offset: Int64, isCommitted: Bool)
    /// A reader received a record, within its own transaction if `transaction` is set.
    case read(Place, offset: Int64, value: String, transaction: String?)
    /// A reader has received everything below `offset`. If `isEnd` is set, the log ended there.
    case position(Place, offset: Int64, isEnd: Bool)
    /// Records below `offset` may have been deleted.
    case deleted(topic: String, partition: Int32, before: Int64)
    /// A group's offset is about to be committed, was committed, or read back (-1 for none).
    case offset(OffsetStep, GroupPlace, offset: Int64, transaction: String?)

    /// A record to be sent.
    public struct Write: Equatable, Sendable {
        public var process: String
        public var value: String
        public var topic: String
        /// The transaction that the record belongs to, if any.
        public var transaction: String?
        /// Whether the producer guarantees to write the record once and in order.
        public var isIdempotent: Bool

        public init(
            process: String, value: String, topic: String, transaction: String? = nil,
            isIdempotent: Bool = true
        ) {
            self.process = process
            self.value = value
            self.topic = topic
            self.transaction = transaction
            self.isIdempotent = isIdempotent
        }
    }

    /// One reader's view of one partition.
    public struct Place: Hashable, Sendable {
        public var reader: String
        public var topic: String
        public var partition: Int32

        public init(reader: String, topic: String, partition: Int32) {
            self.reader = reader
            self.topic = topic
            self.partition = partition
        }
    }

    /// Identifies a group's committed offset for one partition.
    public struct GroupPlace: Hashable, Sendable {
        public var group: String
        public var topic: String
        public var partition: Int32

        public init(group: String, topic: String, partition: Int32) {
            self.group = group
            self.topic = topic
            self.partition = partition
        }
    }

    public enum OffsetStep: Sendable {
        case commit
        case committed
        case fetched
    }
}
