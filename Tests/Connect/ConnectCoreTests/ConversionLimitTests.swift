import Testing

@testable import ConnectCore

/// Small schemas and records that would expand without bound.
@Suite struct ConversionLimitTests {
    /// Converts a record whose schema is in the registry.
    private func read(
        _ kind: String, _ schema: String, _ data: [UInt8], _ more: [String: String] = [:]
    ) throws -> ConnectValue {
        let properties = ["schema.registry.url": "http://registry", "converter.type": "value"]
        var converter = try GoldenFile.plugin(ConnectPlugins.converters[kind])
            .make(properties.merging(more) { $1 })
        let message: [UInt8] = [0, 0, 0, 0, 1] + (kind == "Protobuf" ? [0] : []) + data
        #expect(throws: DataError.self) { try converter.toConnect(topic: "t", message) }
        let lookup = converter.takeLookup()
        try converter.applyLookup(try #require(lookup), SchemaLookupResult(id: 1, text: schema))
        return try converter.toConnect(topic: "t", message).value
    }

    private func expectError(_ text: String, _ body: () throws -> ConnectValue) {
        let error = #expect(throws: DataError.self) { _ = try body() }
        #expect(
            error?.description.contains(text) == true, "\(error?.description.suffix(200) ?? "")")
    }

    private func zigZag(_ number: Int) -> [UInt8] {
        var rest = number << 1
        var bytes = [UInt8]()
        while rest >= 128 {
            bytes.append(UInt8(rest & 127 | 128))
            rest >>= 7
        }
        return bytes + [UInt8(rest)]
    }

    private func doublingAvro(_ levels: Int) -> String {
        (1...levels).reduce(#"{"type":"record","name":"R0","fields":[]}"#) { inner, level in
            #"{"type":"record","name":"R\#(level)","fields":[{"name":"a","type":\#(inner)},"#
                + #"{"name":"b","type":"R\#(level - 1)"}]}"#
        }
    }

    @Test func enforcesBudgetsAtTheirLimits() throws {
        var schemas = SchemaBudget()
        try schemas.charge(SchemaBudget.maxSize)
        #expect(throws: DataError.self) { try schemas.charge(1) }
        try SchemaBudget.check(depth: SchemaBudget.maxDepth)
        #expect(throws: DataError.self) { try SchemaBudget.check(depth: SchemaBudget.maxDepth + 1) }
        var values = ValueBudget(byteCount: 10)
        try values.charge(ValueBudget.baseCount + 10 * ValueBudget.countPerByte)
        #expect(throws: DataError.self) { try values.charge(1) }
    }

    @Test func rejectsAvroThatExpands() throws {
        #expect(try read("Avro", doublingAvro(5), []).struct != nil)
        expectError("are expanded") { try read("Avro", doublingAvro(28), []) }
        expectError("is recursive") {
            try read(
                "Avro",
                #"{"type":"record","name":"L","fields":[{"name":"n","type":"L","default":{}}]}"#, []
            )
        }
        let nulls = #"{"type":"array","items":"null"}"#
        #expect(try read("Avro", nulls, zigZag(1000) + [0]).array?.count == 1000)
        expectError("expands") { try read("Avro", nulls, zigZag(9_000_000) + [0]) }
        let trees = #"{"type":"array","items":\#(doublingAvro(8))}"#
        expectError("expands") { try read("Avro", trees, zigZag(900_000) + [0]) }
    }

    @Test func limitsTheNestingOfSchemalessAvro() throws {
        let schema =
            #"{"type":"record","name":"io.confluent.connect.avro.Anything","fields":[]}"#
        func nested(_ depth: Int) -> [UInt8] {
            let opening: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 2, 2]
            return Array(repeatElement(opening, count: depth - 1).joined())
                + [UInt8](repeating: 0, count: 9 + 2 * (depth - 1))
        }
        #expect(try read("Avro", schema, nested(SchemaBudget.maxDepth)).array != nil)
        expectError("nested deeper") { try read("Avro", schema, nested(100_000)) }
    }

    @Test func rejectsProtobufThatExpands() throws {
        func chain(_ levels: Int, _ fields: (Int) -> String) -> String {
            "syntax = \"proto3\";"
                + (0..<levels).map { "message M\($0) { \(fields($0 + 1)) }" }.joined()
                + "message M\(levels) {}"
        }
        let doubling = { chain($0) { "M\($0) a = 1; M\($0) b = 2;" } }
        #expect(try read("Protobuf", doubling(5), []).struct != nil)
        expectError("are expanded") { try read("Protobuf", doubling(40), []) }
        expectError("nested deeper") { try read("Protobuf", chain(2000) { "M\($0) a = 1;" }, []) }
        let fields = (1...1000).map { "int32 f\($0) = \($0);" }.joined()
        let wide = "syntax = \"proto3\"; message A { repeated B b = 1; } message B { \(fields) }"
        expectError("expands") {
            try read("Protobuf", wide, Array(repeatElement([10, 0], count: 5000).joined()))
        }
    }

    @Test func rejectsJSONSchemaThatExpands() throws {
        func chain(_ levels: Int, _ level: (String) -> String) -> String {
            let definitions = (0..<levels).map {
                ##""d\##($0)":\##(level(##"{"$ref":"#/definitions/d\##($0 + 1)"}"##)),"##
            }
            return ##"{"$ref":"#/definitions/d0","definitions":{\##(definitions.joined())"##
                + #""d\#(levels)":{"type":"string"}}}"#
        }
        let doubling = { chain($0) { #"{"type":"object","properties":{"a":\#($0),"b":\#($0)}}"# } }
        #expect(try read("JsonSchema", doubling(5), Array("{}".utf8)).struct != nil)
        expectError("are expanded") { try read("JsonSchema", doubling(30), Array("{}".utf8)) }
        let hundred = "[" + repeatElement("null", count: 100).joined(separator: ",") + "]"
        let defaults = (0..<6).reduce(#"{"type":"string","default":"x"}"#) { inner, _ in
            #"{"type":"array","items":\#(inner),"default":\#(hundred)}"#
        }
        #expect(throws: DataError.self) { try read("JsonSchema", defaults, Array("[]".utf8)) }
    }

    @Test func rejectsAJSONEnvelopeThatExpands() throws {
        var converter = try GoldenFile.plugin(ConnectPlugins.converters["Json"])
            .make(["converter.type": "value"])
        let fields = (1...1000).map { #"{"field":"f\#($0)","type":"int8","optional":true}"# }
        let items = #"{"type":"struct","fields":[\#(fields.joined(separator: ","))]}"#
        let payload = repeatElement("{}", count: 5000).joined(separator: ",")
        let message = #"{"schema":{"type":"array","items":\#(items)},"payload":[\#(payload)]}"#
        expectError("expands") { try converter.toConnect(topic: "t", Array(message.utf8)).value }
    }
}
