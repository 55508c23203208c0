import KafkaProtocol
import KafkaWire

/// A consumer's side of a fetch session (KIP-227), by topic ID or by name.
struct SourceSession {
    /// One partition to fetch.
    struct Item: Equatable {
        let partition: TopicPartition
        let leader: SourceCluster.Leader
        let offset: Offset
        let lastEpoch: LeaderEpoch
        let maxBytes: Int32
    }

    private var id: Int32 = 0
    private var epoch: Int32 = 0
    private var known: [TopicPartition: Item] = [:]
    private var names: [KafkaUUID: String] = [:]
    private var requests = 0
    /// Whether the next request must name every partition.
    var isInvalid = false

    /// Returns the request for `items`, which are sorted, and its versions.
    mutating func request(_ items: [Item]) -> (FetchRequest, ClosedRange<Int16>) {
        if isInvalid {
            epoch = 0
            isInvalid = false
        }
        var request = FetchRequest()
        request.sessionID = id
        request.sessionEpoch = epoch
        request.minBytes = 1
        var old = epoch == 0 ? [:] : known
        // A source that grants no session serves the first partitions first.
        requests += 1
        let first = id == 0 && !items.isEmpty ? requests % items.count : 0
        if epoch == 0 {
            known = [:]
            names = [:]
        }
        for item in items[first...] + items[..<first]
        where old.removeValue(forKey: item.partition) != item {
            let name = item.partition.topic
            let topicID = item.leader.topicID
            known[item.partition] = item
            names[topicID] = name
            if request.topics.last?.topic != name {
                request.topics.append(.init(topic: name, topicID: topicID))
            }
            request.topics[request.topics.count - 1].partitions.append(
                .init(
                    partition: item.partition.partition, currentLeaderEpoch: item.leader.epoch,
                    fetchOffset: item.offset.rawValue, lastFetchedEpoch: item.lastEpoch.rawValue,
                    partitionMaxBytes: item.maxBytes))
        }
        for (name, item) in old.sorted(by: { $0.key < $1.key }) {
            known[name] = nil
            request.forgottenTopicsData.append(
                .init(topic: name.topic, topicID: item.leader.topicID, partitions: [name.partition])
            )
        }
        return (request, 12...(names[.zero] == nil ? FetchRequest.validVersions.upperBound : 12))
    }

    /// Applies the session ID of a successful response.
    mutating func accepted(_ sessionID: Int32) {
        let continues = sessionID != 0 && (epoch == 0 || sessionID == id)
        id = sessionID
        epoch = !continues ? 0 : epoch == .max ? 1 : epoch + 1
    }

    /// Returns the name of a response's topic.
    func name(of topic: FetchResponse.FetchableTopicResponse) -> String {
        topic.topic.isEmpty ? names[topic.topicID] ?? "" : topic.topic
    }
}
