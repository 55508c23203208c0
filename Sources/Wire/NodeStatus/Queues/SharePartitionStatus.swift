import KafkaText

/// The delivery state of one share-partition, as its leader holds it in memory (ADR 39).
///
/// It is the result of `StatusQuery.shares`, which must be sent to each leader.
public struct SharePartitionStatus: Equatable, Sendable {
    /// The state of an unfinished record.
    public enum RecordState: String, Sendable {
        /// The record can be acquired.
        case ready
        /// A member holds its lock, or its acknowledgement is being written.
        case acquired
        /// It waits for its next delivery.
        case backoff
        /// Its first delivery is not due yet.
        case delayed
        /// It waits to be written to the dead-letter topic.
        case deadLetter = "dead-letter"
    }

    /// A limit that keeps the leader from delivering later records.
    public enum Limit: String, Sendable {
        /// `share.partition.max.record.locks`
        case recordLocks = "record-locks"
        /// `martlet.share.look.ahead.records`
        case lookAhead = "look-ahead"
        /// The maximum number of ranges in the stored state.
        case storedRanges = "stored-ranges"
        /// `martlet.share.memory.max`
        case memory
    }

    /// The topic's name.
    public var topic: String
    /// The partition's index.
    public var partition: Int32
    /// The offset of the oldest unfinished record, or of the next record if all are finished.
    public var startOffset: Int64 = 0
    /// The number of records that members hold.
    public var inFlight: Int64 = 0
    /// The number of records that can be delivered without waiting for a time or a key.
    public var ready: Int64 = 0
    /// The number of records that wait for a backoff, a delay, a key or a limit.
    public var waiting: Int64 = 0
    /// The part of `waiting` that waits for an earlier record with the same key.
    public var blockedByKey: Int64 = 0
    /// The number of records that are still to be written to the dead-letter topic.
    public var deadLettersPending: Int64 = 0
    /// The number of dead letters written since the leader loaded the share-partition.
    public var deadLettered: Int64 = 0
    /// The number of offsets that retention or DeleteRecords removed before they were finished,
    /// since the leader loaded the share-partition.
    public var expired: Int64 = 0
    /// The state of the record at `startOffset`; `nil` if no record is unfinished.
    public var oldestState: RecordState?
    /// The number of deliveries of the record at `startOffset`.
    public var oldestDeliveryCount: Int64 = 0
    /// The time in ms since the largest timestamp in the batch of the record at `startOffset`.
    public var oldestAgeMs: Int64 = 0
    /// The limit that is reached, if any.
    public var limit: Limit?
    /// The reason why the last attempt to write dead letters failed, with the remedy.
    public var deadLetterError: String?

    /// Creates the status of a share-partition without unfinished records.
    public init(topic: String, partition: Int32) {
        self.topic = topic
        self.partition = partition
    }

    /// The oldest unfinished record's offset while later records are held up by a limit or a key,
    /// or dead letters fail; otherwise `nil`. `oldestState` is the reason why it is unfinished.
    public var blockingOffset: Int64? {
        limit != nil || blockedByKey > 0 || deadLetterError != nil ? startOffset : nil
    }

    private static var numbers: [(name: String, path: WritableKeyPath<Self, Int64>)] {
        [
            ("startOffset", \.startOffset), ("inFlight", \.inFlight), ("ready", \.ready),
            ("waiting", \.waiting), ("blockedByKey", \.blockedByKey),
            ("deadLettersPending", \.deadLettersPending), ("deadLettered", \.deadLettered),
            ("expired", \.expired), ("oldestDeliveryCount", \.oldestDeliveryCount),
            ("oldestAgeMs", \.oldestAgeMs),
        ]
    }

    /// The status as a JSON object whose members are named like the properties.
    public var json: String {
        var members: [(String, JSONValue)] = [
            ("topic", .string(topic)), ("partition", .integer(partition)),
            ("oldestState", .stringOrNull(oldestState?.rawValue)),
            ("limit", .stringOrNull(limit?.rawValue)),
            ("deadLetterError", .stringOrNull(deadLetterError)),
        ]
        for (name, path) in Self.numbers { members.append((name, .integer(self[keyPath: path]))) }
        return JSONValue.object(JSONObject(members)).description
    }

    /// The status as an entry of a DescribeConfigs response.
    package var entry: StatusEntry { StatusKey.share.entry("\(topic)-\(partition)", value: json) }

    /// Parses `json`, ignoring unknown members and values. Returns `nil` if the string is not an
    /// object with a topic and a partition.
    public init?(json: String) {
        guard let object = try? JSONValue(parsing: json) else { return nil }
        func string(_ name: String) -> String? {
            if case .string(let value)? = object[name] { value } else { nil }
        }
        func number(_ name: String) -> Int64? {
            if case .number(let digits)? = object[name] { Int64(digits) } else { nil }
        }
        guard let topic = string("topic"), let index = number("partition"),
            let partition = Int32(exactly: index)
        else { return nil }
        self.init(topic: topic, partition: partition)
        for (name, path) in Self.numbers { self[keyPath: path] = number(name) ?? 0 }
        oldestState = string("oldestState").flatMap(RecordState.init)
        limit = string("limit").flatMap(Limit.init)
        deadLetterError = string("deadLetterError")
    }
}
