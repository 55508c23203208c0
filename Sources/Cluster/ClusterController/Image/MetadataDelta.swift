import KafkaWire

/// The changes made by a sequence of records. The broker applies the delta instead of the whole
/// image.
///
/// Topics are identified by id; look up names and partitions in the old or new image. A topic that
/// was both created and deleted within the sequence is in neither set.
public struct MetadataDelta: Equatable, Sendable {
    /// The topics that were created.
    public internal(set) var createdTopics: Set<KafkaUUID> = []
    /// The topics that were deleted, with their last state.
    public internal(set) var deletedTopics: [KafkaUUID: TopicImage] = [:]
    /// The partitions that were added or changed, by topic, including those of created topics.
    public internal(set) var changedPartitions: [KafkaUUID: Set<Int32>] = [:]
    /// The topics that gained partitions, or in which the replicas of a partition changed.
    public internal(set) var reassignedTopics: Set<KafkaUUID> = []
    /// The number of elected leaders that were not known to have all committed records. It omits
    /// the created topics, so that replaying the log at startup does not count past elections.
    public internal(set) var uncleanElections = 0
    /// The resources whose configs may have changed, including deleted topics.
    public internal(set) var configs: Set<ConfigResource> = []
    /// Brokers that were registered, changed or removed.
    public internal(set) var brokers: Set<Int32> = []
    /// Controllers that were registered or removed.
    public internal(set) var controllers: Set<Int32> = []
    /// Whether some feature level was set.
    public internal(set) var features = false
    public internal(set) var quotas = false
    public internal(set) var acls = false
    public internal(set) var scram = false
    public internal(set) var delegationTokens = false
    public internal(set) var producerIDs = false
    /// Whether `BalancerState` changed. It is a config, but changes too often to be in `configs`.
    package internal(set) var balancer = false

    public init() {}

    /// Whether nothing changed.
    public var isEmpty: Bool { self == MetadataDelta() }

    public var sortedCreatedTopics: [KafkaUUID] { createdTopics.sorted() }
    public var sortedDeletedTopics: [TopicImage] {
        deletedTopics.values.sorted { $0.id < $1.id }
    }
    /// Changed partitions, sorted by topic id and number.
    public var sortedChangedPartitions: [(topicID: KafkaUUID, partitions: [Int32])] {
        changedPartitions.sorted { $0.key < $1.key }.map { ($0.key, $0.value.sorted()) }
    }
    public var sortedConfigs: [ConfigResource] { configs.sorted() }

    /// Returns the changed partitions that have a replica on `broker` before or after the change,
    /// sorted by topic id and number, with their topics in `after`.
    public func changedPartitions(
        on broker: Int32, before: MetadataImage, after: MetadataImage
    ) -> [(topic: TopicImage, partitions: [Int32])] {
        var found: [(topic: TopicImage, partitions: [Int32])] = []
        for (id, numbers) in changedPartitions {
            guard let topic = after.topics[id] else { continue }
            let earlier = reassignedTopics.contains(id) ? before.topics[id] : nil
            var local: [Int32] = []
            for number in numbers
            where topic.partitions.hasReplica(of: number, on: broker)
                || earlier?.partitions.hasReplica(of: number, on: broker) == true
            {
                local.append(number)
            }
            if !local.isEmpty { found.append((topic, local.sorted())) }
        }
        return found.sorted { $0.topic.id < $1.topic.id }
    }

    mutating func record(_ transition: PartitionTransition, topicID: KafkaUUID) {
        changedPartitions[topicID, default: []].insert(transition.new.id)
        if transition.changesReplicas { reassignedTopics.insert(topicID) }
        if transition.isUncleanElection, !createdTopics.contains(topicID) { uncleanElections += 1 }
    }

    /// Records clean changes of leaders and ISRs.
    mutating func record(changed numbers: [Int32], topicID: KafkaUUID) {
        guard changedPartitions[topicID] != nil else {
            changedPartitions[topicID] = Set(numbers)
            return
        }
        changedPartitions[topicID]?.formUnion(numbers)
    }

    mutating func recordRemoval(of topic: TopicImage) {
        changedPartitions[topic.id] = nil
        reassignedTopics.remove(topic.id)
        if createdTopics.remove(topic.id) == nil { deletedTopics[topic.id] = topic }
    }
}

extension MetadataDelta {
    /// Creates the delta between two images by comparing them in full. Used after loading a
    /// snapshot.
    public init(from old: MetadataImage, to new: MetadataImage) {
        self.init()
        for topic in old.topics.unordered where new.topics[topic.id] == nil {
            deletedTopics[topic.id] = topic
        }
        for topic in new.topics.unordered { record(topic, before: old.topics[topic.id]) }
        for resource in Set(old.configs.resources).union(new.configs.resources)
        where old.configs[resource] != new.configs[resource] {
            configs.insert(resource)
        }
        for id in Set(old.brokers.keys).union(new.brokers.keys)
        where old.brokers[id] != new.brokers[id] {
            brokers.insert(id)
        }
        for id in Set(old.controllers.keys).union(new.controllers.keys)
        where old.controllers[id] != new.controllers[id] {
            controllers.insert(id)
        }
        features = old.features != new.features
        quotas = old.quotas != new.quotas
        acls = old.security.acls != new.security.acls
        scram = old.security.scram != new.security.scram
        delegationTokens = old.security.delegationTokens != new.security.delegationTokens
        producerIDs = old.nextProducerID != new.nextProducerID
    }

    private mutating func record(_ topic: TopicImage, before: TopicImage?) {
        if before == nil { createdTopics.insert(topic.id) }
        for partition in topic.partitions {
            let old = before?[partition.id]
            guard partition != old else { continue }
            record(PartitionTransition(old: old, new: partition), topicID: topic.id)
        }
    }
}
