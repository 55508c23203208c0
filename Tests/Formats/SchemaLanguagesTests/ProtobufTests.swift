import KafkaText
import SchemaLanguages
import Testing

@Suite struct ProtobufTests {
    private static func message(_ fields: String, _ more: String = "") -> String {
        "syntax = \"proto3\"; package air; message Bird { \(fields) } \(more)"
    }
    private static func message2(_ fields: String) -> String { "message Bird { \(fields) }" }

    static let pairs = [
        SchemaPair("same", message("int32 a = 1;"), message("int32 a = 1;")),
        SchemaPair("field added", message(""), message("int32 a = 1;")),
        SchemaPair("field removed", message("int32 a = 1;"), message("")),
        SchemaPair("field renamed", message("int32 a = 1;"), message("int32 b = 1;")),
        SchemaPair("int32 becomes int64", message("int32 a = 1;"), message("int64 a = 1;")),
        SchemaPair("string becomes bytes", message("string a = 1;"), message("bytes a = 1;")),
        SchemaPair(
            "int32 becomes string", message("int32 a = 1;"), message("string a = 1;"),
            "FIELD_SCALAR_KIND_CHANGED", mentions: "field a = 1 of Bird"),
        SchemaPair(
            "int32 becomes sint32", message("int32 a = 1;"), message("sint32 a = 1;"),
            "FIELD_SCALAR_KIND_CHANGED"),
        SchemaPair(
            "scalar becomes message", message("int32 a = 1;"), message("Bird a = 1;"),
            "FIELD_KIND_CHANGED"),
        SchemaPair(
            "message becomes another", message("X a = 1;", "message X {} message Y {}"),
            message("Y a = 1;", "message X {} message Y {}"), "FIELD_NAMED_TYPE_CHANGED"),
        SchemaPair(
            "package changed", message(""), "syntax = \"proto3\"; package sea; message Bird {}",
            "PACKAGE_CHANGED", mentions: "'sea'"),
        SchemaPair(
            "message removed", message("", "message Fish {}"), message(""), "MESSAGE_REMOVED",
            mentions: "Fish"),
        SchemaPair("messages swapped", "message A {} message B {}", "message B {} message A {}"),
        SchemaPair(
            "required added", message2(""), message2("required int32 a = 1;"),
            "REQUIRED_FIELD_ADDED", mentions: "a = 1"),
        SchemaPair(
            "required removed", message2("required int32 a = 1;"), message2(""),
            "REQUIRED_FIELD_REMOVED"),
        SchemaPair(
            "oneof field removed", message("oneof c { int32 a = 1; int32 b = 2; }"),
            message("oneof c { int32 a = 1; }"), "ONEOF_FIELD_REMOVED", mentions: "b = 2"),
        SchemaPair(
            "one field moved to new oneof", message("int32 a = 1;"),
            message("oneof c { int32 a = 1; int32 b = 2; }")),
        SchemaPair(
            "two fields moved to oneof", message("int32 a = 1; int32 b = 2;"),
            message("oneof c { int32 a = 1; int32 b = 2; }"), "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
            mentions: "a, b"),
        SchemaPair(
            "field moved to existing oneof", message("int32 a = 1; oneof c { int32 b = 2; }"),
            message("oneof c { int32 a = 1; int32 b = 2; }"), "FIELD_MOVED_TO_EXISTING_ONEOF"),
        SchemaPair(
            "numbers repeated", message("optional int32 a = 1;"), message("repeated int32 a = 1;"),
            "FIELD_NUMERIC_LABEL_CHANGED"),
        SchemaPair(
            "map's values changed", message("map<string, int32> a = 1;"),
            message("map<string, string> a = 1;"), "FIELD_SCALAR_KIND_CHANGED"),
    ]

