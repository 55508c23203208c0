import KafkaText
import KafkaWire

/// A shard's index of the consumer and streams groups that subscribe to each topic, with cached
/// topic hashes.
struct TopicSubscriptions {
    private var groupsByTopic: UTF8Dictionary<UTF8Set> = [:]
    private var hashes: UTF8Dictionary<Int64> = [:]
    /// The metadata version up to which topic changes have been processed.
    private var seenVersion: Int64 = -1
    /// The metadata version of the last topic creation. Patterns resolved before it are stale.
    private(set) var lastCreation: Int64 = -1

    /// Updates the index for the `topics` that a group has subscribed to or unsubscribed from.
    mutating func update(
        _ group: String, topics: UTF8Set, isSubscribed: (String) -> Bool
    ) {
        for topic in topics {
            if isSubscribed(topic) {
                groupsByTopic[topic, default: []].insert(group)
            } else {
                remove(group, from: topic)
            }
        }
    }

    private mutating func remove(_ group: String, from topic: String) {
        groupsByTopic[topic]?.remove(group)
        if groupsByTopic[topic]?.isEmpty == true {
            groupsByTopic[topic] = nil
            hashes[topic] = nil
        }
    }

    /// Processes a metadata change. Returns the groups that subscribe to a changed topic, or `nil`
    /// for all groups if the changes are no longer known.
    mutating func applyChanges(_ metadata: any GroupMetadataSource) -> UTF8Set? {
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

    /// Returns the combined hash of those `topics` that exist.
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
