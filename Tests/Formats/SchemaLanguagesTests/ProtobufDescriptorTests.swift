import KafkaText
import SchemaLanguages
import Testing

@Suite struct ProtobufDescriptorTests {
    private func schema(_ name: String) throws -> ProtobufSchema {
        try ProtobufSchema(try text(of: golden("\(name).proto")))
    }

    /// Drops file and JSON names, which the serialized form omits, and sorts nested types by name.
    private func comparable(_ json: JSONValue) -> JSONValue {
        if let elements = json.array { return .array(elements.map(comparable)) }
        guard let members = json.object?.members else { return json }
        var object = JSONObject(members.map { ($0.name, comparable($0.value)) })
        object["json_name"] = nil
        if object["package"] != nil { object["name"] = nil }
        if let types = object["nested_type"]?.array {
            object["nested_type"] = .array(
                types.sorted { "\($0["name"] ?? "")" < "\($1["name"] ?? "")" })
        }
        return .object(object)
    }

    @Test(arguments: ["options", "editions"]) func descriptorIsThatOfProtoc(_ name: String) throws {
        let original = try schema(name)
        let codec = ProtobufCodec(original, isPlain: true)
        let set = try codec.decode(
            try contents(of: golden("\(name).desc")), as: "google.protobuf.FileDescriptorSet")
        let expected = comparable(try #require(set["file"]?.array?.first)).sorted
        // A registry serializes the text that it has stored.
        let stored = try ProtobufSchema(original.canonicalText)
        #expect(stored.canonicalText == original.canonicalText)
        let bytes = try #require(Base64.decode(try stored.serialized()))
        let actual = try codec.decode(bytes, as: "google.protobuf.FileDescriptorProto")
        #expect(comparable(actual).sorted.description == expected.description)
    }

    @Test func descriptorsAreReadBackAsSource() throws {
        let proto2 = try ProtobufSchema(try schema("options").serialized()).canonicalText
        for part in ["repeated group Gap = 2 {", #"default = "\377\n\'""#, "600000000 to max"] {
            #expect(proto2.contains(part), "\(proto2)")
        }
        let edition = try ProtobufSchema(try schema("editions").serialized()).canonicalText
        for part in [
            #"edition = "2024""#, "  int32 count = 1;", "reserved old;", "local message Line",
        ] {
            #expect(edition.contains(part), "\(edition)")
        }
    }

    @Test func editionsDetermineTheEncoding() throws {
        let codec = ProtobufCodec(try schema("editions"))
        let value = try JSONValue(
            parsing:
                #"{"id":"a","packed":[1,2],"expanded":[1,2],"#
                + #""line":{"amount":7,"next":{"amount":0}}}"#
        )
        let bytes: [UInt8] = [
            0x1a, 1, 0x61, 0x22, 2, 1, 2, 0x28, 1, 0x28, 2, 0x33, 8, 7, 0x13, 8, 0, 0x14, 0x34,
        ]
        #expect(try codec.encode(value, as: "shop.Order") == bytes)
        let decoded = try codec.decode(bytes, as: "shop.Order")
        #expect(decoded["line"] == value["line"])
        #expect(decoded["count"] == .integer(0) && decoded["discount"] == nil)
        #expect(throws: DataError("the required field id of shop.Order is missing")) {
            try codec.encode(.object(JSONObject()), as: "shop.Order")
        }
        for count in 12..<bytes.count {
            #expect(throws: DataError.self) {
                try codec.decode(Array(bytes[..<count]), as: "shop.Order")
            }
        }
    }

    private static func edition(_ fields: String) -> String {
        "edition = \"2023\"; message M { \(fields) }"
    }

    @Test(arguments: [
        SchemaPair(
            "required field added", edition(""),
            edition("int32 a = 1 [features.field_presence = LEGACY_REQUIRED];"),
            "REQUIRED_FIELD_ADDED"),
        SchemaPair(
            "encoding changed", edition("M m = 1;"),
            edition("M m = 1 [features.message_encoding = DELIMITED];"), "FIELD_KIND_CHANGED"),
        SchemaPair(
            "migrated", "syntax = \"proto3\"; message M { int32 a = 1; }", edition("int32 a = 1;")),
    ]) func comparesEditions(_ pair: SchemaPair) throws { try pair.check(.protobuf) }

    @Test(arguments: [
        BadSchema("edition = \"2031\";", "use 2023 or 2024"),
        BadSchema(edition("optional int32 a = 1;"), "set features.field_presence"),
        BadSchema(edition("int32 a = 6; reserved 1 to 9, 3 to 4;"), "reserved name or number"),
        BadSchema(
            "message M {" + String(repeating: "optional group G = 1 {", count: 100), "nested deeper"
        ),
    ]) func rejectsInvalidFiles(_ bad: BadSchema) { bad.check(.protobuf) }

    @Test func mergesOccurrencesOfAMessage() throws {
        let codec = ProtobufCodec(
            try ProtobufSchema(
                """
                message M { optional M m = 1; optional int32 a = 2; repeated int32 r = 3;
                  oneof o { M x = 4; int32 y = 5; } }
                """), isPlain: true)
        func decoded(_ bytes: UInt8...) throws -> String {
            try codec.decode(bytes, as: "M").description
        }
        #expect(
            try decoded(0x0a, 4, 0x10, 1, 0x18, 1, 0x0a, 2, 0x18, 2) == #"{"m":{"a":1,"r":[1,2]}}"#)
        // The last field of a oneof replaces the others, and their earlier occurrences.
        #expect(try decoded(0x22, 2, 0x10, 1, 0x28, 7) == #"{"y":7}"#)
        #expect(try decoded(0x22, 2, 0x10, 1, 0x28, 7, 0x22, 0) == #"{"x":{}}"#)
        #expect(throws: DataError.self) {
            try codec.encode(["x": ["a": .integer(1)], "y": .integer(1)], as: "M")
        }
    }

    @Test func limitsTheSizeOfAFile() throws {
        let comment = "//" + String(repeating: " ", count: SchemaLimits.protobufLength - 2)
        _ = try ParsedSchema(.protobuf, comment)
        BadSchema(comment + " ", "larger than the limit").check(.protobuf)
    }
}
