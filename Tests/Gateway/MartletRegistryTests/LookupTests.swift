import KafkaText
import MartletRegistry
import SchemaLanguages
import Testing

/// Lookups across modes, contexts and aliases.
@Suite struct LookupTests {
    private let int = schemaBody(#""int""#)
    private let string = schemaBody(#""string""#)

    @Test(arguments: ["IMPORT", "READONLY"]) func producersFindTheirSchemaInEveryMode(
        _ mode: String
    ) throws {
        var registry = TestRegistry()
        try registry.call("POST /subjects/s/versions", int)
        try registry.call("PUT /mode?force=true", #"{"mode":"\#(mode)"}"#)
        try registry.expect("POST /subjects/s/versions", int, #"…"id":1"#)
        try registry.expect("POST /subjects/s/versions", string, "…42205", status: 422)
        try registry.expect("PUT /mode", #"{"mode":null}"#, "{}")
        try registry.expect("GET /mode", #"{"mode":"READWRITE"}"#)
    }

    @Test func onlyTheGlobalContextForwards() throws {
        var registry = TestRegistry()
        try registry.expect("PUT /mode", #"{"mode":"FORWARD"}"#, "…42204", status: 422)
        try registry.call("PUT /mode/:.__GLOBAL:", #"{"mode":"FORWARD"}"#)
        try registry.expect(
            "POST /subjects/s/versions", schemaBody(#""int""#, #","id":9"#), #"…"id":9"#)
    }

    @Test func theSubjectSelectsTheContextOfAnID() throws {
        var registry = TestRegistry()
        try registry.call("POST /subjects/counts-value/versions", int)
        try registry.call("POST /subjects/:.staging:birds-value/versions", string)
        for (subject, text) in [
            ("", #""int""#), ("other-value", #""int""#), ("birds-value", #""string""#),
            (":.staging:birds-value", #""string""#),
        ] {
            let handle = try registry.state.handle(id: 1, subject: subject)
            #expect(try registry.state.parse(handle, budget: SchemaBudget()).canonicalText == text)
            try registry.expect("GET /schemas/ids/1/schema?subject=\(subject)", text)
        }
        try registry.expect("GET /subjects/birds-value/versions/1", #"…":.staging:birds-value""#)
        try registry.expect("POST /subjects/birds-value", string, #"…":.staging:birds-value""#)
    }

    @Test func listsAliases() throws {
        var registry = TestRegistry()
        try registry.call("POST /subjects/birds/versions", int)
        try registry.expect("PUT /config/fowl", #"{"alias":"birds"}"#, #"{"alias":"birds"}"#)
        try registry.expect("GET /schemas?subjectPrefix=f", "[]")
        try registry.expect("GET /schemas?subjectPrefix=f&aliases=true", #"…"aliases":["fowl"]"#)
        try registry.expect("GET /schemas/ids/1?subject=fowl", #"…"subject":"birds""#)
    }

    @Test func theDefaultLevelAppliesUntilOneIsConfigured() throws {
        var registry = TestRegistry(defaultLevel: .none)
        try registry.call("POST /subjects/s/versions", int)
        try registry.expect("POST /subjects/s/versions", string, #"…"version":2"#)
        try registry.expect("GET /config", #"{"compatibilityLevel":"NONE"}"#)
        try registry.call("PUT /config", #"{"compatibility":"FULL"}"#)
        try registry.expect(
            "POST /subjects/s/versions", schemaBody(#""long""#), "…409", status: 409)
    }
}
