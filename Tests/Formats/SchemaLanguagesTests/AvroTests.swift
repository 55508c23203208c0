import KafkaText
import SchemaLanguages
import Testing

@Suite struct AvroTests {
    private static func record(_ fields: String, _ more: String = "") -> String {
        #"{"type":"record","name":"Bird","namespace":"air","fields":[\#(fields)]\#(more)}"#
    }
    private static func field(_ type: String, _ more: String = "") -> String {
        record(#"{"name":"x","type":\#(type)\#(more)}"#)
    }
    private static func enumeration(_ symbols: String, _ more: String = "") -> String {
        #"{"type":"enum","name":"E","symbols":[\#(symbols)]\#(more)}"#
    }

    static let pairs = [
        SchemaPair("same", field(#""int""#), field(#""int""#)),
        SchemaPair(
            "new field without default", record(""), field(#""int""#),
            "READER_FIELD_MISSING_DEFAULT_VALUE", mentions: "field x of air.Bird"),
        SchemaPair("new field with default", record(""), field(#""int""#, #","default":1"#)),
        SchemaPair(
            "new field whose enum has a default symbol", record(""),
            field(enumeration(#""A""#, #","default":"A""#)), "READER_FIELD_MISSING_DEFAULT_VALUE"),
        SchemaPair(
            "alias matches a second field",
            record(#"{"name":"x","type":"int"},{"name":"y","type":"int"}"#),
            field(#""int""#, #","aliases":["y"]"#), "READER_FIELD_AMBIGUOUS"),
        SchemaPair("field removed", field(#""int""#), record("")),
        SchemaPair("int becomes long", field(#""int""#), field(#""long""#)),
        SchemaPair("int becomes double", field(#""int""#), field(#""double""#)),
        SchemaPair("string becomes bytes", field(#""string""#), field(#""bytes""#)),
        SchemaPair(
            "long becomes int", field(#""long""#), field(#""int""#), "TYPE_MISMATCH",
            mentions: "/fields/0/type"),
        SchemaPair(
            "float becomes long", field(#""float""#), field(#""long""#), "TYPE_MISMATCH"),
        SchemaPair(
            "may be null now", field(#""int""#), field(#"["null","int"]"#)),
        SchemaPair(
            "may not be null any more", field(#"["null","int"]"#), field(#""int""#),
            "TYPE_MISMATCH"),
        SchemaPair(
            "branch removed", field(#"["null","int","string"]"#), field(#"["null","int"]"#),
            "MISSING_UNION_BRANCH", mentions: "string"),
        SchemaPair("branch added", field(#"["null"]"#), field(#"["null","int"]"#)),
        SchemaPair(
            "name changed", record(""), #"{"type":"record","name":"Fish","fields":[]}"#,
            "NAME_MISMATCH", mentions: "air.Bird"),
        SchemaPair(
            "name changed with alias", record(""),
            #"{"type":"record","name":"Fish","aliases":["air.Bird"],"fields":[]}"#),
        SchemaPair(
            "namespace changed", record(""), #"{"type":"record","name":"Bird","fields":[]}"#),
        SchemaPair(
            "field renamed with alias", field(#""int""#),
            record(#"{"name":"y","type":"int","aliases":["x"]}"#)),
        SchemaPair("symbol added", enumeration(#""A""#), enumeration(#""A","B""#)),
        SchemaPair(
            "symbol removed", enumeration(#""A","B""#), enumeration(#""A""#),
            "MISSING_ENUM_SYMBOLS", mentions: "B"),
        SchemaPair(
            "symbol removed with default", enumeration(#""A","B""#),
            enumeration(#""A""#, #","default":"A""#)),
        SchemaPair(
            "size changed", #"{"type":"fixed","name":"F","size":4}"#,
            #"{"type":"fixed","name":"F","size":5}"#, "FIXED_SIZE_MISMATCH"),
        SchemaPair(
            "items changed", #"{"type":"array","items":"long"}"#,
            #"{"type":"array","items":"int"}"#, "TYPE_MISMATCH", mentions: "/items"),
        SchemaPair(
            "array becomes map", #"{"type":"array","items":"long"}"#,
            #"{"type":"map","values":"long"}"#, "TYPE_MISMATCH"),
        SchemaPair(
            "list that holds itself",
            #"{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]}"#,
            #"""
            {"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]},
              {"name":"v","type":"int"}]}
            """#, "READER_FIELD_MISSING_DEFAULT_VALUE", mentions: "field v"),
    ]

    @Test(arguments: pairs) func checksCompatibilityOfNewVersions(_ pair: SchemaPair) throws {
        try pair.check(.avro)
    }

    @Test(arguments: [
        BadSchema("{", "invalid JSON at byte 1"),
        BadSchema(#""int" /* open"#, "invalid JSON at byte 6"),
        BadSchema("[\(enumeration(#""A""#)),\(enumeration(#""B""#))]", "E is defined twice"),
        BadSchema(#""strin""#, "unknown type \"strin\""),
        BadSchema(field(#""Nest""#), "at /fields/0/type: unknown type \"Nest\""),
        BadSchema(#"{"type":"record","fields":[]}"#, "must have a \"name\""),
        BadSchema(
            #"{"type":"record","name":"a b","fields":[]}"#, "\"a b\" is not a valid Avro name"),
        BadSchema(#"{"type":"record","name":"R"}"#, "must have a \"fields\""),
        BadSchema(
            record(#"{"name":"x","type":"int"},{"name":"x","type":"int"}"#), "two fields named x"),
        BadSchema(field(#""int""#, #","default":"one""#), "of field x is not a valid int"),
        BadSchema(field(#"["int","int"]"#), "contains int twice"),
        BadSchema(field(#"["null",["int"]]"#), "cannot directly contain another union"),
        BadSchema(enumeration(#""A","A""#), "duplicate symbol"),
        BadSchema(#"{"type":"fixed","name":"F"}"#, "must have a \"size\""),
        BadSchema(#"{"type":"array"}"#, "must have an \"items\""),
        BadSchema(String(repeating: #"{"type":"array","items":"#, count: 200), "JSON"),
        BadSchema(
            String(repeating: #"{"type":"array","items":"#, count: 101) + #""int""#
                + String(repeating: "}", count: 101), "nested deeper than 100"),
    ]) func rejectsInvalidSchemas(_ bad: BadSchema) { bad.check(.avro) }

    /// The expected strings are the output of the Avro library.
    @Test(arguments: [
        (#" { "type" : "string" } "#, #""string""#),
        ("int", #""int""#),
        (
            "// licence\n" + #"{"type": /* "a" */ "int", "url": "http://a/*b*/\"//"} /**/"#,
            #"{"type":"int","url":"http://a/*b*/\"//"}"#
        ),
        (
            #"{"type":"record","name":"l.int","fields":[{"name":"n","type":["null","l.int"]}]}"#,
            #"{"type":"record","name":"int","namespace":"l","fields":["#
                + #"{"name":"n","type":["null","l.int"]}]}"#
        ),
        (
            #"""
            {"namespace": "air", "name": "Bird", "type": "record", "doc": "d", "x": [1, 2.0],
             "fields": [{"type": {"type": "string", "avro.java.string": "String"}, "name": "n"},
               {"type": ["null", {"name": "air.Wing", "type": "enum", "symbols": ["L", "R"]}],
                "name": "w", "default": null, "order": "ascending", "doc": "é"},
               {"name": "v", "type": "Wing"}, {"name": "o",
                "type": {"type": "fixed", "size": 2, "name": "F", "namespace": "sea"}}]}
            """#,
            #"{"type":"record","name":"Bird","namespace":"air","doc":"d","fields":["#
                + #"{"name":"n","type":{"type":"string","avro.java.string":"String"}},"#
                + #"{"name":"w","type":["null",{"type":"enum","name":"Wing","symbols":["L","R"]}],"#
                + #""doc":"é","default":null},{"name":"v","type":"Wing"},"#
                + #"{"name":"o","type":{"type":"fixed","name":"F","namespace":"sea","size":2}}],"#
                + #""x":[1,2.0]}"#
        ),
    ]) func writesCanonicalText(_ text: String, _ expected: String) throws {
        let schema = try AvroSchema(text)
        #expect(schema.canonicalText == expected)
        #expect(try AvroSchema(expected).canonicalText == expected)
    }

    @Test func normalizedTextSortsMembers() throws {
        let first = try AvroSchema(#"{"type":"int","b":1,"a":{"d":1,"c":2}}"#)
        let second = try AvroSchema(#"{"a":{"c":2,"d":1},"type":"int","b":1}"#)
        #expect(first.canonicalText != second.canonicalText)
        #expect(first.normalized.canonicalText == #"{"type":"int","a":{"c":2,"d":1},"b":1}"#)
        #expect(second.normalized.canonicalText == first.normalized.canonicalText)
    }

    @Test func referencedTypesAreWrittenByName() throws {
        let other = SchemaImport(name: "air.Bird", text: Self.record(""))
        let schema = try AvroSchema(#"{"type":"array","items":"air.Bird"}"#, imports: [other])
        #expect(schema.canonicalText == #"{"type":"array","items":"air.Bird"}"#)
        #expect(try schema.resolvedText().contains(#""name":"Bird""#))
    }

    @Test func storedSchemasMayHaveInvalidDefaults() throws {
        let text = Self.field(#""int""#, #","default":"one""#)
        #expect(try AvroSchema(text, checks: .structure).canonicalText.contains("one"))
    }
}
