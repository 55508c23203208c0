import KafkaProtocol
import KafkaText
public import KafkaWire

/// The result of an offset lookup.
public struct FoundOffset: Sendable, Hashable {
    /// `nil` if no record has the requested timestamp or a later one.
    public var offset: Offset?
    /// The timestamp of the record at `offset`, in ms since the epoch; -1 if the lookup was not by
    /// timestamp.
    public var timestamp: Int64
    public var leaderEpoch: LeaderEpoch

    public init(offset: Offset?, timestamp: Int64, leaderEpoch: LeaderEpoch) {
        self.offset = offset
        self.timestamp = timestamp
        self.leaderEpoch = leaderEpoch
    }
}

/// An application's offset lookup, which completes when every partition has a result.
struct OffsetQuery {
    var deadline: ClientInstant
    /// The client's count of security failures when the lookup started. The lookup fails early only
    /// after a further one.
    let securityFailures: Int
    /// The partitions without a result, with their requested timestamps.
    var open: [TopicPartition: Int64]
    var found: [TopicPartition: FoundOffset] = [:]
    var lastError: ClientError?
    /// The partitions whose request is in flight.
    var requesting: Set<TopicPartition> = []
    /// The end of the retry backoff after a failure.
    var notBefore: ClientInstant?
}

/// The lookups in one ListOffsets request to one leader.
struct OffsetRequest {
    enum Origin {
        case position(_ generation: UInt64, OffsetSearch)
        case question(UInt64)
    }
    struct Item {
        var partition: TopicPartition
        var timestamp: Int64
        var origin: Origin
    }
    var items: [Item]
}

extension ListOffsetsRequest {
    init(
        _ items: [OffsetRequest.Item], _ isolation: IsolationLevel, version: Int16,
        epochs: (TopicPartition) -> LeaderEpoch
    ) {
        self.init(
            replicaID: SpecialReplicaID.consumer,
            isolationLevel: version >= 2 ? isolation.rawValue : 0)
        for item in items {
            let part = ListOffsetsPartition(
                partitionIndex: item.partition.partition,
                currentLeaderEpoch: version >= 4 ? epochs(item.partition).rawValue : -1,
                timestamp: item.timestamp)
            if let place = topics.firstIndex(where: {
                $0.name.hasSameBytes(as: item.partition.topic)
            }) {
                topics[place].partitions.append(part)
            } else {
                topics.append(.init(name: item.partition.topic, partitions: [part]))
            }
        }
    }
}
