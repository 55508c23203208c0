import KafkaText
import SchemaLanguages
import Testing

@Suite struct JSONSchemaTests {
    private static func open(_ properties: String, _ more: String = "") -> String {
        #"{"type":"object","properties":{\#(properties)}\#(more)}"#
    }
    private static func closed(_ properties: String, _ more: String = "") -> String {
        open(properties, #","additionalProperties":false\#(more)"#)
    }
    private static let x = #""x":{"type":"string"}"#
    private static let modern = #""$schema":"https://json-schema.org/draft/2020-12/schema""#

    private static let tree = ##"""
        {"$ref":"#/definitions/t",
         "definitions":{"t":{"properties":{"l":{"$ref":"#/definitions/t"}}}}}
        """##

    static let pairs = [
        SchemaPair("same", open(x), open(x)),
        SchemaPair(
            "property added to open model", open(""), open(x),
            "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", mentions: "property x"),
        SchemaPair("property of any kind added to open model", open(""), open(#""x":{}"#)),
        SchemaPair("property added to closed model", closed(""), closed(x)),
        SchemaPair(
            "required property added to closed model", closed(""),
            closed(x, #","required":["x"]"#), "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL",
            mentions: "property x"),
        SchemaPair(
            "required property with default added", closed(""),
            closed(#""x":{"type":"string","default":""}"#, #","required":["x"]"#)),
        SchemaPair("property removed from open model", open(x), open("")),
        SchemaPair(
            "property removed from closed model", closed(x), closed(""),
            "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", mentions: "#/properties/x"),
        SchemaPair(
            "model closed", open(x), closed(x), "ADDITIONAL_PROPERTIES_REMOVED"),
        SchemaPair("model opened", closed(x), open(x)),
        SchemaPair(
            "partly open model takes a property",
            open("", #","additionalProperties":{"type":"string"}"#),
            open(x, #","additionalProperties":{"type":"string"}"#)),
        SchemaPair(
            "partly open model refuses a property",
            open("", #","additionalProperties":{"type":"string"}"#),
            open(#""x":{"type":"number"}"#, #","additionalProperties":{"type":"string"}"#),
            "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"),
        SchemaPair(
            "became required", open(x), open(x, #","required":["x"]"#), "REQUIRED_ATTRIBUTE_ADDED",
            mentions: "x is required"),
        SchemaPair("is not required any more", open(x, #","required":["x"]"#), open(x)),
        SchemaPair(
            "type changed", open(x), open(#""x":{"type":"number"}"#), "TYPE_CHANGED",
            mentions: "#/properties/x"),
        SchemaPair("integer becomes number", #"{"type":"integer"}"#, #"{"type":"number"}"#),
        SchemaPair(
            "number becomes integer", #"{"type":"number"}"#, #"{"type":"integer"}"#,
            "TYPE_NARROWED"),
        SchemaPair(
            "longer", #"{"type":"string","maxLength":3}"#, #"{"type":"string","maxLength":4}"#),
        SchemaPair(
            "shorter", #"{"type":"string","maxLength":4}"#, #"{"type":"string","maxLength":3}"#,
            "MAX_LENGTH_DECREASED"),
        SchemaPair(
            "pattern added", #"{"type":"string"}"#, #"{"type":"string","pattern":"a"}"#,
            "PATTERN_ADDED"),
        SchemaPair("multiple of less", #"{"multipleOf":0.3}"#, #"{"multipleOf":0.1}"#),
        SchemaPair(
            "multiple of more", #"{"multipleOf":2}"#, #"{"multipleOf":4}"#, "MULTIPLE_OF_EXPANDED"),
        SchemaPair("value added", #"{"enum":["a"]}"#, #"{"enum":["a","b"]}"#),
        SchemaPair(
            "value removed", #"{"enum":["a","b"]}"#, #"{"enum":["a"]}"#, "ENUM_ARRAY_NARROWED",
            mentions: "\"b\""),
        SchemaPair(
            "may be null now", #"{"type":"string"}"#, #"{"type":["null","string"]}"#),
        SchemaPair(
            "alternative added", #"{"oneOf":[{"type":"string"}]}"#,
            #"{"oneOf":[{"type":"null"},{"type":"string"}]}"#),
        SchemaPair(
            "alternative removed", #"{"oneOf":[{"type":"null"},{"type":"string"}]}"#,
            #"{"oneOf":[{"type":"null"}]}"#, "SUM_TYPE_NARROWED"),
        SchemaPair(
            "items changed", #"{"type":"array","items":{"type":"string"}}"#,
            #"{"type":"array","items":{"type":"null"}}"#, "TYPE_CHANGED", mentions: "#/items"),
        SchemaPair(
            "tree that holds itself",
            tree, tree.replacing(#""properties""#, with: #""maxProperties":1,"properties""#),
            "MAX_PROPERTIES_ADDED", "MAX_PROPERTIES_ADDED", mentions: "maxProperties 1"),
        SchemaPair(
            "unevaluated properties closed", #"{\#(modern),"properties":{}}"#,
            #"{\#(modern),"properties":{},"unevaluatedProperties":false}"#,
            "UNEVALUATED_PROPERTIES_REMOVED"),
        SchemaPair(
            "first items", #"{\#(modern),"prefixItems":[{"type":"string"}],"items":false}"#,
            #"{\#(modern),"prefixItems":[{"type":"string"},{"type":"null"}],"items":false}"#),
    ]

    @Test(arguments: pairs) func checksCompatibilityOfNewVersions(_ pair: SchemaPair) throws {
        try pair.check(.json)
    }

    @Test(arguments: [
        BadSchema("{", "invalid JSON at byte 1"),
        BadSchema("[]", "an object or a boolean, got an array"),
        BadSchema(#"{"type":"strin"}"#, "unknown type \"strin\""),
        BadSchema(open(#""x":1"#), "at #/properties/x: a schema must be an object"),
        BadSchema(##"{"$ref":"#/definitions/a"}"##, ##"cannot resolve "$ref": #/definitions/a"##),
        BadSchema(#"{"$ref":"other.json"}"#, "list it in \"references\""),
        BadSchema(#"{"required":["a",1]}"#, "\"required\" must be an array of strings"),
        BadSchema(#"{"maxLength":-1,"type":"string"}"#, "\"maxLength\" must be a non-negative"),
        BadSchema(#"{"enum":[]}"#, "\"enum\" must be a non-empty array"),
    ]) func rejectsInvalidSchemas(_ bad: BadSchema) { bad.check(.json) }

    @Test func textKeepsItsOrderUnlessItIsNormalized() throws {
        let schema = try JSONSchema(#"{ "type": "object", "maxProperties": 1.0, "$id": "a" }"#)
        #expect(schema.canonicalText == #"{"type":"object","maxProperties":1.0,"$id":"a"}"#)
        #expect(
            schema.normalized.canonicalText == #"{"$id":"a","maxProperties":1.0,"type":"object"}"#)
    }

    @Test func referencesAreFoundByNameAndByURL() throws {
        let other = SchemaImport(
            name: "other.json", text: #"{"definitions":{"n":{"type":"null"}}}"#)
        let named = SchemaImport(name: "x", text: #"{"$id":"http://h/d/o.json","type":"null"}"#)
        for text in [
            #"{"$ref":"other.json#/definitions/n"}"#, #"{"$ref":"http://h/d/o.json"}"#,
            ##"{"$id":"http://h/d/a.json","$defs":{"a":{"$ref":"o.json"}},"$ref":"#/$defs/a"}"##,
        ] {
            let schema = try JSONSchema(text, imports: [other, named])
            #expect(try schema.differences(reading: JSONSchema(#"{"type":"null"}"#)).isEmpty)
            #expect(try !schema.differences(reading: JSONSchema(#"{"type":"string"}"#)).isEmpty)
        }
    }

    @Test func lenientPolicyAllowsAddingToOpenContentModels() throws {
        let old = try JSONSchema(Self.open(""))
        let new = try JSONSchema(Self.open(Self.x))
        #expect(try !new.differences(reading: old).isEmpty)
        #expect(try new.differences(reading: old, isLenient: true).isEmpty)
    }
}
