import KafkaProtocol
import KafkaReplication
import KafkaWire

/// A fetcher's side of its fetch session (KIP-227). It tracks the partitions that the leader has
/// cached, so that a request lists only changes.
///
/// States: no session (the next request is a full fetch that requests one), or open, with the epoch
/// of the next request. Anything unexpected ends the session; the leader drops it on the next full
/// request.
struct FetcherSession {
    private(set) var id: Int32 = 0
    /// Counts the sessions, so that a response from an earlier session can be recognized.
    private(set) var generation = 0
    private var epoch: Int32 = 0
    /// The partitions that the leader fetches for the session even if the next request does not
    /// list them.
    private var known: Set<ReplicaKey> = []

    /// One partition to fetch.
    struct Item {
        let key: ReplicaKey
        let epoch: LeaderEpoch
        let position: PartitionReplica.FetchPosition
        /// Whether to request as few records as possible.
        var isProbe = false
    }

    /// Whether the next request names every partition.
    var isFull: Bool { epoch == 0 }

    /// Removes the partitions in `gone` from the fetch session, and returns them as the request's
    /// forgotten topics. Returns none for a full fetch.
    private mutating func forget(_ gone: [ReplicaKey]) -> [FetchRequest.ForgottenTopic] {
        guard !isFull else { return [] }
        var topics: [FetchRequest.ForgottenTopic] = []
        for key in gone where known.remove(key) != nil {
            if topics.last?.topicID == key.topicID {
                topics[topics.count - 1].partitions.append(key.partition)
            } else {
                topics.append(.init(topicID: key.topicID, partitions: [key.partition]))
            }
        }
        return topics
    }

    /// Builds the next request. `items` are the new or changed partitions, or all partitions in a
    /// full request; `gone` are those not to fetch for now.
    mutating func request(
        _ items: [Item], gone: [ReplicaKey], node: BrokerID, _ settings: ReplicationSettings
    ) -> FetchRequest {
        if isFull { known = [] }
        var request = FetchRequest()
        request.forgottenTopicsData = forget(gone)
        request.replicaState = .init(
            replicaID: node.rawValue, replicaEpoch: settings.brokerEpoch)
        request.maxWaitMs = settings.waitMaxMs
        request.minBytes = settings.minBytes
        request.maxBytes = settings.responseMaxBytes
        request.sessionID = id
        request.sessionEpoch = epoch
        if !isFull { epoch = epoch == .max ? 1 : epoch + 1 }
        for item in items {
            known.insert(item.key)
            let partition = FetchRequest.FetchPartition(
                partition: item.key.partition, currentLeaderEpoch: item.epoch.rawValue,
                fetchOffset: item.position.offset.rawValue,
                lastFetchedEpoch: item.position.lastEpoch.rawValue,
                logStartOffset: item.position.storedStartOffset.rawValue,
                partitionMaxBytes: item.isProbe ? 1 : settings.fetchMaxBytes)
            if request.topics.last?.topicID == item.key.topicID {
                request.topics[request.topics.count - 1].partitions.append(partition)
            } else {
                request.topics.append(.init(topicID: item.key.topicID, partitions: [partition]))
            }
        }
        return request
    }

    /// Builds a request that closes the session, and so completes its waiting fetch.
    func closingRequest(node: BrokerID, _ settings: ReplicationSettings) -> FetchRequest {
        var request = FetchRequest()
        request.replicaState = .init(replicaID: node.rawValue, replicaEpoch: settings.brokerEpoch)
        request.maxWaitMs = 0
        request.sessionID = id
        request.sessionEpoch = -1
        return request
    }

    /// Applies the session id from the leader's response.
    mutating func accepted(_ sessionID: Int32) {
        if isFull {
            id = sessionID
            epoch = sessionID == 0 ? 0 : 1
        } else if sessionID != id {
            reset()
        }
    }

    /// Ends the session, so that the next request is a full one.
    mutating func reset() {
        epoch = 0
        generation += 1
    }
}

extension KafkaError {
    /// Whether starting a new fetch session resolves this error.
    var isFetchSessionError: Bool {
        switch self {
        case .fetchSessionIDNotFound, .invalidFetchSessionEpoch, .fetchSessionTopicIDError: true
        default: false
        }
    }
}
