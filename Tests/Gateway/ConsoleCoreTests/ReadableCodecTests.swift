import KafkaText
import SchemaLanguages
import Testing

@testable import ConsoleCore

@Suite struct ReadableCodecTests {
    private func codec(_ text: String, _ language: SchemaLanguage = .avro) throws -> ReadableCodec {
        ReadableCodec(id: 1, try ParsedSchema(language, text))
    }

    private func field(_ type: String) throws -> ReadableCodec {
        try codec(#"{"type":"record","name":"R","fields":[{"name":"f","type":\#(type)}]}"#)
    }

    private static func logical(_ type: String, _ name: String) -> String {
        #"{"type":"\#(type)","logicalType":"\#(name)"}"#
    }

    private static let decimal =
        #"{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}"#
    private static let fixed =
        #"{"type":"fixed","name":"F","size":4,"logicalType":"decimal","precision":9,"scale":3}"#
    private static let uuid = #"{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}"#
    private static let variable = """
        {"type":"record","name":"io.debezium.data.VariableScaleDecimal",
         "fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}
        """

    /// The bytes follow from Avro's specification.
    @Test(arguments: [
        (decimal, "253.97", "046335"), (decimal, "-0.01", "02ff"), (decimal, "0.00", "0200"),
        (decimal, "1.28", "040080"), (decimal, "184467440737095516.16", "12010000000000000000"),
        (variable, "253.97", "04046335"), (variable, "-0.10", "0402f6"), (variable, "0", "000200"),
        (variable, #"{"scale":-1,"value":"c"}"#, "010263"),
        (#"["null",\#(variable)]"#, "100", "02000264"),
        (fixed, "-0.002", "fffffffe"), (logical("int", "date"), #""1969-12-31""#, "01"),
        (logical("int", "time-millis"), #""00:00:00.001""#, "02"),
        (logical("long", "time-micros"), #""00:00:00.000001""#, "02"),
        (logical("long", "timestamp-millis"), #""1969-12-31T23:59:59.999Z""#, "01"),
        (logical("long", "timestamp-nanos"), #""1970-01-01T00:00:00.000000001Z""#, "02"),
        (logical("long", "local-timestamp-micros"), #""1970-01-01T00:00:00""#, "00"),
        (logical("long", "timestamp-millis"), "9223372036854775807", "feffffffffffffffff01"),
        (logical("string", "date"), #""x""#, "0278"),
        (#"{"type":"int","connect.name":"io.debezium.time.Date"}"#, #""1970-01-02""#, "02"),
        (uuid, #""00112233-4455-6677-8899-aabbccddeeff""#, "00112233445566778899aabbccddeeff"),
        (#"["null","string"]"#, #""a""#, "020261"), (#"["null","string"]"#, "null", "00"),
        (#"["null","int",\#(decimal)]"#, "0.50", "040232"),
        (#"{"type":"array","items":["null",\#(decimal)]}"#, "[null,0.01]", "040002020100"),
        (#"{"type":"map","values":\#(decimal)}"#, #"{"k":0.01}"#, "02026b020100"),
        (#"["null",{"type":"map","values":"int"}]"#, #"{"map":1}"#, "0202066d61700200"),
    ])
    func logicalTypesAreReadable(_ type: String, _ json: String, _ hex: String) throws {
        let codec = try field(type)
        let text = #"{"f":\#(json)}"#
        let bytes = [0, 0, 0, 0, 1] + (try #require(Hex.decode(hex.utf8)))
        #expect(String(decoding: try codec.decode(bytes), as: UTF8.self) == text)
        #expect(try codec.encode(Array(text.utf8)) == bytes)
    }

    @Test(arguments: [
        (decimal, "1.234", "2 decimal places"), (fixed, "1000000", "9 digits"),
        (variable, "1e-257", "256 decimal places"), (variable, "true", "not a valid decimal"),
        (decimal, #""c5""#, "not a valid decimal"), (decimal, "1e999999999", "30 digits"),
        (logical("int", "date"), #""2025-02-30""#, "not a valid date"),
        (logical("long", "timestamp-millis"), #""2025-02-30T00:00:00Z""#, "not a valid time"),
        (logical("long", "timestamp-millis"), #""2025-01-01T00:00:00.0001Z""#, "does not fit"),
        (logical("long", "timestamp-nanos"), #""9999-01-01T00:00:00Z""#, "does not fit"),
        (uuid, #""x""#, "not a valid UUID"), (#"["null","int"]"#, #""a""#, "not a valid int"),
        (#"["int","boolean"]"#, #""a""#, "no branch"), (#""int""#, #"1,"g":2"#, "no field g"),
    ])
    func invalidValuesAreRejected(_ type: String, _ json: String, _ message: String) throws {
        let codec = try field(type)
        let error = #expect(throws: DataError.self) {
            try codec.encode(Array(#"{"f":\#(json)}"#.utf8))
        }
        #expect(error?.description.contains(message) == true, "\(error?.description ?? "")")
    }

    /// Confluent's serializers omit the length only if the whole schema is `bytes`.
    @Test(arguments: [
        (#""bytes""#, #""abc""#, "616263"), (decimal, "253.97", "6335"),
        (#"["null","bytes"]"#, #""abc""#, "0206616263"), (#""string""#, #""abc""#, "06616263"),
    ])
    func topLevelBytesHaveNoLength(_ schema: String, _ json: String, _ hex: String) throws {
        let codec = try codec(schema)
        let bytes = [0, 0, 0, 0, 1] + (try #require(Hex.decode(hex.utf8)))
        #expect(String(decoding: try codec.decode(bytes), as: UTF8.self) == json)
        #expect(try codec.encode(Array(json.utf8)) == bytes)
    }

    @Test func aUnionBranchMayBeNamed() throws {
        let codec = try field(#"["int","long"]"#)
        #expect(try codec.encode(Array(#"{"f":{"long":1}}"#.utf8)).suffix(2) == [2, 2])
    }

    @Test func decimalSizeIsLimited() {
        let type = AvroLogicalType.decimal(precision: nil, scale: 0, size: nil)
        let largest = [UInt8](repeating: 1, count: AvroLogicalType.maxDecimalBytes)
        #expect(type.readable(.avroBytes(largest)) != nil)
        #expect(type.readable(.avroBytes(largest + [1])) == nil)
    }

    /// Each level doubles the branches that a value without a match has to be tried against.
    @Test func ambiguousUnionsStopAtTheStepLimit() throws {
        let codec = try codec(
            """
            {"type":"record","name":"A","fields":[{"name":"f","type":["A",
            {"type":"record","name":"B","fields":[{"name":"f","type":["A","B"]}]}]}]}
            """)
        let json = String(repeating: #"{"f":"#, count: 40) + "1" + String(repeating: "}", count: 40)
        let error = #expect(throws: DataError.self) { try codec.encode(Array(json.utf8)) }
        #expect(error?.description.contains("step limit") == true)
    }

    private static let schemas: [(SchemaLanguage, String)] = [
        (
            .avro,
            """
            {"type":"record","name":"N","fields":[{"name":"a","type":\(decimal)},
            {"name":"b","type":\(uuid)},{"name":"next","type":["null","N"]},
            {"name":"all","type":{"type":"array","items":"N"}},
            {"name":"at","type":["null",\(logical("long", "timestamp-micros"))]},
            {"name":"e","type":{"type":"enum","name":"E","symbols":["X"]}}]}
            """
        ),
        (
            .json,
            """
            {"type":"object","required":["a","n"],"additionalProperties":false,"properties":{
            "a":{"type":"string","minLength":9},"n":{"type":"integer","minimum":3},
            "self":{"$ref":"#"},"d":{"$ref":"#/definitions/d"},
            "l":{"type":"array","minItems":2,"items":{"oneOf":[{"type":"null"},{"enum":[4]}]}}},
            "definitions":{"d":{"type":["null","string"],"format":"date"}}}
            """
        ),
        (
            .protobuf,
            """
            syntax = "proto3"; package p; import "google/protobuf/timestamp.proto";
            message M { string s = 1; repeated M all = 2; map<int32, E> m = 3;
              oneof o { bool x = 4; bytes y = 5; } google.protobuf.Timestamp at = 6; }
            enum E { A = 0; }
            """
        ),
    ]

    @Test(arguments: schemas)
    func examplesAreValid(_ language: SchemaLanguage, _ text: String) throws {
        let codec = try codec(text, language)
        let example = codec.example(now: 1_700_000_000_123)
        #expect(example.object?.members.count ?? 0 >= 4, "\(example)")
        #expect(throws: Never.self, "\(example)") { try codec.encode(example.bytes) }
    }

    @Test func exampleSizeIsLimited() throws {
        var type = #""int""#
        for level in 0..<30 {
            let again = level == 0 ? #""int""# : #""R\#(level - 1)""#
            type = """
                {"type":"record","name":"R\(level)","fields":[{"name":"a","type":\(type)},
                {"name":"b","type":\(again)}]}
                """
        }
        #expect(try codec(type).example(now: 0).bytes.count < SchemaExample.maxValues * 20)
    }

    @Test func exampleDoesNotRepeatALargeConstant() throws {
        let constant = String(repeating: "x", count: 400_000)
        let properties = (0..<100).map { ##""p\##($0)":{"$ref":"#/definitions/a"}"## }
        let schema = """
            {"definitions":{"a":{"const":"\(constant)"}},
            "properties":{\(properties.joined(separator: ","))}}
            """
        #expect(try codec(schema, .json).example(now: 0).bytes.count < 2 * constant.utf8.count)
    }

    @Test func anyProtobufMessageCanBeEncoded() throws {
        let text = #"syntax = "proto3"; message A { int32 a = 1; } message B { int32 b = 1; }"#
        let codec = try codec(text, .protobuf)
        let bytes = try codec.encode(Array(#"{"b":3}"#.utf8), message: "B")
        #expect(bytes == [0, 0, 0, 0, 1, 2, 2, 8, 3] && codec.message(in: bytes) == "B")
        #expect(codec.messages == ["A", "B"])
    }

    @Test(arguments: [
        (FixedWidthFormat.long, "-2", "fffffffffffffffe"), (.int, "258", "00000102"),
        (.double, "1.5", "3ff8000000000000"),
        (.uuid, "123e4567-e89b-42d3-a456-426614174000", "123e4567e89b42d3a456426614174000"),
    ])
    func fixedWidthFormats(_ format: FixedWidthFormat, _ text: String, _ hex: String) throws {
        let bytes = try #require(Hex.decode(hex.utf8))
        let decoded = try #require(format.decode(bytes))
        #expect(format.encode(text) == bytes && decoded.string ?? decoded.description == text)
        #expect(format.decode(bytes + [0]) == nil && format.encode("x") == nil)
        #expect(FixedWidthFormat(guessing: bytes) == (format == .double ? nil : format))
    }
}
