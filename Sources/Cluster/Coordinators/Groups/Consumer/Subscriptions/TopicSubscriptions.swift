import KafkaText
import KafkaWire

/// What a shard keeps for all groups that it assigns partitions or tasks to: who needs which
/// topics, and what these hash to.
struct TopicSubscriptions {
    private var groupsByTopic: UTF8Dictionary<UTF8Set> = [:]
    private var hashes: UTF8Dictionary<Int64> = [:]
    /// Up to where changes of topics have been looked at.
    private var seenVersion: Int64 = -1
    /// When a topic was last created: what patterns matched before is to be looked at again.
    private(set) var lastCreation: Int64 = -1

    /// A group has been subscribed to `topics` or no longer is.
    mutating func update(
        _ group: String, turned topics: UTF8Set, isSubscribed: (String) -> Bool
    ) {
        for topic in topics {
            if isSubscribed(topic) {
                groupsByTopic[topic, default: []].insert(group)
            } else {
                remove(group, from: topic)
            }
        }
    }

    mutating func remove(_ group: String, from topic: String) {
        groupsByTopic[topic]?.remove(group)
        if groupsByTopic[topic]?.isEmpty == true {
            groupsByTopic[topic] = nil
            hashes[topic] = nil
        }
    }

    /// The metadata have changed: the groups that are subscribed to a topic that has; all of them
    /// (`nil`) when too much has happened.
    mutating func noteChanges(_ metadata: any GroupMetadataSource) -> UTF8Set? {
        let since = seenVersion
        seenVersion = metadata.version
        guard let changes = metadata.topicChanges(since: since) else {
            hashes.removeAll()
            lastCreation = metadata.version
            return nil
        }
        var groups: UTF8Set = []
        for change in changes {
            hashes[change.topic] = nil
            if change.isCreation { lastCreation = max(lastCreation, change.version) }
            groups.formUnion(groupsByTopic[change.topic] ?? [])
        }
        return groups
    }

    /// The hash of those of a group's topics that exist.
    mutating func metadataHash(
        of topics: some Sequence<String>, _ metadata: any GroupMetadataSource
    ) -> Int64 {
        var hashes: UTF8Dictionary<Int64> = [:]
        for name in topics {
            if let hash = hash(of: name, metadata) { hashes[name] = hash }
        }
        return MetadataHash.group(hashes)
    }

    private mutating func hash(of name: String, _ metadata: any GroupMetadataSource) -> Int64? {
        if let hash = hashes[name] { return hash }
        guard let id = metadata.topicID(of: name), let count = metadata.partitionCount(of: id)
        else { return nil }
        let hash = MetadataHash.topic(
            GroupTopic(
                name: name, id: id, partitionCount: count,
                racks: (0..<count).map { metadata.racks(of: id, partition: $0) }))
        hashes[name] = hash
        return hash
    }
}
