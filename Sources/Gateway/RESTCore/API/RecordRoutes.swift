import ConnectCore

/// The v3 routes for records, and the v2 routes for topics and records.
extension Route {
    private static let header = Shape.object([
        .init("name", .text, isRequired: true), .init("value", .nullable(.text), "In base64"),
    ])
    private static let recordData = Shape.object([
        .init("type", .choice(DataFormat.allCases.map(\.rawValue)), isRequired: true),
        .init("data", .anything, "JSON of any kind, a string, or bytes in base64"),
    ])
    private static let recordMembers: [Shape.Member] = [
        .init("partition_id", .nullable(.id), "Chosen by the key without"),
        .init("headers", .nullable(.list(header))), .init("key", .nullable(recordData)),
        .init("value", .nullable(recordData)),
        .init("timestamp", .nullable(.text), "2021-02-05T19:14:42Z; now without"),
    ]
    private static let record: ConnectMap = [
        "key": .map(["type": "STRING", "data": "robin"]),
        "value": .map(["type": "JSON", "data": .map(["count": .number(2)])]),
    ]
    private static let place: ConnectMap = [
        "cluster_id": .string(Example.resources.cluster), "topic_name": "birds",
        "partition_id": .number(0), "offset": .number(42), "timestamp": "2021-02-05T19:14:42Z",
        "key": .map(["type": "STRING", "size": .number(5)]),
        "value": .map(["type": "JSON", "size": .number(11)]),
    ]

    private static func with(_ name: String, _ value: ConnectValue, _ rest: ConnectMap)
        -> ConnectValue
    { .map(ConnectMap(uniqueEntries: [.init(.string(name), value)] + rest.entries)) }

    static let records: [Route] = {
        let root = "/v3/clusters/{cluster_id}/topics/{topic_name}"
        var stream = Body(.object(recordMembers), .map(record))
        stream.isStreamed = true
        let entry = Shape.object([.init("id", .text, isRequired: true)] + recordMembers)
        var batch = Body(
            .object([.init("entries", .list(entry), isRequired: true)]),
            .map(["entries": .array([with("id", "1", record)])]))
        batch.isStreamed = true
        return [
            Route(
                "POST", "\(root)/records", .records(.stream),
                "Write records: JSON documents one after the other, for as long as the connection "
                    + "is open, with an answer for each once it is written",
                body: stream, Reply(200, with("error_code", .number(200), place))),
            Route(
                "POST", "\(root)/records:batch", .records(.batch), "Write a list of records",
                body: batch,
                Reply(
                    207,
                    .map(["successes": .array([with("id", "1", place)]), "failures": .array([])]))),
            Route(
                "GET", "/topics/{topic}/events", .records(.follow),
                "Follow a topic as server-sent events, for browsers",
                query: [
                    Parameter(
                        "from", .text,
                        "earliest, latest, an offset of the partition, or a time: 2021-02-05T19:14:42Z"
                    ), Parameter("partition", .id, "Only this one"),
                ],
                Reply(
                    200,
                    .string(
                        "id: 0:43\ndata: {\"partition\":0,\"offset\":42,\"key\":null,\"value\":1}\n\n"
                    ),
                    "text/event-stream")),
        ]
    }()

    // MARK: v2

    private static let v2 = "application/vnd.kafka.v2+json"
    private static func ok(_ example: ConnectValue) -> Reply { Reply(200, example, v2) }

    private static func produced() -> Body {
        let record = Shape.object([
            .init("key", .anything), .init("value", .anything), .init("partition", .nullable(.id)),
        ])
        var body = Body(
            .object([.init("records", .list(record), isRequired: true)]),
            .map([
                "records": .array([.map(["key": "robin", "value": .map(["count": .number(2)])])])
            ]))
        body.contentTypes = [EmbeddedFormat.json.contentType, EmbeddedFormat.binary.contentType]
        body.isStreamed = true
        return body
    }

    static let proxy: [Route] = {
        let partition: ConnectValue = .map([
            "partition": .number(0), "leader": .number(1),
            "replicas": .array([
                .map(["broker": .number(1), "leader": .boolean(true), "in_sync": .boolean(true)])
            ]),
        ])
        let offsets: ConnectValue = .map([
            "offsets": .array([
                .map([
                    "partition": .number(0), "offset": .number(42), "error_code": .null,
                    "error": .null,
                ])
            ]), "key_schema_id": .null, "value_schema_id": .null,
        ])
        let topic: ConnectValue = .map([
            "name": "birds", "configs": .map(["cleanup.policy": "delete"]),
            "partitions": .array([partition]),
        ])
        let path = "/topics/{topic}"
        return [
            Route("GET", "/", .proxy(.root), "Check that the gateway answers", ok(.map([:]))),
            Route(
                "GET", "/brokers", .proxy(.brokers), "List ids of brokers",
                ok(.map(["brokers": .array([.number(1)])]))),
            Route("GET", "/topics", .proxy(.topics), "List names of topics", ok(.array(["birds"]))),
            Route("GET", path, .proxy(.topic), "Describe a topic", ok(topic)),
            Route(
                "POST", path, .records(.produce), "Write records to a topic", body: produced(),
                ok(offsets)),
            Route(
                "GET", "\(path)/partitions", .proxy(.partitions), "List partitions of a topic",
                ok(.array([partition]))),
            Route(
                "GET", "\(path)/partitions/{partition}", .proxy(.partition), "Describe a partition",
                ok(partition)),
            Route(
                "POST", "\(path)/partitions/{partition}", .records(.produce),
                "Write records to a partition", body: produced(), ok(offsets)),
            Route(
                "GET", "\(path)/partitions/{partition}/offsets", .proxy(.offsets),
                "Tell the first offset of a partition and the one after its last",
                ok(.map(["beginning_offset": .number(0), "end_offset": .number(42)]))),
        ]
    }()
}
