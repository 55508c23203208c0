import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// The source's brokers and topics, from one Metadata response.
struct SourceCluster {
    /// A partition's leader at the source.
    struct Leader: Equatable {
        let address: HostPort
        let epoch: Int32
        /// Zero if the source has no topic IDs.
        let topicID: KafkaUUID
    }

    typealias Topic = MetadataResponse.MetadataResponseTopic

    let id: String
    let brokers: [Int32: HostPort]
    /// The topics by name, including those with an error.
    let topics: [String: Topic]

    init(_ response: MetadataResponse) {
        id = response.clusterID ?? ""
        let reachable = response.brokers.filter { 1...65535 ~= $0.port }
        brokers = Dictionary(
            reachable.map { ($0.nodeID, HostPort(host: $0.host, port: Int($0.port))) }
        ) { $1 }
        let sorted = response.topics.map { topic in
            var topic = topic
            topic.partitions.sort { $0.partitionIndex < $1.partitionIndex }
            return (topic.name ?? "", topic)
        }
        topics = Dictionary(sorted) { $1 }
    }

    /// The brokers' addresses, in order of ID.
    var addresses: [HostPort] { brokers.sorted { $0.key < $1.key }.map(\.value) }

    /// Returns the leader and its epoch for each partition of a topic; none after an error.
    func leadership(of topic: String) -> [[Int32]] {
        topics[topic]?.partitions.map { [$0.leaderID, $0.leaderEpoch] } ?? []
    }

    /// Returns the topic that a copy was made from.
    func topic(_ name: String, copiedAs state: LinkedTopic?) -> Result<Topic, LinkFinding> {
        let remedy = "Fail the topic over to keep its records, or delete it here."
        let error = topics[name].map { KafkaError(code: $0.errorCode) } ?? .unknownTopicOrPartition
        guard error != .unknownTopicOrPartition, let topic = topics[name] else {
            return .failure(LinkFinding(.deleted, name, "The source has no such topic. \(remedy)"))
        }
        guard error == .none else { return .failure(LinkFinding(error, name, "Metadata")) }
        if let known = state?.sourceTopicID, known != .zero, topic.topicID != known {
            let message = "The source's topic has the ID \(topic.topicID) instead of \(known). "
            return .failure(LinkFinding(.recreated, name, message + remedy))
        }
        return .success(topic)
    }

    /// Returns the leader of the partition that a copy was made from.
    func leader(
        of partition: TopicPartition, copiedAs state: LinkedTopic?
    ) -> Result<Leader, LinkFinding> {
        topic(partition.topic, copiedAs: state).flatMap { topic in
            let index = Int(partition.partition)
            guard index < topic.partitions.count, topic.partitions[index].partitionIndex == index
            else {
                return .failure(
                    LinkFinding(.deleted, "\(partition)", "The source has no such partition."))
            }
            let found = topic.partitions[index]
            guard let address = brokers[found.leaderID] else {
                return .failure(
                    LinkFinding(.unavailable, "\(partition)", "It has no leader at the source."))
            }
            return .success(
                Leader(address: address, epoch: found.leaderEpoch, topicID: topic.topicID))
        }
    }
}

extension LinkFinding {
    /// Describes the source's error for a request.
    init(_ error: KafkaError, _ subject: String, _ api: String) {
        let isDenied = [
            .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
        ].contains(error)
        let remedy = isDenied ? " Grant the link's principal access at the source." : ""
        self.init(
            isDenied ? .denied : error == .unsupportedVersion ? .incompatible : .unavailable,
            subject,
            "The source rejected \(api) with \(error.name).\(remedy)")
    }
}
