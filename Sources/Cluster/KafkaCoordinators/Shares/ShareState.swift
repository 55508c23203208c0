import KafkaProtocol
import KafkaText
import KafkaWire

/// Identifies a share-partition: one partition as one share group consumes it (KIP-932).
public struct SharePartitionKey: Hashable, Comparable, Sendable, CustomStringConvertible {
    private let group: UTF8Key
    public let topicID: KafkaUUID
    public let partition: Int32
    /// The hash that selects the coordinator, cached because every write needs it.
    private let coordinatorHash: Int32

    public init(groupID: String, topicID: KafkaUUID, partition: Int32) {
        group = UTF8Key(groupID)
        self.topicID = topicID
        self.partition = partition
        coordinatorHash = CoordinatorPartition.hash("\(groupID):\(topicID):\(partition)")
    }

    /// Parses a FindCoordinator key, `group:topicId:partition`. The group id may contain colons.
    public init?(_ text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        let groupID = parts.dropLast(2).joined(separator: ":")
        guard !groupID.allSatisfy(\.isWhitespace), let topicID = KafkaUUID(parts[parts.count - 2]),
            let partition = Int32(parts[parts.count - 1])
        else { return nil }
        self.init(groupID: groupID, topicID: topicID, partition: partition)
    }

    public var groupID: String { group.string }

    /// The key in the format of FindCoordinator.
    public var description: String { "\(groupID):\(topicID):\(partition)" }

    /// Returns the partition of `__share_group_state` that stores the share-partition.
    public func statePartition(of count: Int32) -> Int32 { coordinatorHash % count }

    public static func < (a: Self, b: Self) -> Bool {
        (a.group, a.topicID, a.partition) < (b.group, b.topicID, b.partition)
    }
}

/// A range of offsets that have the same delivery state and delivery count.
public struct ShareStateBatch: Equatable, Sendable {
    public var firstOffset: Int64
    /// The last offset of the range, inclusive.
    public var lastOffset: Int64
    /// 0 Available, 2 Acknowledged, 3 Archiving or 4 Archived.
    public var deliveryState: Int8
    public var deliveryCount: Int16

    public init(firstOffset: Int64, lastOffset: Int64, deliveryState: Int8, deliveryCount: Int16) {
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.deliveryState = deliveryState
        self.deliveryCount = deliveryCount
    }
}

/// The stored state of a share-partition. The default is that of one that was never initialized.
public struct ShareState: Equatable, Sendable {
    /// The group epoch at which the state was last initialized.
    public var stateEpoch: Int32
    /// The epoch of the last partition leader that read the state.
    public var leaderEpoch: Int32
    /// The first offset that may be unfinished, or -1 until a leader has chosen it.
    public var startOffset: Int64
    /// The number of finished records from the start offset on, or -1 if unknown.
    public var deliveryCompleteCount: Int32
    /// The ranges from the start offset on, ascending and without overlaps.
    public var batches: [ShareStateBatch]

    public init(
        stateEpoch: Int32 = 0, leaderEpoch: Int32 = 0, startOffset: Int64 = -1,
        deliveryCompleteCount: Int32 = -1, batches: [ShareStateBatch] = []
    ) {
        self.stateEpoch = stateEpoch
        self.leaderEpoch = leaderEpoch
        self.startOffset = startOffset
        self.deliveryCompleteCount = deliveryCompleteCount
        self.batches = batches
    }
}

/// A change of a share-partition's state: the writer's epochs, and the ranges to merge in.
public typealias ShareStateWrite = ShareState

/// The reason that an operation on share state failed.
public struct ShareStateError: Error, Equatable, Sendable {
    public var code: KafkaError
    public var message: String?

    public init(code: KafkaError, message: String? = nil) {
        self.code = code
        self.message = message
    }
}

/// The result of an operation. Only a read or a summary returns a meaningful state.
public typealias ShareStateResult = Result<ShareState, ShareStateError>

/// An operation of the share coordinator on one share-partition (API keys 83 to 87).
public struct ShareStateOperation: Sendable {
    public enum Kind: Sendable {
        /// Replaces the state with an empty one. Uses `stateEpoch` and `startOffset`.
        case initialize
        /// Returns the state and fences older leaders. Uses `leaderEpoch`.
        case read
        /// Merges ranges into the state. Uses all fields.
        case write
        case delete
        /// Returns the state without its ranges.
        case summary
    }

    public var kind: Kind
    public var key: SharePartitionKey
    /// The operation's arguments; each kind documents the fields that it uses.
    public var state: ShareState

    public init(_ kind: Kind, _ key: SharePartitionKey, _ state: ShareState = ShareState()) {
        self.kind = kind
        self.key = key
        self.state = state
    }
}
