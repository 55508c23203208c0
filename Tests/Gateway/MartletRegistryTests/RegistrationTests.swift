import KafkaText
import MartletRegistry
import Testing

@Suite struct RegistrationTests {
    private let one = schemaBody(#"{"type":"record","name":"R","fields":[]}"#)
    private let two = schemaBody(
        #"{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":1}]}"#)
    private let three = schemaBody(
        #"{"type":"record","name":"R","fields":[{"name":"b","type":"int"}]}"#)

    @Test func versionsAndIDsIncrease() throws {
        var registry = TestRegistry()
        try registry.expect("POST /subjects/s/versions", one, #"…"id":1,"version":1"#)
        try registry.expect("POST /subjects/s/versions", two, #"…"id":2,"version":2"#)
        try registry.expect("GET /subjects/s/versions", #"[1,2]"#)
        // The same schema keeps its version, and its id under other subjects.
        try registry.expect("POST /subjects/s/versions", one, #"…"id":1,"version":1"#)
        try registry.expect("POST /subjects/t/versions", two, #"…"id":2,"version":1"#)
        #expect(registry.topic.count == 3)
        try registry.expect(
            "GET /schemas/ids/2/versions",
            #"[{"subject":"s","version":2},{"subject":"t","version":1}]"#)
        try registry.expect("GET /schemas/ids/2/subjects", #"["s","t"]"#)
        try registry.expect("GET /subjects", #"["s","t"]"#)
        try registry.expect(
            "GET /schemas/ids/1/schema", #"{"type":"record","name":"R","fields":[]}"#)
        try registry.expect(
            "GET /schemas/ids/3", #"{"error_code":40403,"message":"Schema 3 not found"}"#,
            status: 404)
        try registry.expect("POST /subjects/s", one, #"…"subject":"s","version":1,"id":1"#)
        try registry.expect("POST /subjects/s", three, #"…"error_code":40403"#, status: 404)
        try registry.expect("POST /subjects/u", one, #"…"error_code":40401"#, status: 404)
    }

    @Test func incompatibilityErrorNamesFieldAndRule() throws {
        var registry = TestRegistry()
        try registry.call("POST /subjects/s/versions", one)
        for words in [
            "Schema being registered is incompatible", "READER_FIELD_MISSING_DEFAULT_VALUE",
            "field b of R", "{oldSchemaVersion: 1}", "{compatibility: 'BACKWARD'}",
        ] { try registry.expect("POST /subjects/s/versions", three, "…\(words)", status: 409) }
        try registry.expect(
            "POST /compatibility/subjects/s/versions/latest", three, #"{"is_compatible":false}"#)
        try registry.expect(
            "POST /compatibility/subjects/s/versions/latest?verbose=true", three,
            #"…{"is_compatible":false,"messages":["{errorType:'READER_FIELD"#)
        try registry.expect(
            "POST /compatibility/subjects/s/versions?verbose=true", two,
            #"{"is_compatible":true,"messages":[]}"#)
        try registry.expect(
            "PUT /config/s", #"{"compatibility":"NONE"}"#, #"{"compatibility":"NONE"}"#)
        try registry.expect("POST /subjects/s/versions", three, #"…"version":2"#)
    }

    @Test(arguments: [
        // Only transitive levels detect an incompatibility between non-adjacent versions.
        ("BACKWARD", true), ("BACKWARD_TRANSITIVE", false), ("FORWARD", true),
        ("FORWARD_TRANSITIVE", false), ("FULL", true), ("FULL_TRANSITIVE", false), ("NONE", true),
    ]) func enforcesCompatibilityLevel(_ level: String, _ isAllowed: Bool) throws {
        var registry = TestRegistry()
        try registry.call("PUT /config", #"{"compatibility":"NONE"}"#)
        func field(_ type: String) -> String {
            schemaBody(
                #"{"type":"record","name":"R","fields":["#
                    + #"{"name":"a","type":\#(type),"default":null}]}"#
            )
        }
        try registry.call("POST /subjects/s/versions", field(#"["null","int"]"#))
        try registry.call("POST /subjects/s/versions", one)
        try registry.call("PUT /config/s", #"{"compatibility":"\#(level)"}"#)
        try registry.expect(
            "POST /subjects/s/versions", field(#"["null","string"]"#),
            isAllowed ? #"…"version":3"# : "…MISSING_UNION_BRANCH", status: isAllowed ? 200 : 409)
    }

    @Test func reportsInvalidSchemas() throws {
        var registry = TestRegistry()
        for (body, words) in [
            ("{", "The request body is not valid JSON"), (schemaBody(""), "the schema is empty"),
            (#"{"schema":{"type":"string"}}"#, "must be a JSON string"),
            (schemaBody("{"), "JSON at byte 1"), (schemaBody(#""x""#), "unknown type"),
            (schemaBody(#""int""#, #","schemaType":"XML""#), "unknown schema type XML"),
            (
                schemaBody(#""int""#, #","references":[{"name":"a","subject":"b","version":1}]"#),
                "version 1 of subject b, which does not exist"
            ),
            (schemaBody(#""int""#, #","references":[{"name":"a"}]"#), "each reference needs a"),
            (schemaBody(#""int""#, #","id":7"#), "not in IMPORT mode"),
            (schemaBody(#""int""#, #","version":7"#), "which is 1"),
        ] {
            let response = try registry.call("POST /subjects/s/versions", body)
            #expect(response.status == (body == "{" ? 400 : 422))
            #expect(response.body.contains(words), "\(response.body)")
        }
        #expect(registry.topic.isEmpty)
    }

    @Test func referencedSchemasCannotBeDeleted() throws {
        var registry = TestRegistry()
        try registry.call(
            "POST /subjects/wing/versions",
            schemaBody(#"{"type":"enum","name":"W","symbols":["L"]}"#))
        let bird = schemaBody(
            #"{"type":"array","items":"W"}"#,
            #","references":[{"name":"W","subject":"wing","version":1}]"#)
        try registry.expect("POST /subjects/bird/versions", bird, #"…"id":2"#)
        try registry.expect("GET /subjects/wing/versions/1/referencedby", "[2]")
        try registry.expect(
            "GET /schemas/ids/2?format=resolved", #"…\"symbols\":[\"L\"]"#)
        try registry.expect("DELETE /subjects/wing", "…delete bird version 1 first", status: 422)
        try registry.expect(
            "DELETE /subjects/wing/versions/1", #"…"error_code":42206"#, status: 422)
        // The same schema with its references inlined also matches.
        let whole = schemaBody(
            #"{"type":"array","items":{"type":"enum","name":"W","symbols":["L"]}}"#)
        try registry.expect("POST /subjects/bird", whole, #"…"id":2"#)
        try registry.expect("POST /subjects/bird/versions", whole, #"…"id":2"#)
        try registry.call("DELETE /subjects/bird")
        try registry.expect("DELETE /subjects/wing", "[1]")
        // The soft-deleted schema that references it could be restored.
        try registry.expect("DELETE /subjects/wing?permanent=true", #"…42206"#, status: 422)
    }

    @Test func normalizedSchemasAreTheSame() throws {
        var registry = TestRegistry()
        let a = schemaBody(#"{"type":"int","x":1,"a":2}"#)
        let b = schemaBody(#"{"a":2,"type":"int","x":1}"#)
        try registry.expect("POST /subjects/s/versions?normalize=True", a, #"…"id":1"#)
        try registry.expect("POST /subjects/s/versions?normalize=true", b, #"…"id":1"#)
        try registry.expect("POST /subjects/s", a, #"…40403"#, status: 404)
        try registry.call("PUT /config/s", #"{"normalize":true}"#)
        try registry.expect("POST /subjects/s", a, #"…"id":1"#)
    }

    @Test func theNotationOfAnAvroDefaultIsIgnored() throws {
        func body(_ value: String, doc: String = "1.0") -> String {
            let field = #"{"name":"f","type":"double","doc":"\"\#(doc)","default":\#(value)}"#
            return schemaBody(#"{"type":"record","name":"R","fields":[\#(field)]}"#)
        }
        var registry = TestRegistry()
        try registry.expect("POST /subjects/s/versions", body("0.0001"), #"…"id":1"#)
        try registry.expect("POST /subjects/s", body("1.0E-4"), #"…"id":1"#)
        try registry.expect("POST /subjects/s/versions", body("1.0E-4"), #"…"id":1"#)
        for other in [body("1.0E-3"), body("0"), body("0.0001", doc: "1.00")] {
            try registry.expect("POST /subjects/s", other, "…40403", status: 404)
        }
    }

    @Test func contextsHaveTheirOwnIDs() throws {
        var registry = TestRegistry()
        try registry.call("POST /subjects/s/versions", one)
        try registry.expect("POST /subjects/:.c:s/versions", two, #"…"id":1"#)
        try registry.expect("POST /contexts/c/subjects/t/versions", one, #"…"id":2"#)
        try registry.expect("GET /contexts", #"[".",".c"]"#)
        try registry.expect("GET /subjects", #"[":.c:s",":.c:t","s"]"#)
        try registry.expect("GET /subjects?subjectPrefix=:.c:", #"[":.c:s",":.c:t"]"#)
        try registry.expect("GET /contexts/:.c:/subjects", #"[":.c:s",":.c:t"]"#)
        try registry.expect("GET /schemas/ids/2", #"…40403"#, status: 404)
        try registry.expect("GET /schemas/ids/2?subject=:.c:", #"…"subject":":.c:t""#)
        try registry.expect("GET /schemas/ids/2?subject=t", #"…"subject":":.c:t""#)
        try registry.expect("DELETE /contexts/.c", "…still contains the subject :.c:s", status: 422)
    }
}
