import KafkaText
import SchemaLanguages
import Testing

/// Names and strings that are equivalent in Unicode, but have different bytes, are different.
@Suite struct UnicodeNameTests {
    private let composed = "\u{e9}"
    private let decomposed = "e\u{301}"

    @Test func jsonSchemaComparesBytes() throws {
        for text in [#"{"const":"\#(composed)"}"#, #"{"enum":["\#(composed)"]}"#] {
            let schema = try JSONSchema(text)
            try schema.check(.string(composed))
            #expect(throws: DataError.self) { try schema.check(.string(decomposed)) }
            let other = try JSONSchema(text.replacing(composed, with: decomposed))
            #expect(try !schema.differences(reading: other).isEmpty)
        }
        try JSONSchema(#"{"uniqueItems":true}"#).check(
            .array([.string(composed), .string(decomposed)]))
        let required = try JSONSchema(#"{"required":["\#(composed)"]}"#)
        #expect(throws: DataError.self) {
            try required.check(.object(JSONObject([(decomposed, .null)])))
        }
    }

    @Test func avroKeepsBothMapKeysAndSymbols() throws {
        let codec = AvroCodec(
            try AvroSchema(
                #"{"type":"map","values":{"type":"enum","name":"E","#
                    + #""symbols":["\#(composed)","\#(decomposed)"]}}"#, checks: .structure))
        let value = JSONValue.object(
            JSONObject([(composed, .string(decomposed)), (decomposed, .string(composed))]))
        let bytes = try codec.encode(value)
        #expect(bytes == [4, 4, 0xc3, 0xa9, 2, 6, 0x65, 0xcc, 0x81, 0, 0])
        #expect(try codec.decode(bytes) == value)
    }

    @Test func storedSchemasWithMergedNamesStillLoad() throws {
        let json = ##"{"$ref":"#/d/\##(decomposed)","d":{"\##(composed)":{"type":"null"}}}"##
        #expect(throws: DataError.self) { try JSONSchema(json) }
        let stored = try JSONSchema(json, checks: .structure)
        try stored.check(.null)
        #expect(throws: DataError.self) { try stored.check(.boolean(true)) }
        _ = try AvroSchema(
            #"{"type":"enum","name":"E","symbols":["\#(composed)"],"default":"\#(decomposed)"}"#,
            checks: .structure)
        let protobuf = try ProtobufSchema(
            "import \"\(decomposed)\";", imports: [.init(name: composed, text: "message M {}")],
            checks: .structure)
        #expect(protobuf.types["M"] != nil)
    }
}
