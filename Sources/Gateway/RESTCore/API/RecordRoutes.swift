import KafkaText

/// The v3 routes for records, and the v2 routes for topics and records.
extension Route {
    private static let header = Shape.object([
        .init("name", .text, isRequired: true),
        .init("value", .nullable(.text), "The header value, Base64-encoded"),
    ])
    private static let recordData = Shape.object([
        .init(
            "type", .choice(DataFormat.allCases.map(\.rawValue)),
            "The format. If omitted, it is that of the registered schema"),
        .init("schema", .nullable(.text), "The text of a schema, which is registered if it is new"),
        .init("schema_id", .nullable(.id), "The ID of a registered schema"),
        .init("schema_version", .nullable(.id), "A version of the subject. Default: the latest"),
        .init("subject", .nullable(.text), "The subject. Default: by subject_name_strategy"),
        .init(
            "subject_name_strategy",
            .nullable(.choice(SchemaChoice.Strategy.allCases.map(\.rawValue))),
            "How the subject is derived. Default: TOPIC_NAME"),
        .init(
            "data", .anything,
            "Any JSON value, a string, or Base64-encoded bytes, depending on type"),
    ])
    private static let recordMembers: [Shape.Member] = [
        .init("partition_id", .nullable(.id), "The partition. If omitted, it is chosen by the key"),
        .init("headers", .nullable(.list(header))), .init("key", .nullable(recordData)),
        .init("value", .nullable(recordData)),
        .init(
            "timestamp", .nullable(.text),
            "The timestamp, such as 2021-02-05T19:14:42Z. Default: the current time"),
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
                "Produce a stream of records, one JSON document each, for as long as the "
                    + "connection is open. Each record gets a response once it is acknowledged",
                body: stream, Reply(200, with("error_code", .integer(200), place))),
            Route(
                "POST", "\(root)/records:batch", .records(.batch), "Produce a batch of records",
                body: batch,
                Reply(
                    207,
                    .object(["successes": .array([with("id", "1", place)]), "failures": .array([])])
                )),
            Route(
                "GET", "/topics/{topic}/events", .records(.follow),
                "Stream a topic as server-sent events",
                query: [
                    Parameter(
                        "from", .text,
                        "The start: earliest, latest, an offset (requires partition), or a "
                            + "timestamp such as 2021-02-05T19:14:42Z"
                    ), Parameter("partition", .id, "Stream only this partition"),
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
        let schemas = ["key", "value"].flatMap { part -> [Shape.Member] in
            [
                .init("\(part)_schema", .nullable(.text), "The schema's text, in a schema format"),
                .init("\(part)_schema_id", .nullable(.id), "The ID of a registered schema"),
            ]
        }
        var body = Body(
            .object([.init("records", .list(record), isRequired: true)] + schemas),
            .object([
                "records": .array([
                    .object(["key": "robin", "value": .object(["count": .integer(2)])])
                ])
            ]))
        body.contentTypes = EmbeddedFormat.allCases.map(\.contentType)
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
            Route(
                "GET", "/", .proxy(.root),
                "Check that the gateway is responding. A request that accepts text/html is "
                    + "redirected to the console", ok(.object([:]))),
            Route(
                "GET", "/brokers", .proxy(.brokers), "List broker IDs",
                ok(.object(["brokers": .array([.integer(1)])]))),
            Route("GET", "/topics", .proxy(.topics), "List topic names", ok(.array(["birds"]))),
            Route("GET", path, .proxy(.topic), "Describe a topic", ok(topic)),
            Route(
                "POST", path, .records(.produce), "Produce records to a topic", body: produced(),
                ok(offsets)),
            Route(
                "GET", "\(path)/partitions", .proxy(.partitions), "List partitions of a topic",
                ok(.array([partition]))),
            Route(
                "GET", "\(path)/partitions/{partition}", .proxy(.partition), "Describe a partition",
                ok(partition)),
            Route(
                "POST", "\(path)/partitions/{partition}", .records(.produce),
                "Produce records to a partition", body: produced(), ok(offsets)),
            Route(
                "GET", "\(path)/partitions/{partition}/offsets", .proxy(.offsets),
                "Get the start and end offsets of a partition",
                ok(.object(["beginning_offset": .integer(0), "end_offset": .integer(42)]))),
        ]
    }()
}
