import KafkaText
import KafkaWire

/// A nested map of values by group, topic and partition. Inner maps are never empty.
struct GroupPartitionMap<Value> {
    private var groups: UTF8Dictionary<UTF8Dictionary<[Int32: Value]>> = [:]

    /// Returns whether the group has any value.
    func contains(group: String) -> Bool { groups[group] != nil }

    /// The values of a topic by partition.
    func partitions(_ group: String, _ topic: String) -> [Int32: Value]? { groups[group]?[topic] }

    /// Setting `nil` removes the value.
    subscript(group: String, topic: String, partition: Int32) -> Value? {
        get { groups[group]?[topic]?[partition] }
        set {
            if let newValue {
                groups[group, default: [:]][topic, default: [:]][partition] = newValue
            } else {
                remove(group, topic, partition)
            }
        }
    }

    private mutating func remove(_ group: String, _ topic: String, _ partition: Int32) {
        guard groups[group]?[topic]?.removeValue(forKey: partition) != nil else { return }
        if groups[group]?[topic]?.isEmpty == true { groups[group]?[topic] = nil }
        if groups[group]?.isEmpty == true { groups[group] = nil }
    }

    /// Changes a value in place, starting from `initial` if it is missing.
    mutating func update(
        _ group: String, _ topic: String, _ partition: Int32, initial: Value,
        _ change: (inout Value) -> Void
    ) {
        change(&groups[group, default: [:]][topic, default: [:]][partition, default: initial])
    }

    /// Returns all values of a group, sorted by topic and partition.
    func sorted(_ group: String) -> [(topic: String, partitions: [(number: Int32, value: Value)])] {
        (groups[group] ?? [:]).sortedByKey().map { topic, partitions in
            (topic, partitions.sorted { $0.key < $1.key }.map { ($0.key, $0.value) })
        }
    }

    /// Sets a value, and returns whether the partition had none.
    mutating func insert(_ value: Value, _ group: String, _ topic: String, _ partition: Int32)
        -> Bool
    {
        groups[group, default: [:]][topic, default: [:]].updateValue(value, forKey: partition)
            == nil
    }

    /// Calls `body` with each value and its topic, in no defined order.
    func forEachValue(_ body: (String, Value) -> Void) {
        for topics in groups.values {
            for (topic, partitions) in topics {
                for value in partitions.values { body(topic, value) }
            }
        }
    }

    /// All groups that have values, in no defined order.
    var groupIDs: [String] { groups.keys }

    /// All groups that have values, sorted.
    var sortedGroups: [String] { groupIDs.sortedByBytes() }
}