    @Test(arguments: pairs) func checksCompatibilityOfNewVersions(_ pair: SchemaPair) throws {
        let old = try ParsedSchema(.protobuf, pair.old)
        let new = try ParsedSchema(.protobuf, pair.new)
        let found = try new.differences(reading: old, .backward)
        #expect(found.map(\.rule) == pair.broken)
        let messages = found.map(\.description).joined()
        #expect(pair.mentions.isEmpty || messages.contains(pair.mentions), "\(messages)")
        // Files that are sent as descriptors are the same files.
        for text in [pair.old, pair.new] {
            let schema = try ProtobufSchema(text)
            let serialized = try ProtobufSchema(try schema.serialized())
            #expect(serialized.normalized.canonicalText == schema.normalized.canonicalText)
        }
    }

    @Test(arguments: [
        BadSchema("message A {\n  int32 a = x;\n}", "line 2, column 13: expected the number of"),
        BadSchema("message A {", "found the end"),
        BadSchema("hello", "expected syntax, package"),
        BadSchema("syntax = \"proto4\";", "got proto4"),
        BadSchema(message("Fish f = 1;"), "field f of air.Bird has the type Fish"),
        BadSchema(message("int32 a = 1; int32 b = 1;"), "same number 1"),
        BadSchema(message("int32 a = 0;"), "invalid number 0"),
        BadSchema(message("int32 a = 19500;"), "except 19000 to 19999"),
        BadSchema(message("reserved 2 to 4; int32 a = 3;"), "a = 3 of air.Bird uses a reserved"),
        BadSchema(message("required int32 a = 1;"), "which proto3 does not allow"),
        BadSchema("import \"x.proto\";", "list it in \"references\""),
        BadSchema("syntax = \"proto3\"; enum E { A = 1; }", "must be 0 in proto3"),
        BadSchema("/* x", "a comment is not closed"),
        BadSchema("import \"x", "a string has no closing quote"),
    ]) func rejectsInvalidSchemas(_ bad: BadSchema) { bad.check(.protobuf) }

    @Test func canonicalTextIgnoresInputLayout() throws {
        let schema = try ProtobufSchema(
            """
            // A comment.
            syntax="proto3"; package air; import "google/protobuf/any.proto";
            option java_package='x';
            enum E { A=0; }
            message Bird { message Nest { string where=1; reserved 9, 20 to max; }
              Nest nest=1 [deprecated=true, json_name="n"]; oneof o { E e=2; }
              map < string , Nest > nests = 3; }
            service S { rpc F(Bird) returns (stream Bird); }
            """)
        #expect(
            schema.canonicalText == """
                syntax = "proto3";
                package air;

                import "google/protobuf/any.proto";

                option java_package = "x";

                message Bird {
                  Nest nest = 1 [
                    deprecated = true,
                    json_name = "n"
                  ];
                  map<string, Nest> nests = 3;

                  oneof o {
                    E e = 2;
                  }

                  message Nest {
                    reserved 9, 20 to max;
                  \("")
                    string where = 1;
                  }
                }
                enum E {
                  A = 0;
                }

                service S {
                  rpc F (Bird) returns (stream Bird);
                }

                """)
        #expect(try ProtobufSchema(schema.canonicalText).canonicalText == schema.canonicalText)
    }

    @Test func normalizedTextHasFieldsByNumberAndFullNames() throws {
        let schema = try ProtobufSchema(Self.message("Bird b = 2; int32 a = 1;"))
        #expect(
            schema.normalized.canonicalText == """
                syntax = "proto3";
                package air;

                message Bird {
                  int32 a = 1;
                  .air.Bird b = 2;
                }

                """)
    }

    @Test func resolvesImportedFiles() throws {
        let wing = SchemaImport(
            name: "wing.proto", text: "package w; message Wing { F f = 1; message F {} }")
        let both = SchemaImport(name: "both.proto", text: "import public \"wing.proto\";")
        let text = "import \"both.proto\"; message A { w.Wing.F f = 1; }"
        let schema = try ProtobufSchema(text, imports: [wing, both])
        #expect(schema.types.resolve("w.Wing.F", in: "A") == "w.Wing.F")
        #expect(schema.types.resolve("F", in: "w.Wing") == "w.Wing.F")
        #expect(schema.types.resolve("F", in: "A") == nil)
        #expect(throws: DataError.self) { try ProtobufSchema(text, imports: [both]) }
    }
}
