import MartletConnect
import Testing

@testable import ElasticsearchConnector

private func settings(_ more: [String: String] = [:]) throws -> ElasticsearchSettings {
    try ElasticsearchSettings(config: ["connection.url": "search:9200"].merging(more) { $1 })
}

private func record(
    _ value: SchemaAndValue, key: ConnectValue = "k", offset: Int64 = 7, topic: String = "Orders"
) -> SinkRecord {
    let record = ConnectRecord(
        topic: topic, partition: 2, key: SchemaAndValue(nil, key), value: value, timestamp: 99,
        offset: offset)
    return SinkRecord(record, partition: 2, offset: offset, timestampType: nil)
}

private let document = SchemaAndValue(nil, .map(["n": .int64(1)]))

private func lines(
    _ settings: ElasticsearchSettings, _ record: SinkRecord
) throws -> String? {
    var items = try BulkItems(settings)
    let item = try items.item(record, to: try ResourceNames(settings)[record.topic])
    return item.map { String(decoding: $0.lines, as: UTF8.self) }
}

@Suite struct BulkItemTests {
    @Test func keysAndOffsetsBecomeIdsAndVersions() throws {
        #expect(
            try lines(settings(), record(document)) == """
                {"index":{"_index":"orders","_id":"k","version":7,"version_type":"external"}}
                {"n":1}

                """)
        #expect(
            try lines(settings(["key.ignore": "true"]), record(document)) == """
                {"index":{"_index":"orders","_id":"Orders+2+7"}}
                {"n":1}

                """)
        #expect(
            try lines(settings(["write.method": "UPSERT"]), record(document)) == """
                {"update":{"_index":"orders","_id":"k","retry_on_conflict":5}}
                {"doc":{"n":1},"doc_as_upsert":true}

                """)
    }

    @Test func handlesTombstones() throws {
        #expect(throws: DataError.self) { try lines(settings(), record(.null)) }
        #expect(try lines(settings(["behavior.on.null.values": "ignore"]), record(.null)) == nil)
        let deletes = try settings(["behavior.on.null.values": "delete"])
        #expect(
            try lines(deletes, record(.null)) == """
                {"delete":{"_index":"orders","_id":"k","version":7,"version_type":"external"}}

                """)
        #expect(try lines(deletes, record(.null, key: .null)) == nil)
    }

    @Test func rejectsValuesThatAreNotDocuments() throws {
        #expect(throws: DataError.self) { try lines(settings(), record(document, key: .null)) }
        #expect(throws: DataError.self) { try lines(settings(), record(document, key: "")) }
        let text = record(SchemaAndValue(.string, "{}"))
        #expect(throws: DataError.self) { try lines(settings(), text) }
    }

    @Test func documentsMatchGeneratedMapping() throws {
        let schema = ConnectSchema.struct([
            "day": .date, "price": .decimal(scale: 2), "tags": .map(.int32, .string),
        ])
        let value = ConnectStruct(
            schema,
            [
                .date(days: 2), .decimal(ConnectDecimal(150, scale: 2)),
                .map(ConnectMap(uniqueEntries: [.init(.int32(1), "x")])),
            ])
        let data = SchemaAndValue(schema, .struct(value))
        let text = try lines(settings(), record(data))
        #expect(
            text?.contains(
                #"{"day":172800000,"price":1.50,"tags":[{"key":1,"value":"x"}]}"#) == true)
        let mapping = IndexMapping.properties(of: schema, compactsMaps: true)
        #expect(mapping?["properties"]?["price"]?["type"]?.string == "double")
        #expect(
            mapping?["properties"]?["tags"]?["properties"]?["key"]?["type"]?.string == "integer")
        let plain = try lines(settings(["schema.ignore": "true"]), record(data))
        #expect(plain?.contains(#""day":2,"price":"AJY=""#) == true)
    }

    @Test func writesToDataStreams() throws {
        let stream = try settings([
            "data.stream.type": "logs", "data.stream.dataset": "shop",
            "data.stream.timestamp.field": "at,n",
        ])
        #expect(
            try lines(stream, record(document)) == """
                {"create":{"_index":"logs-shop-orders","_id":"k"}}
                {"n":1,"@timestamp":1}

                """)
    }
}

@Suite struct BulkResponseTests {
    private func items(_ more: [String: String], _ keys: [String]) throws -> [BulkItem] {
        let settings = try settings(more)
        let names = try ResourceNames(settings)
        var items = try BulkItems(settings)
        return try keys.enumerated().compactMap { offset, key in
            try items.item(
                record(document, key: .string(key), offset: Int64(offset)), to: names["Orders"])
        }
    }

    private func outcomes(_ items: [BulkItem], _ statuses: [Int]) throws -> [BulkOutcome] {
        let answers = statuses.map { status in
            status < 300
                ? #"{"index":{"status":\#(status)}}"#
                : #"{"index":{"status":\#(status),"error":{"type":"t","reason":"r"}}}"#
        }
        let body = #"{"errors":true,"items":[\#(answers.joined(separator: ","))]}"#
        return try BulkResponse.outcomes(Array(body.utf8), of: items[...])
    }

