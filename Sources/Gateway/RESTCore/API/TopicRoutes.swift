import KafkaText

/// The v3 routes for topics, partitions and groups.
extension Route {
    private static let root = "/v3/clusters/{cluster_id}/topics"
    private static let data = Example.resources

    private static let newTopic = Shape.object([
        .init("topic_name", .text, isRequired: true),
        .init("partitions_count", .integer(1...Int64(Int32.max)), "The cluster's default without"),
        .init(
            "replication_factor", .integer(1...Int64(Int16.max)), "The cluster's default without"),
        .init(
            "replicas_assignments", .dictionary(.list(.id)),
            "Brokers of each partition, the leader first, in the place of the two numbers"),
        .init(
            "configs",
            .list(
                .object([.init("name", .text, isRequired: true), .init("value", .nullable(.text))]))
        ),
        .init("validate_only", .flag, "Only check whether it could be done"),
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
            "PATCH", "\(root)/{topic_name}", .topic(.update), "Give a topic more partitions",
            body: Body(
                .object([
                    .init(
                        "partitions_count", .integer(1...Int64(Int32.max)), isRequired: true,
                        "How many there are to be in all")
                ]), .object(["partitions_count": .integer(6)])), Reply(200, Example.topic)),
        Route(
            "DELETE", "\(root)/{topic_name}", .topic(.delete), "Delete a topic with its records",
            .none),
    ]

    static let partitions: [Route] = {
        let path = "\(root)/{topic_name}/partitions"
        let replicas = ["topics", "birds", "partitions", "0", "replicas"]
        return [
            Route(
                "GET", "\(root)/-/partitions/-/reassignment", .topic(.reassignments),
                "List partitions that are on their way to other brokers",
                Reply(
                    200,
                    data.list(
                        "KafkaReassignment", ["topics", "-", "partitions", "-", "reassignment"],
                        [Example.reassignment]))),
            Route(
                "GET", "\(path)/-/reassignment", .topic(.reassignments),
                "List a topic's partitions that are on their way to other brokers",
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
                "Tell the first offset of a partition and the one after its last",
                Reply(200, data.offsets(of: 0, "birds", beginning: 0, end: 42))),
            Route(
                "GET", "\(path)/{partition_id}/reassignment", .topic(.reassignment),
                "Tell on its way to which brokers a partition is", Reply(200, Example.reassignment)),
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
        let place = group + ["consumers", Example.member.id, "assignments"]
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
                "List partitions that a member reads",
                Reply(200, data.list("KafkaConsumerAssignment", place, [assignment]))),
            Route(
                "GET",
                "\(path)/consumers/{consumer_id}/assignments/{topic_name}/partitions/{partition_id}",
                .group(.assignment), "Describe a partition that a member reads",
                Reply(200, assignment)),
            Route(
                "GET", "\(path)/lag-summary", .group(.lagSummary),
                "Tell the greatest lag of a group, and the sum", Reply(200, lags)),
            Route(
                "GET", "\(path)/lags", .group(.lags), "List the lag of each partition",
                Reply(200, data.list("KafkaConsumerLag", group + ["lags"], [lag]))),
            Route(
                "GET", "\(path)/lags/{topic_name}/partitions/{partition_id}", .group(.lag),
                "Tell the lag of a partition", Reply(200, lag)),
        ]
    }()
}
