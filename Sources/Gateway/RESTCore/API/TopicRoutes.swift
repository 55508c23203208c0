import KafkaText

/// The v3 routes for topics, partitions and groups.
extension Route {
    private static let root = "/v3/clusters/{cluster_id}/topics"
    private static let data = Example.resources

    private static let newTopic = Shape.object([
        .init("topic_name", .text, isRequired: true),
        .init(
            "partitions_count", .integer(1...Int64(Int32.max)),
            "If omitted, the cluster's default applies"),
        .init(
            "replication_factor", .integer(1...Int64(Int16.max)),
            "If omitted, the cluster's default applies"),
        .init(
            "replicas_assignments", .dictionary(.list(.id)),
            "The broker IDs of each partition, preferred leader first. Replaces partitions_count "
                + "and replication_factor"),
        .init(
            "configs",
            .list(
                .object([.init("name", .text, isRequired: true), .init("value", .nullable(.text))]))
        ),
        .init("validate_only", .flag, "Validate the request without applying it"),
    ])

    static let topics: [Route] = [
        Route(
            "GET", root, .topic(.list), "List topics",
            Reply(200, data.list("KafkaTopic", ["topics"], [Example.topic]))),
        Route(
            "POST", root, .topic(.create), "Create a topic",
            body: Body(
                newTopic,
                .object([
                    "topic_name": "birds", "partitions_count": .integer(3),
                    "configs": .array([.object(["name": "cleanup.policy", "value": "compact"])]),
                ])), Reply(201, Example.topic)),
        Route(
            "GET", "\(root)/{topic_name}", .topic(.describe), "Describe a topic",
            Reply(200, Example.topic)),
        Route(
            "PATCH", "\(root)/{topic_name}", .topic(.update),
            "Increase the partition count of a topic",
            body: Body(
                .object([
                    .init(
                        "partitions_count", .integer(1...Int64(Int32.max)), isRequired: true,
                        "The new total number of partitions")
                ]), .object(["partitions_count": .integer(6)])), Reply(200, Example.topic)),
        Route(
            "DELETE", "\(root)/{topic_name}", .topic(.delete), "Delete a topic and its records",
            .none),
    ]

    static let partitions: [Route] = {
        let path = "\(root)/{topic_name}/partitions"
        let replicas = ["topics", "birds", "partitions", "0", "replicas"]
        return [
            Route(
                "GET", "\(root)/-/partitions/-/reassignment", .topic(.reassignments),
                "List all partition reassignments in progress",
                Reply(
                    200,
                    data.list(
                        "KafkaReassignment", ["topics", "-", "partitions", "-", "reassignment"],
                        [Example.reassignment]))),
            Route(
                "GET", "\(path)/-/reassignment", .topic(.reassignments),
                "List a topic's partition reassignments in progress",
                Reply(
                    200,
                    data.list(
                        "KafkaReassignment",
                        ["topics", "birds", "partitions", "-", "reassignment"],
                        [Example.reassignment]))),
            Route(
                "GET", path, .topic(.partitions), "List partitions",
                Reply(
                    200,
                    data.list(
                        "KafkaPartition", ["topics", "birds", "partitions"], [Example.partition]))),
            Route(
                "GET", "\(path)/{partition_id}", .topic(.partition), "Describe a partition",
                Reply(200, Example.partition)),
            Route(
                "GET", "\(path)/{partition_id}/offset", .topic(.offset),
                "Get the start and end offsets of a partition",
                Reply(200, data.offsets(of: 0, "birds", beginning: 0, end: 42))),
            Route(
                "GET", "\(path)/{partition_id}/reassignment", .topic(.reassignment),
                "Describe a partition's reassignment", Reply(200, Example.reassignment)),
            Route(
                "GET", "\(path)/{partition_id}/replicas", .topic(.replicas),
                "List replicas of a partition",
                Reply(200, data.list("KafkaReplica", replicas, [Example.replica]))),
            Route(
                "GET", "\(path)/{partition_id}/replicas/{broker_id}", .topic(.replica),
                "Describe a replica", Reply(200, Example.replica)),
        ]
    }()

    static let groups: [Route] = {
        let root = "/v3/clusters/{cluster_id}/consumer-groups"
        let path = "\(root)/{consumer_group_id}"
        let lags = data.lagSummary([Example.lag], of: "readers")
        let group = ["consumer-groups", "readers"]
        let position = group + ["consumers", Example.member.id, "assignments"]
        let assignment = data.assignment("birds", 0, to: Example.member.id, in: "readers")
        let consumer = data.consumer(Example.member, in: "readers")
        let lag = data.lag(Example.lag, in: "readers")
        return [
            Route(
                "GET", root, .group(.list), "List consumer groups",
                Reply(200, data.list("KafkaConsumerGroup", ["consumer-groups"], [Example.group]))),
            Route("GET", path, .group(.describe), "Describe a group", Reply(200, Example.group)),
            Route(
                "GET", "\(path)/consumers", .group(.consumers), "List members of a group",
                Reply(200, data.list("KafkaConsumer", group + ["consumers"], [consumer]))),
            Route(
                "GET", "\(path)/consumers/{consumer_id}", .group(.consumer), "Describe a member",
                Reply(200, consumer)),
            Route(
                "GET", "\(path)/consumers/{consumer_id}/assignments", .group(.assignments),
                "List the partitions assigned to a member",
                Reply(200, data.list("KafkaConsumerAssignment", position, [assignment]))),
            Route(
                "GET",
                "\(path)/consumers/{consumer_id}/assignments/{topic_name}/partitions/{partition_id}",
                .group(.assignment), "Describe a partition assigned to a member",
                Reply(200, assignment)),
            Route(
                "GET", "\(path)/lag-summary", .group(.lagSummary),
                "Get the maximum and total lag of a group", Reply(200, lags)),
            Route(
                "GET", "\(path)/lags", .group(.lags), "List the lag of each partition",
                Reply(200, data.list("KafkaConsumerLag", group + ["lags"], [lag]))),
            Route(
                "GET", "\(path)/lags/{topic_name}/partitions/{partition_id}", .group(.lag),
                "Get the lag of a partition", Reply(200, lag)),
        ]
    }()
}
