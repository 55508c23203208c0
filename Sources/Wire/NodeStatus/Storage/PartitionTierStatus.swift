import KafkaText
import KafkaWire

/// The sizes and upload lag of one tiered partition, as its leader holds them in memory.
///
/// It is the result of `StatusQuery.tiers`.
package struct PartitionTierStatus: Equatable, Sendable {
    package var partition: TopicPartition
    /// The size of the partition's segments in the remote store; `nil` until the leader has read
    /// its catalog.
    package var remoteBytes: Int64?
    /// The number of bytes that a new replica would copy from the leader.
    package var copyBytes: Int64 = 0
    /// The size of the closed segments that are not uploaded.
    package var lagBytes: Int64 = 0
    /// The time in ms for which the oldest of those segments has been due for upload.
    package var lagMs: Int64 = 0
    /// The error that stops the uploads until an operator acts, with its remedy.
    package var problem: String?

    /// Creates the status of an empty partition.
    package init(_ partition: TopicPartition) { self.partition = partition }

    /// The status as a JSON object whose members are named like the properties.
    package var json: String {
        let value: JSONValue = [
            "topic": .string(partition.topic), "partition": .integer(partition.partition),
            "remoteBytes": remoteBytes.map { .integer($0) } ?? .null,
            "copyBytes": .integer(copyBytes), "lagBytes": .integer(lagBytes),
            "lagMs": .integer(lagMs), "problem": problem.map(JSONValue.string) ?? .null,
        ]
        return value.description
    }

    /// The status as an entry of a DescribeConfigs response.
    package var entry: StatusEntry { StatusKey.tier.entry("\(partition)", value: json) }

    /// Parses `json`, ignoring unknown members. Returns `nil` if the string is not an object with a
    /// topic, a partition and `copyBytes`. A number outside 0 to 1 PiB counts as missing.
    package init?(json: String) {
        guard let object = try? JSONValue(parsing: json) else { return nil }
        func number(_ name: String) -> Int64? {
            object[name]?.int64.flatMap { (0...1 << 50).contains($0) ? $0 : nil }
        }
        guard let topic = object["topic"]?.string, let copyBytes = number("copyBytes"),
            let index = number("partition").flatMap(Int32.init(exactly:))
        else { return nil }
        self.init(TopicPartition(topic: topic, partition: index))
        self.copyBytes = copyBytes
        problem = object["problem"]?.string
        remoteBytes = number("remoteBytes")
        lagBytes = number("lagBytes") ?? 0
        lagMs = number("lagMs") ?? 0
    }
}
