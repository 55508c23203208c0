import KafkaProtocol
import KafkaWire

/// A record of `__share_group_state`, as Kafka 4.4 writes it.
public enum ShareRecord: CoordinatorRecord, Equatable {
    /// Type 0: replaces a share-partition's state. Its tombstone deletes the state.
    case snapshot(SharePartitionKey, ShareSnapshotValue?)
    /// Type 1: is merged into the state.
    case update(SharePartitionKey, ShareUpdateValue?)

    public func encodedKey() throws(WireError) -> [UInt8] {
        switch self {
        case .snapshot(let key, _):
            try ShareSnapshotKey(
                groupID: key.groupID, topicID: key.topicID, partition: key.partition
            ).coordinatorKey()
        case .update(let key, _):
            try ShareUpdateKey(groupID: key.groupID, topicID: key.topicID, partition: key.partition)
                .coordinatorKey()
        }
    }

    public func encodedValue() throws(WireError) -> [UInt8]? {
        switch self {
        case .snapshot(_, let value): try value?.coordinatorValue(version: 0)
        case .update(_, let value): try value?.coordinatorValue(version: 0)
        }
    }

    public static func decode(key: RawSpan, value: RawSpan?) throws(WireError) -> ShareRecord? {
        var reader = WireReader(key)
        let type = try reader.readInt16()
        guard type == 0 || type == 1 else { return nil }
        // The keys of both types have the same fields.
        let fields = try ShareSnapshotKey(from: &reader, version: 0)
        let key = SharePartitionKey(
            groupID: fields.groupID, topicID: fields.topicID, partition: fields.partition)
        return type == 0 ? .snapshot(key, try .read(value)) : .update(key, try .read(value))
    }
}

/// One share-partition in the share coordinator, built by replaying its records.
struct StoredShareState {
    private(set) var state = ShareState()
    /// The highest leader epoch in the log. Unlike `state.leaderEpoch`, it survives an Initialize.
    private(set) var highestLeaderEpoch: Int32 = 0
    /// The start offset of the last Initialize, as far as the log still shows it.
    private(set) var initialOffset: Int64?
    private(set) var snapshotEpoch: Int32 = 0
    /// The offset of the last snapshot. The share-partition needs no earlier record.
    private(set) var snapshotOffset: Offset
    /// The number of updates since the last snapshot.
    private(set) var updates = 0
    /// When the last snapshot's state was created, and when it was written (ms since 1970). They
    /// differ for a snapshot that only repeats the state of an idle share-partition.
    private(set) var createdMs: Int64 = 0
    private(set) var writtenMs: Int64 = 0

    /// - Parameter offset: The offset of the share-partition's first record in the log.
    init(at offset: Offset) { snapshotOffset = offset }

    /// Whether nothing has changed since an idle snapshot.
    var isIdle: Bool { updates == 0 && createdMs != writtenMs }

    mutating func replay(_ value: ShareSnapshotValue, at offset: Offset) {
        let isBlank =
            value.stateBatches.isEmpty && value.leaderEpoch == 0 && value.deliveryCompleteCount <= 0
        if isBlank || value.stateEpoch != state.stateEpoch {
            initialOffset = isBlank ? value.startOffset : nil
        }
        state = ShareState(
            stateEpoch: value.stateEpoch, leaderEpoch: value.leaderEpoch,
            startOffset: value.startOffset, deliveryCompleteCount: value.deliveryCompleteCount)
        state.batches.merge(value.stateBatches.converted(), startOffset: value.startOffset)
        highestLeaderEpoch = max(highestLeaderEpoch, value.leaderEpoch)
        snapshotEpoch = value.snapshotEpoch
        snapshotOffset = offset
        updates = 0
        createdMs = value.createTimestamp
        writtenMs = value.writeTimestamp
    }

    mutating func replay(_ value: ShareUpdateValue) {
        if value.startOffset != -1 { state.startOffset = value.startOffset }
        if value.leaderEpoch != -1 { state.leaderEpoch = value.leaderEpoch }
        state.deliveryCompleteCount = value.deliveryCompleteCount
        state.batches.merge(value.stateBatches.converted(), startOffset: state.startOffset)
        highestLeaderEpoch = max(highestLeaderEpoch, value.leaderEpoch)
        updates += 1
    }
}

extension ShareSnapshotValue {
    /// Creates a snapshot of `state`. Times are in milliseconds since 1970.
    init(_ state: ShareState, epoch: Int32, createdMs: Int64, writtenMs: Int64) {
        self.init(
            snapshotEpoch: epoch, stateEpoch: state.stateEpoch, leaderEpoch: state.leaderEpoch,
            startOffset: state.startOffset, deliveryCompleteCount: state.deliveryCompleteCount,
            createTimestamp: createdMs, writeTimestamp: writtenMs,
            stateBatches: state.batches.converted())
    }
}
