import KafkaText
import SchemaLanguages
import Testing

@Suite struct CodecTests {
    private static let avro = #"""
        {"type":"record","name":"R","fields":[
          {"name":"i","type":"int"},{"name":"l","type":"long"},{"name":"s","type":"string"},
          {"name":"b","type":"bytes"},{"name":"f","type":"float"},{"name":"d","type":"double"},
          {"name":"u","type":["null","string",{"type":"array","items":"int"}],"default":null},
          {"name":"m","type":{"type":"map","values":"boolean"}},
          {"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}},
          {"name":"x","type":{"type":"fixed","name":"X","size":2}}]}
        """#

    @Test func avroEncodingMatchesSpecification() throws {
        // From the examples of Avro's specification.
        for (type, value, bytes) in [
            (#""int""#, "-1", [0x01]), (#""long""#, "-64", [0x7f]),
            (#""long""#, "64", [0x80, 0x01]),
            (#""string""#, #""foo""#, [0x06, 0x66, 0x6f, 0x6f]),
            (#"{"type":"array","items":"long"}"#, "[3,27]", [0x04, 0x06, 0x36, 0x00]),
            (#"["null","string"]"#, "null", [0x00]),
            (#"["null","string"]"#, #""a""#, [0x02, 0x02, 0x61]),
            (#""float""#, "1.0", [0, 0, 0x80, 0x3f]), (#""boolean""#, "true", [1]),
        ] as [(String, String, [UInt8])] {
            let codec = AvroCodec(try AvroSchema(type))
            let json = try JSONValue(parsing: value)
            #expect(try codec.encode(json) == bytes)
            #expect(try codec.decode(bytes) == json)
        }
    }

    @Test func avroRecordsRoundTrip() throws {
        let schema = try AvroSchema(Self.avro)
        let plain = try JSONValue(
            parsing: #"{"i":1,"l":-9000000000,"s":"é","b":"\u00ff","f":0.5,"d":1e+300,"u":[1,2],"#
                + #""m":{"a":true},"e":"B","x":"ab"}"#)
        let bytes = try AvroCodec(schema).encode(plain)
        #expect(try AvroCodec(schema).decode(bytes) == plain)
        let named = try AvroCodec(schema, namesBranches: true).decode(bytes)
        #expect(named["u"]?.description == #"{"array":[1,2]}"#)
        #expect(try AvroCodec(schema).encode(named) == bytes)
    }

    @Test(arguments: [
        (#"{"i":2147483648}"#, "field i: 2147483648 is not a valid int"),
        (#"{"i":1}"#, "field l of R is missing"),
        (#"{"y":1}"#, "R has no field y"), ("1", "R requires an object, got a number"),
    ]) func rejectsValuesThatDoNotMatchAvroSchema(_ value: String, _ reason: String) throws {
        let codec = AvroCodec(try AvroSchema(Self.avro))
        let json = try JSONValue(parsing: value)
        #expect { try codec.encode(json) } throws: { "\($0)".contains(reason) }
    }

    @Test(
        arguments: [
            (#""string""#, [0x06, 0x66], "expected 3 bytes, but 1 remain"),
            (#""int""#, [0x80], "is truncated"),
            (#""int""#, [0, 0], "1 bytes remain after the value"),
            (#"["null"]"#, [0x02], "no branch with index 1"),
            (
                #"{"type":"array","items":"null"}"#, [0xfe, 0xff, 0xff, 0xff, 0x0f],
                "limit of 1000000"
            ),
        ] as [(String, [UInt8], String)])
    func rejectsMalformedAvroData(_ type: String, _ bytes: [UInt8], _ reason: String) throws {
        let codec = AvroCodec(try AvroSchema(type))
        #expect { try codec.decode(bytes) } throws: { "\($0)".contains(reason) }
    }

    @Test func protobufMessagesRoundTrip() throws {
        let schema = try ProtobufSchema(
            """
            syntax = "proto3"; package a; import "google/protobuf/timestamp.proto";
            import "google/protobuf/wrappers.proto"; import "google/protobuf/struct.proto";
            import "google/protobuf/any.proto"; import "google/protobuf/duration.proto";
            message M { string user_name = 1; repeated sint64 zs = 2; map<int32, M> m = 3;
              google.protobuf.Timestamp at = 4; google.protobuf.Int64Value w = 5; bytes b = 6;
              google.protobuf.Struct s = 7; google.protobuf.Any any = 8; E e = 9; double d = 10;
              google.protobuf.Duration dur = 11; optional int32 o = 12; }
            enum E { X = 0; Y = 1; }
            """)
        let codec = ProtobufCodec(schema)
        let text =
            #"{"userName":"x","zs":["-1","300"],"m":{"7":{"userName":"y","zs":[],"m":{},"b":"","#
            + #""e":"X","d":0.0}},"at":"2026-08-01T12:30:00.500Z","w":"5","b":"/w==","#
            + #""s":{"k":[null,1.5,"t",{"a":true}]},"any":{"@type":"type.googleapis.com/a.M","#
            + #""userName":"z","zs":[],"m":{},"b":"","e":"X","d":0.0},"e":"Y","d":2.5,"#
            + #""dur":"-1.500s","o":0}"#
        let value = try JSONValue(parsing: text)
        let bytes = try codec.encode(value, as: "a.M")
        #expect(Array(bytes.prefix(3)) == [0x0a, 1, UInt8(ascii: "x")])
        #expect(try codec.decode(bytes, as: "a.M") == value)
        #expect(try codec.decode([], as: "a.M").description.hasPrefix(#"{"userName":"","zs":[]"#))
        for (wrong, reason) in [
            (#"{"x":1}"#, "a.M has no field x"), (#"{"zs":1}"#, "field zs: a repeated field"),
            (#"{"e":"Z"}"#, "enum's values: X, Y"),
            (#"{"o":2147483648}"#, "field o: 2147483648 is not a valid int32"),
            (#"{"at":"today"}"#, "not a valid timestamp"),
        ] {
            let json = try JSONValue(parsing: wrong)
            #expect { try codec.encode(json, as: "a.M") } throws: { "\($0)".contains(reason) }
        }
        #expect(throws: DataError.self) { try codec.decode([0x0a, 5, 1], as: "a.M") }
    }

    @Test(
        arguments: [
            (#"{"type":"integer"}"#, "1.0", nil),
            (#"{"type":"integer"}"#, "1.5", "expected integer"),
            (#"{"enum":[1,"a"]}"#, "1.0", nil),
            (#"{"enum":[1,"a"]}"#, "2", "allowed values: 1, \"a\""),
            (
                #"{"properties":{"a":{"type":"string"}}}"#, #"{"a":1}"#,
                "at #/a: expected string, got a number"
            ),
            (#"{"required":["a"]}"#, "{}", "property a is missing"),
            (#"{"required":["a"]}"#, "1", nil),
            (#"{"additionalProperties":false}"#, #"{"a":1}"#, "at #/a: the schema allows no value"),
            (#"{"items":{"maximum":3}}"#, "[1,4]", "at #/1: 4 is greater than the maximum of 3"),
            (#"{"oneOf":[{"minimum":1},{"minimum":2}]}"#, "3", "matches 2 of 2"),
            (#"{"not":{"type":"null"}}"#, "null", "must not match"),
            (#"{"pattern":"^a+$"}"#, #""b""#, "does not match"),
            (#"{"multipleOf":0.1}"#, "0.3", nil),
            (#"{"multipleOf":0.1}"#, "0.35", "not a multiple"),
            (#"{"if":{"minimum":5},"then":{"maximum":6}}"#, "7", "maximum of 6"),
            (#"{"uniqueItems":true}"#, "[1,1]", "duplicate items"),
            (
                ##"{"$ref":"#/definitions/a","definitions":{"a":{"type":"null"}}}"##, "1",
                "expected null"
            ),
            (#"{"dependencies":{"a":["b"]}}"#, #"{"a":1}"#, "property b is required"),
        ] as [(String, String, String?)])
    func validatesValuesAgainstJSONSchema(
        _ schema: String, _ value: String, _ reason: String?
    ) throws {
        let schema = try JSONSchema(schema)
        let value = try JSONValue(parsing: value)
        if let reason {
            #expect { try schema.check(value) } throws: { "\($0)".contains(reason) }
        } else {
            try schema.check(value)
        }
    }

    @Test func messagePrefixIdentifiesSchema() throws {
        let plain = MessagePrefix(schemaID: 258)
        #expect(plain.bytes == [0, 0, 0, 1, 2])
        #expect(MessagePrefix(schemaID: 1, messageIndexes: [0]).bytes == [0, 0, 0, 0, 1, 0])
        let nested = MessagePrefix(schemaID: 1, messageIndexes: [2, 1])
        #expect(nested.bytes == [0, 0, 0, 0, 1, 4, 4, 2])
        for prefix in [nested, MessagePrefix(schemaID: 1, messageIndexes: [0])] {
            let found = try #require(MessagePrefix.read(prefix.bytes + [9], hasIndexes: true))
            #expect(found == (prefix, prefix.bytes.count))
        }
        #expect(MessagePrefix.read([1, 0, 0, 0, 1], hasIndexes: false) == nil)
        #expect(MessagePrefix.read([0, 0, 0, 0, 1, 0x7f], hasIndexes: true) == nil)
        let file = try ProtobufSchema(
            "package p; message A {} message B { message C {} message D {} }")
        #expect(file.message(at: [1, 1]) == "p.B.D")
        #expect(file.message(at: [2]) == nil)
    }
}
