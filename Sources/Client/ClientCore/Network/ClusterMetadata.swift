public import KafkaProtocol
import KafkaText
public import KafkaWire

/// A client's cached cluster metadata: the brokers, and the partition leaders of the topics that it
/// uses.
public struct ClusterMetadata: Sendable {
    public struct Partition: Sendable, Equatable {
        /// `.none` while there is no leader.
        public var leader: BrokerID
        public var leaderEpoch: LeaderEpoch
        public var replicas: [BrokerID]
        public var inSyncReplicas: [BrokerID]
    }
    public struct Topic: Sendable, Equatable {
        public var name: String
        /// The topic id; zero for brokers before 2.8.
        public var id: KafkaUUID
        /// The topic's partitions, indexed by partition number.
        public var partitions: [Partition]
        public var isInternal: Bool
        /// The topic's error from the Metadata response, if any.
        public var error: KafkaError?
    }
    public struct Broker: Sendable, Equatable {
        public var address: BrokerAddress
        public var rack: String?
    }

    /// Known brokers.
    public private(set) var brokers: [BrokerID: Broker] = [:]
    /// Topics by name, including those with an error.
    public private(set) var topics: UTF8Dictionary<Topic> = [:]
    private var names: [KafkaUUID: String] = [:]
    public private(set) var clusterID: String?
    /// A broker that accepts controller requests; `.none` if unknown.
    public private(set) var controller = BrokerID.none
    /// A counter that increases with each change to the cached metadata.
    public private(set) var version = 0

    /// Returns the name of the topic with this id.
    public func name(of id: KafkaUUID) -> String? { names[id] }

    /// Returns the partition if it is known and its topic has no error.
    public func partition(_ id: TopicPartition) -> Partition? {
        guard let topic = topics[id.topic], topic.error == nil,
            topic.partitions.indices.contains(Int(id.partition))
        else { return nil }
        return topic.partitions[Int(id.partition)]
    }

    /// Returns whether the name is short enough to encode in a request. No topic with a longer name
    /// can exist.
    static func canName(_ topic: String) -> Bool { topic.utf8.count <= Int(Int16.max) }

    /// Returns whether these topics need no further refresh: each partition has a leader with a
    /// known address, and no topic has a retriable error.
    func isComplete(_ names: some Sequence<String>) -> Bool {
        names.allSatisfy { name in
            guard let topic = topics[name] else { return true }
            return !(topic.error?.isRetriable ?? false)
                && topic.partitions.allSatisfy { brokers[$0.leader] != nil }
        }
    }

    /// Applies a Metadata response for the `asked` topics, or for all topics if it is `nil`. Topics
    /// whose names are too long to encode are marked invalid.
    ///
    /// A leader with an older epoch than the cached one is ignored, because brokers learn of
    /// elections at different times (KIP-320).
    mutating func update(_ response: MetadataResponse, asked: UTF8Set?) {
        brokers = [:]
        for broker in response.brokers {
            guard let port = UInt16(exactly: broker.port) else { continue }
            brokers[BrokerID(broker.nodeID)] = Broker(
                address: BrokerAddress(host: broker.host, port: port), rack: broker.rack)
        }
        clusterID = response.clusterID ?? clusterID
        controller = BrokerID(response.controllerID)
        var fresh: UTF8Dictionary<Topic> = [:]
        for reply in response.topics {
            guard let name = reply.name else { continue }
            fresh[name] = topic(name, reply)
        }
        for name in asked ?? [] where !Self.canName(name) {
            fresh[name] = Topic(
                name: name, id: .zero, partitions: [], isInternal: false,
                error: .invalidTopicException)
        }
        if let asked { topics = topics.filter { !asked.contains($0.key) } } else { topics = [:] }
        for (name, topic) in fresh { topics[name] = topic }
        names = [:]
        for topic in topics.values where topic.id != .zero { names[topic.id] = topic.name }
        version += 1
    }

    /// Removes these topics from the cache.
    mutating func forget(_ unwanted: UTF8Set) {
        for name in unwanted {
            guard let topic = topics.removeValue(forKey: name) else { continue }
            names[topic.id] = nil
            version += 1
        }
    }

    /// Applies a DescribeCluster response that lists the controllers and the active one.
    mutating func update(_ response: DescribeClusterResponse) {
        brokers = [:]
        for node in response.brokers {
            guard let port = UInt16(exactly: node.port) else { continue }
            brokers[BrokerID(node.brokerID)] = Broker(
                address: BrokerAddress(host: node.host, port: port), rack: node.rack)
        }
        clusterID = response.clusterID
        controller = BrokerID(response.controllerID)
        version += 1
    }

    private func topic(_ name: String, _ reply: MetadataResponse.MetadataResponseTopic) -> Topic {
        var topic = Topic(
            name: name, id: reply.topicID, partitions: [], isInternal: reply.isInternal,
            error: reply.errorCode == 0 ? nil : KafkaError(code: reply.errorCode))
        let known = topics[name].flatMap { $0.id == reply.topicID ? $0 : nil }
        for (index, partition) in reply.partitions.sorted(by: {
            $0.partitionIndex < $1.partitionIndex
        }).enumerated() {
            guard Int(partition.partitionIndex) == index else {
                topic.error = .unknownServerError
                return topic
            }
            var fresh = Partition(
                leader: BrokerID(partition.leaderID),
                leaderEpoch: LeaderEpoch(partition.leaderEpoch),
                replicas: partition.replicaNodes.map { BrokerID($0) },
                inSyncReplicas: partition.isrNodes.map { BrokerID($0) })
            if let known, known.partitions.indices.contains(index),
                fresh.leaderEpoch < known.partitions[index].leaderEpoch
            {
                fresh.leader = known.partitions[index].leader
                fresh.leaderEpoch = known.partitions[index].leaderEpoch
            }
            topic.partitions.append(fresh)
        }
        return topic
    }

    /// Applies the leader hint of an error response (KIP-951). Returns whether the metadata
    /// changed.
    mutating func adopt(
        leader: BrokerID, epoch: LeaderEpoch, of id: TopicPartition,
        at endpoint: BrokerAddress?
    ) -> Bool {
        guard let partition = partition(id), leader != .none, epoch > partition.leaderEpoch else {
            return false
        }
        if let endpoint { brokers[leader] = Broker(address: endpoint, rack: nil) }
        guard brokers[leader] != nil else { return false }
        topics[id.topic]?.partitions[Int(id.partition)].leader = leader
        topics[id.topic]?.partitions[Int(id.partition)].leaderEpoch = epoch
        version += 1
        return true
    }
}

/// The leaders of partitions, with their epochs.
package typealias PartitionLeaders = [TopicPartition: (id: BrokerID, epoch: LeaderEpoch)]
