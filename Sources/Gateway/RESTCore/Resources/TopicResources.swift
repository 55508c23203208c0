public import KafkaText

/// The v3 resources for topics, partitions and replicas.
extension Resources {
    /// Returns the resource for a topic.
    public func topic(
        _ name: String, isInternal: Bool, replicationFactor: Int, partitionsCount: Int
    ) -> JSONValue {
        item(
            "KafkaTopic", ["topics", name], ["topic=\(name)"],
            [
                "topic_name": .string(name), "is_internal": .boolean(isInternal),
                "replication_factor": .integer(replicationFactor),
                "partitions_count": .integer(partitionsCount),
                "partitions": related("topics", name, "partitions"),
                "configs": related("topics", name, "configs"),
                "partition_reassignments": related(
                    "topics", name, "partitions", "-", "reassignment"),
            ])
    }

    /// Returns the resource for a partition.
    ///
    /// - Parameter leader: nil if it has no leader.
    public func partition(_ number: Int32, of topic: String, leader: Int32?) -> JSONValue {
        let path = ["topics", topic, "partitions", "\(number)"]
        return item(
            "KafkaPartition", path, ["topic=\(topic)", "partition=\(number)"],
            [
                "topic_name": .string(topic), "partition_id": .integer(number),
                "leader": leader.map {
                    related("topics", topic, "partitions", "\(number)", "replicas", "\($0)")
                } ?? .null,
                "replicas": related("topics", topic, "partitions", "\(number)", "replicas"),
                "reassignment": related("topics", topic, "partitions", "\(number)", "reassignment"),
            ])
    }

    /// Returns the resource for a partition's start and end offsets.
    public func offsets(
        of number: Int32, _ topic: String, beginning: Int64, end: Int64
    ) -> JSONValue {
        item(
            "KafkaPartitionOffset", ["topics", topic, "partitions", "\(number)", "offset"],
            ["topic=\(topic)", "partition=\(number)", "offset"],
            [
                "topic_name": .string(topic), "partition_id": .integer(number),
                "beginning_offset": .integer(beginning), "end_offset": .integer(end),
            ])
    }

    /// Returns the resource for a replica.
    public func replica(
        of number: Int32, _ topic: String, broker: Int32, isLeader: Bool, isInSync: Bool
    ) -> JSONValue {
        item(
            "KafkaReplica", ["topics", topic, "partitions", "\(number)", "replicas", "\(broker)"],
            ["topic=\(topic)", "partition=\(number)", "replica=\(broker)"],
            [
                "topic_name": .string(topic), "partition_id": .integer(number),
                "broker_id": .integer(broker), "is_leader": .boolean(isLeader),
                "is_in_sync": .boolean(isInSync), "broker": related("brokers", "\(broker)"),
            ])
    }

    /// Returns the resource for a reassignment in progress.
    public func reassignment(
        of number: Int32, _ topic: String, adding: [Int32], removing: [Int32]
    ) -> JSONValue {
        item(
            "KafkaReassignment", ["topics", topic, "partitions", "\(number)", "reassignment"],
            ["topic=\(topic)", "partition=\(number)", "reassignment"],
            [
                "topic_name": .string(topic), "partition_id": .integer(number),
                "adding_replicas": .array(adding.map { .integer($0) }),
                "removing_replicas": .array(removing.map { .integer($0) }),
                "replicas": related("topics", topic, "partitions", "\(number)", "replicas"),
            ])
    }
}
