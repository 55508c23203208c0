import KafkaProtocol
import KafkaWire

/// The client side of a fetch session with one broker (KIP-227). It mirrors the broker's cached
/// partitions, so that a request lists only the changes.
struct ClientFetchSession {
    struct Entry: Equatable {
        var topicID: KafkaUUID
        var offset: Offset
        var leaderEpoch: LeaderEpoch
    }

    private(set) var id: Int32 = 0
    /// The fetch session's epoch for the next request; 0 requests a new session.
    private(set) var epoch: Int32 = 0
    private var known: [TopicPartition: Entry] = [:]

    /// Fills in the request's session, changed partitions and forgotten partitions, so that the
    /// broker's session then matches `wanted`.
    mutating func fill(
        _ request: inout FetchRequest, _ wanted: [(TopicPartition, Entry)], version: Int16,
        partitionMaxBytes: Int32
    ) {
        request.sessionID = version >= 7 ? id : 0
        request.sessionEpoch = version >= 7 ? epoch : -1
        let isFull = version < 7 || epoch == 0
        for (partition, entry) in wanted where isFull || known[partition] != entry {
            let part = FetchRequest.FetchPartition(
                partition: partition.partition,
                currentLeaderEpoch: version >= 9 ? entry.leaderEpoch.rawValue : -1,
                fetchOffset: entry.offset.rawValue, partitionMaxBytes: partitionMaxBytes)
            if let last = request.topics.indices.last, request.topics[last].topic == partition.topic
            {
                request.topics[last].partitions.append(part)
            } else {
                request.topics.append(
                    .init(topic: partition.topic, topicID: entry.topicID, partitions: [part]))
            }
        }
        let present = Set(wanted.map(\.0))
        if !isFull {
            for (partition, entry) in known.sorted(by: { $0.key < $1.key })
            where !present.contains(partition) {
                request.forgottenTopicsData.append(
                    .init(
                        topic: partition.topic, topicID: entry.topicID,
                        partitions: [partition.partition]))
            }
        }
        known = Dictionary(wanted, uniquingKeysWith: { $1 })
    }

    /// The request that closes the session; `nil` if there is no session.
    var closing: FetchRequest? {
        id == 0 ? nil : FetchRequest(maxWaitMs: 0, minBytes: 0, sessionID: id, sessionEpoch: -1)
    }

    /// Advances the session after a successful response.
    mutating func succeeded(sessionID: Int32) {
        if epoch == 0 {
            id = sessionID
            epoch = sessionID == 0 ? 0 : 1
        } else {
            epoch = epoch == .max ? 1 : epoch + 1
        }
    }

    /// Ensures that the next response includes a partition's end offsets. An incremental response
    /// omits an unchanged partition, so a new session replaces this one.
    mutating func requestEndOffsets(of partition: TopicPartition) {
        if known[partition] != nil { epoch = 0 }
    }

    /// Makes the next request start a new session.
    mutating func reset() { self = ClientFetchSession() }
}
