import Testing

@testable import ConnectCore

/// Tests the Avro converter with subjects whose schemas earlier releases generated, and for which
/// the registry rejects today's schema.
@Suite struct AvroUpgradeTests {
    private static func record(_ fields: String...) -> String {
        let list = fields.enumerated().map { #"{"name":"f\#($0)","type":\#($1)}"# }
        return #"{"type":"record","name":"R","fields":[\#(list.joined(separator: ","))]}"#
    }

    private static func decimal(scale: Int) -> String {
        #"{"type":"bytes","scale":\#(scale),"precision":4,"logicalType":"decimal","#
            + #""connect.name":"org.apache.kafka.connect.data.Decimal"}"#
    }

    private static func schema(
        _ type: SchemaType, name: String? = nil, _ parameters: [ConnectSchema.Parameter] = []
    ) -> ConnectSchema {
        var builder = SchemaBuilder(type)
        builder.name = name
        builder.parameters = parameters
        return builder.unchecked
    }

    private static let number = schema(
        .bytes, name: "org.apache.kafka.connect.data.Decimal", [.init("scale", "2")])

    /// Returns the last byte of the schema's ID, which is its version, followed by the data.
    private func write(
        _ fields: [(ConnectSchema, ConnectValue)], subject: [String], _ more: [String: String] = [:]
    ) throws -> [UInt8] {
        var converter = try AvroConverter(
            ["schema.registry.url": "http://registry", "converter.type": "value"].merging(more) {
                $1
            })
        var builder = SchemaBuilder(SchemaType.struct)
        builder.name = "R"
        for (index, field) in fields.enumerated() { builder.field("f\(index)", field.0) }
        let schema = try builder.build()
        let data = SchemaAndValue(schema, .struct(ConnectStruct(schema, fields.map(\.1))))
        #expect(throws: DataError.self) { try converter.fromConnect(topic: "t", data) }
        var result = SchemaLookupResult(id: 0)
        let versions = subject.enumerated().map { SchemaLookupResult(id: Int32($0 + 1), text: $1) }
        result.rejection = ("rejected", versions)
        let lookup = converter.takeLookup()
        try converter.applyLookup(try #require(lookup), result)
        return Array(try converter.fromConnect(topic: "t", data)?.dropFirst(4) ?? [])
    }

    @Test(
        arguments: [
            (
                #"{"type":"int","connect.type":"int16","connect.default":0}"#, ConnectSchema.int16,
                ConnectValue.int16(3), [6]
            ),
            (#"[{"type":"string","connect.default":"::1"},"null"]"#, .optionalString, .null, [2]),
            (
                #"{"type":"array","items":["null","string"]}"#, .array(.string), .array(["a"]),
                [2, 2, 2, 97, 0]
            ),
            (
                #"{"type":"array","items":"string"}"#, .array(.optionalString), .array(["a"]),
                [2, 2, 97, 0]
            ),
            (decimal(scale: 0), number, .decimal(ConnectDecimal(-700, scale: 2)), [2, 0xf9]),
            (decimal(scale: 3), number, .decimal(ConnectDecimal(7, scale: 2)), [2, 70]),
            (
                #"{"type":"bytes","connect.name":"F"}"#,
                schema(.bytes, name: "F", [.init("connect.fixed.size", "1")]), .bytes([9]), [2, 9]
            ),
            (
                #"{"type":"array","items":\#(entry)}"#, .map(.optionalString, .int32),
                .map(["k": .int32(1)]), [2, 2, 2, 107, 2, 0]
            ),
        ] as [(String, ConnectSchema, ConnectValue, [UInt8])])
    func `writes with the earlier schema`(
        type: String, schema: ConnectSchema, value: ConnectValue, bytes: [UInt8]
    ) throws {
        for registers in ["true", "false"] {
            let config = ["auto.register.schemas": registers]
            #expect(
                try write([(schema, value)], subject: [Self.record(type)], config) == [1] + bytes)
        }
    }

    @Test func `a key keeps its earlier schema and bytes, and errors name its subject`() throws {
        let subject = [Self.record(Self.decimal(scale: 0))]
        func key(_ cents: ConnectDecimal) throws -> [UInt8] {
            try write([(Self.number, .decimal(cents))], subject: subject, ["converter.type": "key"])
        }
        #expect(try key(ConnectDecimal(700, scale: 2)) == [1, 2, 7])
        let error = #expect(throws: DataError.self) { try key(ConnectDecimal(150, scale: 2)) }
        #expect(error?.description.contains("subject t-key") == true)
    }

    private static let entry =
        #"{"type":"record","name":"MapEntry","fields":[{"name":"key","type":["null","string"]},"#
        + #"{"name":"value","type":"int"}]}"#

    @Test(
        arguments: [
            (
                #"{"type":"array","items":"string"}"#, ConnectSchema.array(.optionalString),
                ConnectValue.array([.null]), "field f0"
            ),
            (decimal(scale: 0), number, .decimal(ConnectDecimal(150, scale: 2)), "field f0"),
            (decimal(scale: 2), number, .decimal(ConnectDecimal(12_345, scale: 2)), "field f0"),
            (#""int""#, .int64, .int64(1), "No schema"),
            (#"{"type":"int","connect.type":"int16"}"#, .int32, .int32(1), "No schema"),
            (
                #"{"type":"long","connect.name":"Millis"}"#, schema(.int64, name: "Micros"),
                .int64(1), "No schema"
            ),
        ] as [(String, ConnectSchema, ConnectValue, String)])
    func `gives the step instead of a wrong result`(
        type: String, schema: ConnectSchema, value: ConnectValue, words: String
    ) {
        let error = #expect(throws: DataError.self) {
            try write([(schema, value)], subject: [Self.record(type)])
        }
        #expect([words, "t-value to NONE"].allSatisfy { error?.description.contains($0) == true })
    }

    @Test func `drops and invents no field, and prefers a schema that holds every value`() throws {
        let one = Self.record(#""int""#)
        let two = Self.record(#""int""#, #"["null","int"]"#)
        let fields: [(ConnectSchema, ConnectValue)] = [
            (.int32, .int32(1)), (.optionalInt32, .int32(2)),
        ]
        #expect(throws: DataError.self) { try write(fields, subject: [one]) }
        #expect(throws: DataError.self) { try write([fields[0]], subject: [two]) }
        #expect(
            try write(fields, subject: [one, two, Self.record(#""int""#, #""int""#)]) == [
                2, 2, 2, 4,
            ])
    }
}
