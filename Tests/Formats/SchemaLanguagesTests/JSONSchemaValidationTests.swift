import KafkaText
import SchemaLanguages
import Testing

@Suite struct JSONSchemaValidationTests {
    private static let draft7 = #""$schema":"http://json-schema.org/draft-07/schema#""#
    private static let draft2019 = #""$schema":"https://json-schema.org/draft/2019-09/schema""#
    private static let draft2020 = #""$schema":"https://json-schema.org/draft/2020-12/schema""#
    private static let short =
        ##""$ref":"#/definitions/s","maxLength":1,"definitions":{"s":{"type":"string"}}"##

    /// The members of a schema, a valid value and an invalid one.
    private static let cases: [(String, String, String)] = [
        (
            draft2020 + #","allOf":[{"properties":{"name":{}}}],"unevaluatedProperties":false"#,
            #"{"name":1}"#, #"{"name":1,"nmae":1}"#
        ),
        (
            draft2020 + #","unevaluatedProperties":false,"#
                + #""anyOf":[{"properties":{"a":{"const":1}}},{"properties":{"b":{}}}]"#,
            #"{"a":1,"b":1}"#, #"{"a":2,"b":1}"#
        ),
        (
            draft2020 + #","prefixItems":[{}],"contains":{"const":2},"unevaluatedItems":false"#,
            "[1,2,2]", "[1,2,3]"
        ),
        (
            draft2020 + #","$id":"https://shop.example/a/order","items":{"$ref":"../address"},"#
                + #""$defs":{"a":{"$id":"https://shop.example/address","type":"object"}}"#,
            "[{}]", "[1]"
        ),
        (
            draft2020
                + ##","$ref":"urn:a#n","$defs":{"a":{"$id":"urn:a","$anchor":"n","type":"null"},"##
                + #""b":{"$anchor":"n"}}"#,
            "null", "1"
        ),
        (
            draft2020 + #","$id":"urn:strings","$ref":"urn:list","$defs":{"#
                + #""s":{"$dynamicAnchor":"item","type":"string"},"l":{"$id":"urn:list","#
                + ##""items":{"$dynamicRef":"#item"},"$defs":{"any":{"$dynamicAnchor":"item"}}}}"##,
            #"["a"]"#, "[1]"
        ),
        (
            draft2019
                + #","$id":"urn:small","$recursiveAnchor":true,"maxItems":1,"$ref":"urn:tree","#
                + ##""$defs":{"t":{"$id":"urn:tree","$recursiveAnchor":true,"##
                + ##""items":{"$recursiveRef":"#"}}}"##,
            "[[1]]", "[[1,2]]"
        ),
        (short, #""long""#, "1"), (draft7 + "," + short, #""long""#, "1"),
        (draft2019 + "," + short, #""a""#, #""long""#),
        (
            // Generators give each subschema an `$id` without meaning a new base URI.
            ##""items":{"$id":"/items","items":{"$ref":"#/definitions/n"}},"##
                + #""definitions":{"n":{"type":"null"}}"#,
            "[[null]]", "[[1]]"
        ),
        (#""$ref":"http://json-schema.org/draft-07/schema#""#, #"{"type":"null"}"#, #"{"type":1}"#),
        (#""uniqueItems":true"#, "[1,true,[1],[2]]", #"[{"a":[1]},{"a":[1.0]}]"#),
        (#""enum":[[100],9007199254740993]"#, "[1e2]", "9007199254740992"),
        (#""maximum":9007199254740992"#, "9007199254740992.0", "9007199254740993"),
        (#""exclusiveMinimum":-0.5"#, "-0.0", "-5e-1"),
        (#""type":"integer""#, "1e400", "1.0000000000000000001"),
        (#""$schema":"http://json-schema.org/draft-04/schema#","type":"integer""#, "1", "1.0"),
    ]

    @Test(arguments: cases) func validates(_ members: String, _ valid: String, _ invalid: String)
        throws
    {
        let schema = try JSONSchema("{\(members)}")
        try schema.check(try JSONValue(parsing: valid))
        let value = try JSONValue(parsing: invalid)
        let error = #expect(throws: DataError.self) { try schema.check(value) }
        #expect(error?.description.hasPrefix("at #") == true)
    }

    @Test func comparesThroughEmbeddedResources() throws {
        func schema(_ type: String) throws -> JSONSchema {
            try JSONSchema(
                #"{"items":{"$ref":"urn:a"},"$defs":{"a":{"$id":"urn:a","type":"\#(type)"}}}"#)
        }
        #expect(try schema("number").differences(reading: schema("integer")).isEmpty)
        #expect(
            try schema("null").differences(reading: schema("integer")).map(\.rule) == [
                "TYPE_CHANGED"
            ])
    }
}
