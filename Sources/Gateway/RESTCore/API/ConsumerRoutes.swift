import KafkaText

/// The v2 routes for consumer instances.
extension Route {
    private static let v2 = "application/vnd.kafka.v2+json"
    private static let group = "/consumers/{group}"
    private static let instance = "\(group)/instances/{instance}"

    private static func v2Body(_ shape: Shape, _ example: JSONValue) -> Body {
        var body = Body(shape, example)
        body.contentTypes = [v2]
        return body
    }

    private static func optionalBody(_ body: Body) -> Body {
        var body = body
        body.isRequired = false
        return body
    }

    private static let partition: [Shape.Member] = [
        .init("topic", .text, isRequired: true), .init("partition", .id, isRequired: true),
    ]
    private static let somePartitions = v2Body(
        .object([.init("partitions", .list(.object(partition)), isRequired: true)]),
        .object(["partitions": .array([.object(["topic": "birds", "partition": .integer(0)])])]))

    private static let offsetExample: JSONValue = .object([
        "offsets": .array([
            .object([
                "topic": "birds", "partition": .integer(0), "offset": .integer(42), "metadata": "",
            ])
        ])
    ])
    private static let offset = Shape.list(
        .object(
            partition + [
                .init("offset", .position, isRequired: true), .init("metadata", .nullable(.text)),
            ]))

    private static let newInstance = Shape.object([
        .init("name", .text, "The instance name. Generated if omitted"),
        .init("id", .text, "A deprecated alias for name"),
        .init(
            "format", .choice(EmbeddedFormat.allCases.map(\.rawValue)),
            "The format of keys and values. Default: binary. In a schema format, a key without a "
                + "schema is read as a string"),
        .init("auto.offset.reset", .choice(["earliest", "latest", "none"])),
        .init(
            "auto.commit.enable", .flag,
            "Whether each read commits the records returned by the previous one"),
        .init(
            "fetch.min.bytes", .integer(-1...10_000_000), "The minimum number of bytes to wait for"),
        .init(
            "consumer.request.timeout.ms", .integer(0...600_000),
            "The maximum time to wait for records, in milliseconds"),
    ])

    static let consumers: [Route] = [
        Route(
            "POST", group, .consumer(.create), "Create a consumer instance",
            body: optionalBody(
                v2Body(
                    newInstance,
                    .object(["name": "reader-1", "format": "json", "auto.offset.reset": "earliest"])
                )),
            Reply(
                200,
                .object([
                    "instance_id": "reader-1",
                    "base_uri": "http://localhost:8082/consumers/readers/instances/reader-1",
                ]), v2)),
        Route("DELETE", instance, .consumer(.delete), "Delete a consumer instance", .none),
        Route(
            "POST", "\(instance)/subscription", .consumer(.subscribe),
            "Subscribe to a list of topics or a topic pattern",
            body: v2Body(
                .object([.init("topics", .list(.text)), .init("topic_pattern", .text)]),
                .object(["topics": .array(["birds"])])), .none),
        Route(
            "GET", "\(instance)/subscription", .consumer(.subscription), "List subscribed topics",
            Reply(200, .object(["topics": .array(["birds"])]), v2)),
        Route(
            "DELETE", "\(instance)/subscription", .consumer(.unsubscribe),
            "Unsubscribe from all topics", .none),
        Route(
            "POST", "\(instance)/assignments", .consumer(.assign), "Assign partitions manually",
            body: somePartitions, .none),
        Route(
            "GET", "\(instance)/assignments", .consumer(.assignment), "List assigned partitions",
            Reply(200, somePartitions.example, v2)),
        Route(
            "POST", "\(instance)/positions", .consumer(.seek), "Seek to offsets or timestamps",
            body: v2Body(
                .object([
                    .init("offsets", offset),
                    .init(
                        "timestamps",
                        .list(.object(partition + [.init("timestamp", .text, isRequired: true)]))),
                ]), offsetExample), .none),
        Route(
            "POST", "\(instance)/positions/beginning", .consumer(.seekToBeginning),
            "Seek to the beginning of partitions", body: somePartitions, .none),
        Route(
            "POST", "\(instance)/positions/end", .consumer(.seekToEnd),
            "Seek to the end of partitions", body: somePartitions, .none),
        Route(
            "GET", "\(instance)/records", .consumer(.records), "Consume records",
            query: [
                Parameter(
                    "timeout", .integer(-1...600_000),
                    "The maximum wait in milliseconds. Default: consumer.request.timeout.ms"),
                Parameter(
                    "max_bytes", .integer(-1...Int64.max),
                    "The maximum size of the returned records in bytes"),
            ],
            Reply(
                200,
                .array([
                    .object([
                        "topic": "birds", "key": "robin", "value": .object(["count": .integer(2)]),
                        "partition": .integer(0), "offset": .integer(42),
                    ])
                ]), EmbeddedFormat.json.contentType)),
        Route(
            "POST", "\(instance)/offsets", .consumer(.commit),
            "Commit the offsets of the last processed records. Without a body, commits all "
                + "consumed records",
            body: optionalBody(v2Body(.object([.init("offsets", offset)]), offsetExample)),
            Reply(200, .array([]), v2)),
        Route(
            "GET", "\(instance)/offsets", .consumer(.committed),
            "List the committed offsets of the partitions in the body. Without a body, lists "
                + "those of the assigned partitions",
            body: optionalBody(somePartitions), Reply(200, offsetExample, v2)),
    ]
}