    @Test func eachActionHasItsOwnOutcome() throws {
        let items = try items([:], ["a", "b", "c", "d", "e"])
        #expect(
            try outcomes(items, [201, 409, 429, 400, 404]) == [
                .done, .done, .later("429 t: r"), .failed("400 t: r"), .failed("404 t: r"),
            ])
        #expect(throws: DataError.self) { try outcomes(items, [201]) }
    }

    /// The errors are those of OpenSearch 3.5, with their reasons shortened.
    @Test(arguments: [
        (
            400, "mapper_parsing_exception", "failed to parse field [n] of type [long] in docume",
            "refused"
        ),
        (
            400, "mapper_parsing_exception", "object mapping for [o] tried to parse field [o] as",
            "refused"
        ),
        (
            400, "mapper_parsing_exception", "Could not dynamically add mapping for field [n.a].",
            "refused"
        ),
        (
            400, "illegal_argument_exception", "Document contains at least one immense term in fie",
            "refused"
        ),
        (400, "mapper_parsing_exception", "failed to parse", "refused"),
        (
            400, "illegal_argument_exception", "mapper [m] cannot be changed from type [long] to [",
            "refused"
        ),
        (
            400, "strict_dynamic_mapping_exception",
            "mapping set to strict, dynamic introduction of [n]", "refused"
        ),
        (
            400, "illegal_argument_exception", "Limit of total fields [2] has been exceeded",
            "refused"
        ),
        (400, "index_closed_exception", "closed", "later"),
        (
            403, "cluster_block_exception", "index [bwrite] blocked by: [FORBIDDEN/8/index writ",
            "later"
        ),
        (
            403, "cluster_block_exception", "index [bread_only] blocked by: [FORBIDDEN/5/index",
            "later"
        ),
        (
            429, "cluster_block_exception", "index [bread_only_allow_delete] blocked by: [TOO_M",
            "later"
        ),
        (
            400, "illegal_argument_exception", "pipeline with id [none-such] does not exist",
            "failed"
        ),
        (
            400, "illegal_argument_exception", "no write index is defined for alias [al]. The writ",
            "failed"
        ),
        (400, "routing_missing_exception", "routing is required for [r]/[1]", "failed"),
        (400, "document_source_missing_exception", "[1]: document source missing", "failed"),
        (
            400, "illegal_argument_exception", "only write ops with an op_type of create are allow",
            "failed"
        ),
        (
            400, "invalid_index_name_exception",
            "Invalid index name [A B], must not contain the fol", "failed"
        ),
        (404, "index_not_found_exception", "no such index [gone]", "failed"),
        (403, "security_exception", "no permissions for [indices:data/write/bulk[s]]", "denied"),
        (
            400, "validation_exception", "Validation Failed: 1: this action would add [2] to",
            "failed"
        ),
    ])
    func rejectsRecordOnlyForDocumentErrors(
        status: Int, type: String, reason: String, expected: String
    ) throws {
        let item = #"{"status":\#(status),"error":{"type":"\#(type)","reason":"\#(reason)"}}"#
        let body = #"{"errors":true,"items":[{"index":\#(item)}]}"#
        let text = "\(status) \(type): \(reason)"
        let outcomes: [String: BulkOutcome] = [
            "refused": .refused(text), "later": .later(text), "failed": .failed(text),
            "denied": .denied(text),
        ]
        let found = try BulkResponse.outcomes(Array(body.utf8), of: try items([:], ["a"])[...])
        #expect(found.first == outcomes[expected])
    }

    /// Updates carry no version that would stop an older one from being applied last.
    @Test func laterUpdatesOfADocumentWaitForEarlierOnes() throws {
        let items = try items(["write.method": "upsert"], ["a", "b", "a"])
        let found = try outcomes(items, [429, 200, 200])
        #expect(found[1] == .done)
        guard case .later = found[2] else {
            Issue.record("the second update counts as done")
            return
        }
    }

    @Test func bulkRequestsRespectLimits() throws {
        let items = try items([:], ["a", "b", "c", "d", "e"])
        let size = items[0].lines.count
        #expect(BulkRequests.ranges(items, count: 2, size: nil) == [0..<2, 2..<4, 4..<5])
        #expect(BulkRequests.ranges(items, count: 9, size: 3 * size) == [0..<3, 3..<5])
        #expect(BulkRequests.ranges(items, count: 9, size: 1).count == 5)
        #expect(BulkRequests.ranges([], count: 9, size: 1).isEmpty)
    }
}

@Suite struct ResourceNameTests {
    @Test func convertsTopicsToValidIndexNames() throws {
        let names = try ResourceNames(settings())
        #expect(names["_Orders"].name == "orders")
        #expect(names[".."].name == "dotdot")
        let external = try ResourceNames(
            settings([
                "external.resource.usage": "ALIAS_INDEX",
                "topic.to.external.resource.mapping": "a:b,c:d",
            ]))
        #expect(external["c"] == Resource(name: "d", isDataStream: false, isExternal: true))
    }

    @Test func usesTLSIfAnyURLIsHTTPS() throws {
        let urls = "one:9200,https://two:9200/"
        #expect(
            try settings(["connection.url": urls]).nodes == [
                "https://one:9200", "https://two:9200",
            ])
    }
}
