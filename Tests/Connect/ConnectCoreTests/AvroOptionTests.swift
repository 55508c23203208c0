import Testing

@testable import ConnectCore

/// Tests the Avro mappings that Confluent's converter 7.0 lacks or fails on.
@Suite struct AvroOptionTests {
    private func roundTrip(
        _ schema: ConnectSchema, _ values: [ConnectValue], _ options: AvroOptions = AvroOptions()
    ) throws -> ConnectStruct? {
        var bytes: [UInt8] = []
        try AvroWriter.write(.struct(ConnectStruct(schema, values)), schema, options, to: &bytes)
        let reader = try AvroReader(schema: try AvroSchemaGenerator.text(schema, options), options)
        return try reader.read(bytes, from: 0).value.struct
    }

    @Test func `maps with different entries all read back as maps`() throws {
        let schema = ConnectSchema.struct([
            "a": .map(.int32, .string), "b": .map(.int64, .boolean), "c": .map(.int32, .string),
        ])
        let first = ConnectValue.map(ConnectMap(uniqueEntries: [.init(.int32(1), "x")]))
        let second = ConnectValue.map(ConnectMap(uniqueEntries: [.init(.int64(2), .boolean(true))]))
        #expect(
            try roundTrip(schema, [first, second, first])
                == ConnectStruct(schema, [first, second, first]))
    }

    @Test func `optional string keys make an Avro map if allowed`() throws {
        var options = AvroOptions()
        options.allowsOptionalMapKeys = true
        let schema = ConnectSchema.struct(["a": .map(.optionalString, .int32)])
        let map = ConnectValue.map(["k": .int32(1)])
        #expect(try AvroSchemaGenerator.text(schema, options).contains(#""type":"map""#))
        #expect(try roundTrip(schema, [map], options)?.values == [map])
        let nullKey = ConnectMap(uniqueEntries: [.init(.null, .int32(1))])
        #expect(throws: DataError.self) { try roundTrip(schema, [.map(nullKey)], options) }
    }

    @Test(arguments: [true, false]) func `a null field gets its default`(ignores: Bool) throws {
        var options = AvroOptions()
        options.ignoresDefaults = ignores
        var field = SchemaBuilder(ConnectSchema.optionalString)
        field.defaultValue = "x"
        let schema = ConnectSchema.struct(["a": try field.build()])
        #expect(try roundTrip(schema, [.null], options)?.values == [ignores ? .null : "x"])
    }

    @Test func `a union of a string and an enum stays a union`() throws {
        var options = AvroOptions()
        options.isEnhanced = true
        let text =
            #"{"type":"record","name":"R","fields":[{"name":"u","type":["string","#
            + #"{"type":"enum","name":"E","symbols":["X","Y"]}]},{"name":"e","type":"E"}]}"#
        let data = try AvroReader(schema: text, options).read([2, 2, 0], from: 0)
        var bytes: [UInt8] = []
        try AvroWriter.write(data.value, data.schema, options, to: &bytes)
        #expect(bytes == [2, 2, 0])
        options.keepsMetadata = false
        #expect(try AvroSchemaGenerator.text(data.schema, options) == text)
    }
}
