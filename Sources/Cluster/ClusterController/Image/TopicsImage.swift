import KafkaProtocol
import KafkaText
import KafkaWire

/// All topics, by id and by name.
public struct TopicsImage: Equatable, Sendable {
    private var byID = ShardedMap<KafkaUUID, TopicImage>()
    private var ids = ShardedMap<UTF8Key, KafkaUUID>()
    /// Topic names by their form with `.` replaced by `_`, to detect colliding metric names. Only
    /// names that contain either character are listed, almost always one per key.
    private var collisions = ShardedMap<String, [String]>()
    /// The total number of partitions.
    public private(set) var partitionCount = 0

    public var count: Int { byID.count }
    /// All topic names, sorted on each access.
    public var names: [String] { ids.sortedKeys.map(\.string) }

    public subscript(id: KafkaUUID) -> TopicImage? { byID[id] }
    public subscript(name: String) -> TopicImage? { ids[UTF8Key(name)].flatMap { byID[$0] } }
    /// The id of the topic with this name.
    public func id(of name: String) -> KafkaUUID? { ids[UTF8Key(name)] }

    /// All topics, sorted by name.
    public var sorted: [TopicImage] { names.compactMap { self[$0] } }

    /// All topics in no particular order: only for results that do not depend on it.
    var unordered: some Sequence<TopicImage> { byID.unorderedValues }

    /// Returns the partitions on any of `brokers` that satisfy `isIncluded`, in order of topic name
    /// and number.
    func partitions(
        on brokers: Set<Int32>, where isIncluded: (PartitionImage) -> Bool
    ) -> [(topic: TopicImage, partitions: [PartitionImage])] {
        sorted.compactMap { topic in
            let found = topic.partitions.filter {
                ($0.replicas + $0.eligibleLeaderReplicas).contains(where: brokers.contains)
                    && isIncluded($0)
            }
            return found.isEmpty ? nil : (topic, found)
        }
    }

    /// Returns whether `broker` leads any partition.
    func hasPartition(ledBy broker: Int32) -> Bool {
        !partitions(on: [broker]) { $0.leader == broker }.isEmpty
    }

    /// Returns an existing topic whose metric names would collide with those of `name`.
    func collision(with name: String) -> String? {
        TopicName.collisionKey(of: name).flatMap { collisions[$0]?.first }
    }
}

extension TopicsImage {
    mutating func add(_ record: TopicRecord) throws(ReplayError) {
        if let existing = ids[UTF8Key(record.name)] {
            throw .inconsistent("topic \(record.name) already exists with ID \(existing)")
        }
        guard byID[record.topicID] == nil else {
            throw .inconsistent("topic ID \(record.topicID) is already in use")
        }
        ids[UTF8Key(record.name)] = record.topicID
        byID[record.topicID] = TopicImage(name: record.name, id: record.topicID)
        if let key = TopicName.collisionKey(of: record.name) {
            collisions[key] = ((collisions[key] ?? []) + [record.name]).sorted()
        }
    }

    mutating func remove(_ id: KafkaUUID) throws(ReplayError) -> TopicImage {
        guard let topic = byID[id] else {
            throw .inconsistent("a record refers to the unknown topic ID \(id)")
        }
        byID[id] = nil
        ids[UTF8Key(topic.name)] = nil
        partitionCount -= topic.partitions.count
        if let key = TopicName.collisionKey(of: topic.name) {
            let others = (collisions[key] ?? []).filter { $0 != topic.name }
            collisions[key] = others.isEmpty ? nil : others
        }
        return topic
    }

    mutating func put(_ record: PartitionRecord) throws(ReplayError) {
        let partition = try PartitionImage(record)
        let grown = byID.update(record.topicID) { topic in
            let before = topic.partitions.count
            topic.put(partition)
            return topic.partitions.count - before
        }
        guard let grown else {
            throw .inconsistent("a record refers to the unknown topic ID \(record.topicID)")
        }
        partitionCount += grown
    }

    mutating func apply(_ record: PartitionChangeRecord) throws(ReplayError) {
        let found: Void? = try byID.update(record.topicID) { (topic) throws(ReplayError) in
            try topic.apply(record)
        }
        guard found != nil else {
            throw .inconsistent("a record refers to the unknown topic ID \(record.topicID)")
        }
    }

    /// Clears the ELR of one topic, or of all topics if `name` is empty.
    ///
    /// - Returns: The partitions that changed, by topic.
    mutating func clearEligibleLeaders(of name: String) throws(ReplayError)
        -> [KafkaUUID: [Int32]]
    {
        var targets: [KafkaUUID] = []
        if name.isEmpty {
            targets = unordered.filter(\.hasEligibleLeaders).map(\.id)
        } else if let id = ids[UTF8Key(name)] {
            targets = [id]
        } else {
            throw .inconsistent(
                "cannot clear the eligible leader replicas of the unknown topic \(name)")
        }
        var cleared: [KafkaUUID: [Int32]] = [:]
        for id in targets {
            let partitions = byID.update(id) { $0.clearEligibleLeaders() }
            if let partitions, !partitions.isEmpty { cleared[id] = partitions }
        }
        return cleared
    }
}

extension TopicImage {
    /// Whether some partition has eligible or last known leaders.
    var hasEligibleLeaders: Bool {
        partitions.contains { !$0.eligibleLeaderReplicas.isEmpty || !$0.lastKnownELR.isEmpty }
    }
}
