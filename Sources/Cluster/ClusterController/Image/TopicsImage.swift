import KafkaProtocol
import KafkaText
import KafkaWire

/// All topics, by id and by name.
public struct TopicsImage: Equatable, Sendable {
    private var byID = SortedMap<KafkaUUID, TopicImage>()
    private var ids = SortedMap<UTF8Key, KafkaUUID>()
    /// Topic names by their form with `.` replaced by `_`, to detect colliding metric names. Only
    /// names that contain either character are listed, almost always one per key.
    private var collisions = SortedMap<String, [String]>()
    /// `nil` until `indexReplicas` is called, so that brokers do not pay for it.
    private var index = ReplayOnly<ReplicaIndex?>(value: nil)
    /// The total number of partitions.
    public private(set) var partitionCount = 0
    /// The total numbers of partitions that may need an election.
    public private(set) var leaders = LeaderCounts()

    public var count: Int { byID.count }
    /// All topic names in ascending order, copied on each access.
    public var names: [String] { ids.map(\.key.string) }

    public subscript(id: KafkaUUID) -> TopicImage? { byID[id] }
    public subscript(name: String) -> TopicImage? { ids[UTF8Key(name)].flatMap { byID[$0] } }
    /// The id of the topic with this name.
    public func id(of name: String) -> KafkaUUID? { ids[UTF8Key(name)] }

    /// All topics, sorted by name.
    public var sorted: [TopicImage] { ids.compactMap { byID[$0.value] } }

    /// Returns the topics for which `count` is positive, sorted by name. Visits no topic if there
    /// is none, and never their partitions.
    func sorted(with count: (LeaderCounts) -> Int) -> [TopicImage] {
        guard count(leaders) > 0 else { return [] }
        return byID.values.filter { count($0.leaders) > 0 }
            .sorted { UTF8Key($0.name) < UTF8Key($1.name) }
    }

    /// All topics, sorted by id.
    var unordered: some Sequence<TopicImage> { byID.values }

    /// Returns the topic names from `first` on, in ascending order.
    package func names(from first: String) -> some Sequence<String> {
        ids.entries(from: UTF8Key(first)).lazy.map { $0.key.string }
    }

    /// Returns an existing topic whose metric names would collide with those of `name`.
    func collision(with name: String) -> String? {
        TopicName.collisionKey(of: name).flatMap { collisions[$0]?.first }
    }
}

extension TopicsImage {
    /// Builds the index of the partitions by broker, unless it exists. Replay then maintains it.
    mutating func indexReplicas() {
        guard index.value == nil else { return }
        index.value = makeIndex()
    }

    private func makeIndex() -> ReplicaIndex {
        var index = ReplicaIndex()
        for topic in byID.values {
            for partition in topic.partitions { index.add(partition, of: topic.id) }
        }
        return index
    }

    /// Returns the partitions on any of `brokers` that satisfy `isIncluded`, in order of topic name
    /// and number. Without `indexReplicas`, each call visits all partitions.
    func partitions(
        on brokers: Set<Int32>, where isIncluded: (PartitionImage) -> Bool
    ) -> [(topic: TopicImage, partitions: [PartitionImage])] {
        var found: [(topic: TopicImage, partitions: [PartitionImage])] = []
        for (id, numbers) in (index.value ?? makeIndex()).partitions(on: brokers) {
            guard let topic = byID[id] else { continue }
            let partitions = numbers.sorted().compactMap { topic[$0] }.filter(isIncluded)
            if !partitions.isEmpty { found.append((topic, partitions)) }
        }
        return found.sorted { UTF8Key($0.topic.name) < UTF8Key($1.topic.name) }
    }

    /// Returns the lowest of `brokers` that has a replica.
    func firstWithReplicas(among brokers: Set<Int32>) -> Int32? {
        guard !brokers.isEmpty else { return nil }
        let index = index.value ?? makeIndex()
        return brokers.sorted().first { !index.partitions(on: [$0]).isEmpty }
    }

    /// Returns whether `broker` leads any partition.
    func hasPartition(ledBy broker: Int32) -> Bool {
        !partitions(on: [broker]) { $0.leader == broker }.isEmpty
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
        leaders.subtract(topic.leaders)
        if index.value != nil {
            for partition in topic.partitions { index.value?.remove(partition, of: id) }
        }
        if let key = TopicName.collisionKey(of: topic.name) {
            let others = (collisions[key] ?? []).filter { $0 != topic.name }
            collisions[key] = others.isEmpty ? nil : others
        }
        return topic
    }

    mutating func put(_ record: PartitionRecord) throws(ReplayError) -> PartitionTransition {
        let partition = try PartitionImage(record)
        return try put(in: record.topicID) { (_) throws(ReplayError) in partition }
    }

    mutating func apply(
        _ record: PartitionChangeRecord
    ) throws(ReplayError) -> PartitionTransition {
        try put(in: record.topicID) { (topic) throws(ReplayError) in
            guard var partition = topic[record.partitionID] else {
                throw .inconsistent(
                    "cannot change partition \(record.partitionID) of topic \(topic.name), which "
                        + "does not exist")
            }
            try partition.apply(record)
            return partition
        }
    }

    /// Applies the leading records of topic `id` as `TopicImage.applyInline` does. They keep the
    /// replicas, so the index stays valid.
    mutating func applyInline(_ records: ArraySlice<MetadataRecord>, of id: KafkaUUID) -> [Int32] {
        var counts = leaders
        let numbers = byID.update(id) { (topic) throws(Never) -> [Int32] in
            counts.subtract(topic.leaders)
            defer { counts.add(topic.leaders) }
            return topic.applyInline(records)
        }
        leaders = counts
        return numbers ?? []
    }

    /// Stores the partition that `make` derives from the topic.
    private mutating func put(
        in id: KafkaUUID, _ make: (TopicImage) throws(ReplayError) -> PartitionImage
    ) throws(ReplayError) -> PartitionTransition {
        let transition = try byID.update(id) { (topic) throws(ReplayError) in
            let partition = try make(topic)
            return topic.put(partition)
        }
        guard let transition else {
            throw .inconsistent("a record refers to the unknown topic ID \(id)")
        }
        if transition.old == nil { partitionCount += 1 }
        leaders.apply(transition)
        index.value?.apply(transition, of: id)
        return transition
    }

    /// Returns the changes that clear the ELR and the last known ELR of one topic, or of all topics
    /// if `name` is empty. Partitions in which both are empty do not change.
    func changesClearingEligibleLeaders(
        of name: String
    ) throws(ReplayError) -> [PartitionChangeRecord] {
        let named = self[name]
        guard name.isEmpty || named != nil else {
            throw .inconsistent(
                "cannot clear the eligible leader replicas of the unknown topic \(name)")
        }
        let topics = name.isEmpty ? Array(byID.values) : [named].compactMap(\.self)
        return topics.flatMap { topic in
            topic.partitions.filter(\.hasEligibleLeaders).map {
                PartitionChangeRecord(
                    partitionID: $0.id, topicID: topic.id, eligibleLeaderReplicas: [],
                    lastKnownElr: [])
            }
        }
    }
}
