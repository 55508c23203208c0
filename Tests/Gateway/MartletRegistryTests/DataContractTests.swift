import KafkaText
import MartletRegistry
import SchemaLanguages
import Testing

/// Metadata, rules and tags.
@Suite struct DataContractTests {
    private static let person =
        #"{"type":"record","name":"Person","namespace":"hr","#
        + #""fields":[{"name":"name","type":"string"}]}"#
    private let hide = #"{"domainRules":[{"name":"hide","type":"ENCRYPT","tags":["PII"]}]}"#

    private func body(_ more: String = "") -> String { schemaBody(Self.person, more) }

    private func tags(_ path: String, _ kind: String, _ tag: String) -> String {
        #"[{"schemaEntity":{"entityPath":"\#(path)","entityType":"\#(kind)"},"tags":["\#(tag)"]}]"#
    }

    @Test func registrationReturnsTheRulesThatSettingsAdd() throws {
        var registry = TestRegistry()
        try registry.call("PUT /config/s", #"{"defaultRuleSet":\#(hide)}"#)
        for _ in 0..<2 {
            let response = try JSONValue(
                parsing: try registry.call("POST /subjects/s/versions", body()).body)
            #expect(
                response["version"] == .integer(1) && response["schema"] == .string(Self.person))
            #expect(response["ruleSet"]?["domainRules"]?.array?.first?["mode"] == "WRITEREAD")
        }
        try registry.expect("GET /schemas?ruleType=ENCRYPT", #"…"subject":"s""#)
        try registry.expect("GET /schemas?ruleType=CEL", "[]")
        let handle = try registry.state.handle(id: 1)
        let error = #expect(throws: RegistryError.self) { try handle.checkHasNoWriteRules() }
        #expect(error?.message.contains("rule 'hide'") == true)
    }

    @Test(arguments: [#""mode":"READ""#, #""disabled":true"#])
    func rulesThatDoNotRunOnWritesAllowProducing(_ member: String) throws {
        var registry = TestRegistry()
        try registry.call(
            "POST /subjects/s/versions",
            body(#","ruleSet":{"domainRules":[{"name":"r","type":"CEL",\#(member)}]}"#))
        try registry.state.handle(id: 1).checkHasNoWriteRules()
    }

    @Test(arguments: [
        (#"{"domainRules":[{"type":"CEL"}]}"#, 422, "has the name ''"),
        (#"{"domainRules":[{"name":"a b","type":"CEL"}]}"#, 422, "has the name 'a b'"),
        (#"{"domainRules":[{"name":"a"}]}"#, 422, "needs a"),
        (#"{"migrationRules":[{"name":"a","type":"T"}]}"#, 422, "use UPGRADE"),
        (#"{"domainRules":[{"name":"a","type":"T","kind":"CHECK"}]}"#, 422, "use TRANSFORM"),
        (#"{"domainRules":[{"name":"a","type":"T"},{"name":"a","type":"T"}]}"#, 422, "two rules"),
        (
            #"{"domainRules":[{"name":"a","type":"T","mode":"READ","onFailure":"A,B"}]}"#, 422,
            "two actions"
        ),
        (#"{"enableAt":"SERVER"}"#, 422, "only clients execute rules"),
        (#"{"domainRules":{}}"#, 400, "must be an array"),
        (#"{"domainRules":[{"name":"a","type":"T","params":{"p":[]}}]}"#, 400, "must be a string"),
    ]) func rejectsInvalidRuleSets(_ rules: String, _ status: Int, _ words: String) throws {
        var registry = TestRegistry()
        try registry.expect(
            "POST /subjects/s/versions", body(",\"ruleSet\":\(rules)"), "…\(words)", status: status)
        try registry.expect(
            "PUT /config", "{\"overrideRuleSet\":\(rules)}", "…\(words)", status: status)
        #expect(registry.topic.isEmpty)
    }

    @Test(arguments: [(256, 200), (257, 422)]) func limitsRuleNames(_ length: Int, _ status: Int)
        throws
    {
        var registry = TestRegistry()
        let rules = hide.replacing("hide", with: String(repeating: "r", count: length))
        #expect(try registry.call("PUT /config", "{\"defaultRuleSet\":\(rules)}").status == status)
    }

    @Test(arguments: [
        #"{"normalize":"yes"}"#, #"{"alias":[]}"#, #"{"defaultMetadata":{"tags":{"a":"b"}}}"#,
    ]) func storesNoSettingThatOtherRegistriesCannotRead(_ body: String) throws {
        var registry = TestRegistry()
        try registry.expect("PUT /config", body, "…must be", status: 400)
    }

    @Test func defaultsThatAClientSpellsOutMakeNoNewVersion() throws {
        var registry = TestRegistry()
        try registry.call("POST /subjects/s/versions", body(#","metadata":{},"ruleSet":\#(hide)"#))
        let spelled = hide.replacing(
            #""tags""#, with: #""disabled":false,"params":{},"doc":null,"tags""#)
        try registry.expect(
            "POST /subjects/s/versions", body(#","metadata":{"tags":{}},"ruleSet":\#(spelled)"#),
            #"…"id":1,"version":1"#)
    }

    @Test func anExplicitVersionRepeatsASchema() throws {
        var registry = TestRegistry()
        try registry.call("POST /subjects/s/versions", body())
        try registry.expect(
            "POST /subjects/s/versions", body(#","version":2"#), #"…"confluent:version":"2""#)
        try registry.expect(
            "POST /subjects/s/versions", body(#","version":-1"#), #"…"id":2,"version":2"#)
        try registry.expect("POST /subjects/s/versions", body(), #"…"id":1,"version":1"#)
        // A request without a schema changes the metadata of the latest one.
        try registry.expect(
            "POST /subjects/s/versions", #"{"metadata":{"properties":{"a":1}}}"#, #"…"a":"1""#)
        try registry.expect("GET /subjects/s/versions/3/schema", Self.person)
    }

    @Test(arguments: [
        ("AVRO", person, "hr.Person.name", #""confluent:tags\":[\"PII\"]"#),
        (
            "JSON", #"{"properties":{"a":{"items":{"properties":{"b":{}}}}}}"#,
            "object.a.array.object.b", "PII"
        ),
        (
            "PROTOBUF", "package p; message M { message N { optional int32 a = 1; } }", "M.N.a",
            "confluent/meta.proto"
        ),
    ]) func addsFindsAndRemovesTags(_ type: String, _ text: String, _ path: String, _ words: String)
        throws
    {
        var registry = TestRegistry()
        let pii = tags(path, "sr_field", "PII")
        try registry.call(
            "POST /subjects/s/versions", schemaBody(text, #","schemaType":"\#(type)""#))
        try registry.expect(
            "POST /subjects/s/versions/1/tags", "{\"tagsToAdd\":\(pii)}", "…\(words)")
        try registry.expect("GET /subjects/s/versions/2?findTags=*", "…\"schemaTags\":\(pii)")
        try registry.expect("GET /schemas/ids/2?findTags=OTHER", #"…"schemaTags":[]"#)
        try registry.expect(
            "POST /subjects/s/versions",
            schemaBody(text, #","schemaType":"\#(type)","version":3,"propagateSchemaTags":true"#),
            "…\(words)")
        try registry.expect(
            "POST /subjects/s/versions/latest/tags", "{\"tagsToRemove\":\(pii)}", #"…"version":4"#)
        try registry.expect("GET /subjects/s/versions/4?findTags=*", #"…"schemaTags":[]"#)
        try registry.expect(
            "POST /subjects/s/versions/1/tags", "{\"tagsToAdd\":\(tags("x.y", "sr_record", "T"))}",
            "…no record at the path 'x.y'", status: 422)
    }

    @Test func enforcesReservedFields() throws {
        var registry = TestRegistry()
        func reserving(_ names: String) -> String {
            body(#","metadata":{"properties":{"confluent:reserved":"\#(names)"}}"#)
        }
        try registry.call("PUT /config", #"{"validateFields":true,"compatibility":"NONE"}"#)
        try registry.expect(
            "POST /subjects/s/versions", reserving("age, name"), "…reserved field name", status: 409
        )
        try registry.expect("POST /subjects/s/versions", reserving("age"), #"…"version":1"#)
        try registry.expect(
            "POST /subjects/s/versions", reserving("size"), "…reserved field age", status: 409)
    }
}
