/// The groups or share-partitions that have state in each topic.
struct TopicIndex<Topic: Hashable, Item: Hashable & Comparable> {
    private var itemsByTopic: [Topic: Set<Item>] = [:]

    /// The topics that have an item, in no defined order.
    var topics: some Sequence<Topic> { itemsByTopic.keys }

    /// The items of a topic.
    subscript(topic: Topic) -> Set<Item> { itemsByTopic[topic] ?? [] }

    mutating func insert(_ item: Item, in topic: Topic) {
        itemsByTopic[topic, default: []].insert(item)
    }

    mutating func remove(_ item: Item, from topic: Topic) {
        itemsByTopic[topic]?.remove(item)
        if itemsByTopic[topic]?.isEmpty == true { itemsByTopic[topic] = nil }
    }
}
