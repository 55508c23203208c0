import KafkaText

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
    private static let record: JSONObject = [
        "key": .object(["type": "STRING", "data": "robin"]),
        "value": .object(["type": "JSON", "data": .object(["count": .integer(2)])]),
    ]
    private static let place: JSONObject = [
        "cluster_id": .string(Example.resources.cluster), "topic_name": "birds",
        "partition_id": .integer(0), "offset": .integer(42), "timestamp": "2021-02-05T19:14:42Z",
        "key": .object(["type": "STRING", "size": .integer(5)]),
        "value": .object(["type": "JSON", "size": .integer(11)]),
    ]

    private static func with(_ name: String, _ value: JSONValue, _ rest: JSONObject)
        -> JSONValue
    { .object(JSONObject([(name, value)] + rest.members.map { ($0.name, $0.value) })) }

    static let records: [Route] = {
        let root = "/v3/clusters/{cluster_id}/topics/{topic_name}"
        var stream = Body(.object(recordMembers), .object(record))
        stream.isStreamed = true
        let entry = Shape.object([.init("id", .text, isRequired: true)] + recordMembers)
        var batch = Body(
            .object([.init("entries", .list(entry), isRequired: true)]),
            .object(["entries": .array([with("id", "1", record)])]))
        batch.isStreamed = true
        return [
            Route(
                "POST", "\(root)/records", .records(.stream),
                "Write records: JSON documents one after the other, for as long as the connection "
                    + "is open, with an answer for each once it is written",
                body: stream, Reply(200, with("error_code", .integer(200), place))),
            Route(
                "POST", "\(root)/records:batch", .records(.batch), "Write a list of records",
                body: batch,
                Reply(
                    207,
                    .object(["successes": .array([with("id", "1", place)]), "failures": .array([])])
                )),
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
    private static func ok(_ example: JSONValue) -> Reply { Reply(200, example, v2) }

    private static func produced() -> Body {
        let record = Shape.object([
            .init("key", .anything), .init("value", .anything), .init("partition", .nullable(.id)),
        ])
        var body = Body(
            .object([.init("records", .list(record), isRequired: true)]),
            .object([
                "records": .array([
                    .object(["key": "robin", "value": .object(["count": .integer(2)])])
                ])
            ]))
        body.contentTypes = [EmbeddedFormat.json.contentType, EmbeddedFormat.binary.contentType]
        body.isStreamed = true
        return body
    }

    static let proxy: [Route] = {
        let partition: JSONValue = .object([
            "partition": .integer(0), "leader": .integer(1),
            "replicas": .array([
                .object([
                    "broker": .integer(1), "leader": .boolean(true), "in_sync": .boolean(true),
                ])
            ]),
        ])
        let offsets: JSONValue = .object([
            "offsets": .array([
                .object([
                    "partition": .integer(0), "offset": .integer(42), "error_code": .null,
                    "error": .null,
                ])
            ]), "key_schema_id": .null, "value_schema_id": .null,
        ])
        let topic: JSONValue = .object([
            "name": "birds", "configs": .object(["cleanup.policy": "delete"]),
            "partitions": .array([partition]),
        ])
        let path = "/topics/{topic}"
        return [
            Route("GET", "/", .proxy(.root), "Check that the gateway answers", ok(.object([:]))),
            Route(
                "GET", "/brokers", .proxy(.brokers), "List ids of brokers",
                ok(.object(["brokers": .array([.integer(1)])]))),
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
                ok(.object(["beginning_offset": .integer(0), "end_offset": .integer(42)]))),
        ]
    }()
}
