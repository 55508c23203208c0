import KafkaText
import MartletRegistry
import Testing

@Suite struct LimitAndNameTests {
    private let composed = "\u{e9}"
    private let decomposed = "e\u{301}"
    private var registry = TestRegistry()

    /// Appends a version as an earlier release stored it.
    private mutating func store(
        _ subject: String, version: Int = 1, id: Int, _ text: String, _ more: String = ""
    ) throws {
        try registry.append(
            #"{"keytype":"SCHEMA","subject":"\#(subject)","version":\#(version),"magic":1}"#,
            schemaBody(text, #","id":\#(id)\#(more)"#))
    }

    private func documented(_ doc: String) -> String {
        #"{"type":"fixed","name":"F","doc":"\#(doc)","size":1}"#
    }

    @Test mutating func findsAnEditionThatWasStoredWithQuotedReservedNames() throws {
        let type = #","schemaType":"PROTOBUF""#
        try store("s", id: 7, "edition = \"2023\";\n\nmessage M {\n  reserved \"foo\";\n}\n", type)
        let body = schemaBody(#"edition = "2023"; message M { reserved foo; }"#, type)
        try registry.expect("POST /subjects/s", body, #"…"id":7"#)
        try registry.expect("POST /subjects/s/versions", body, #"…"id":7"#)
    }

    @Test mutating func subjectsAndContextsDifferByBytes() throws {
        for (first, second) in [(composed, decomposed), (":.\(composed):s", ":.\(decomposed):s")] {
            try registry.expect("PUT /mode/\(first)", #"{"mode":"READWRITE"}"#, "…READWRITE")
            try registry.expect(
                "POST /subjects/\(first)/versions", schemaBody(#""int""#), #"…"version":1"#)
            try registry.expect("GET /subjects/\(second)/versions", "…40401", status: 404)
            try registry.expect("GET /mode/\(second)", "…40409", status: 404)
            try registry.expect("PUT /config/\(first)", #"{"compatibility":"FULL"}"#, "…FULL")
            try registry.expect("GET /config/\(second)", "…40408", status: 404)
            try registry.expect(
                "POST /subjects/\(second)/versions", schemaBody(#""null""#), #"…"version":1"#)
        }
        #expect(try JSONValue(parsing: registry.call("GET /contexts").body).array?.count == 3)
    }

    @Test mutating func schemasDifferByBytes() throws {
        try registry.expect(
            "POST /subjects/s/versions", schemaBody(documented(composed)), #"…"id":1"#)
        try registry.expect(
            "POST /subjects/s/versions", schemaBody(documented(decomposed)), #"…"id":2"#)
    }

    @Test mutating func schemasStoredUnderOneIDStillLoad() throws {
        try store("a", id: 1, documented(composed))
        try store("b", id: 1, documented(decomposed))
        try registry.expect("GET /subjects/b/versions", "[1]")
        try registry.expect(
            "POST /subjects/c/versions", schemaBody(documented(decomposed)), #"…"id":1"#)
    }

    @Test mutating func storedReferencesInAnotherSpellingStillResolve() throws {
        let references = #","references":[{"name":"F","subject":"\#(decomposed)","version":1}]"#
        try store(composed, id: 1, documented("d"))
        try store("user", id: 2, #"["F"]"#, references)
        try registry.expect("GET /schemas/ids/2/schema?format=resolved", "[\(documented("d"))]")
        try registry.expect("DELETE /subjects/\(composed)", "…42206", status: 422)
        try registry.expect(
            "POST /subjects/new/versions", schemaBody(#"["F"]"#, references), "…register it first",
            status: 422)
    }

    @Test mutating func aStoredSchemaBeyondALimitFailsOnlyRequestsThatParseIt() throws {
        let text = "option (a)\(String(repeating: ".b", count: 200)) = 1;"
        let type = #","schemaType":"PROTOBUF""#
        try store("s", id: 1, text, type)
        try registry.expect("GET /schemas/ids/1/schema", text)
        try registry.expect("GET /schemas/ids/1?format=serialized", "…depth limit", status: 422)
        try registry.expect("PUT /config/s", #"{"compatibility":"NONE"}"#, "…NONE")
        try registry.expect(
            "POST /subjects/s/versions", schemaBody("message M {}", type), #"…"version":2"#)
    }

    @Test mutating func rejectsNumbersThatWouldOverflow() throws {
        try store("s", version: .max, id: .max, #""int""#)
        try registry.expect(
            "POST /subjects/s/versions", schemaBody(#""long""#), "…has reached the maximum version",
            status: 422
        )
        try registry.expect(
            "POST /subjects/t/versions", schemaBody(#""long""#), "…50001", status: 500)
        try registry.expect("PUT /mode/u", #"{"mode":"IMPORT"}"#, "…IMPORT")
        try registry.expect(
            "POST /subjects/u/versions", schemaBody(#""long""#, #","id":2147483648"#), "…too large",
            status: 422)
        try registry.expect(
            "POST /subjects/u/versions", schemaBody(#""long""#, #","id":2147483647"#), "…2147483647"
        )
    }

    @Test mutating func rejectsAnUnreadableNormalizedForm() throws {
        let body = schemaBody("option (a).b.1x = 1;", #","schemaType":"PROTOBUF""#)
        try registry.expect(
            "POST /subjects/s/versions?normalize=true", body, "…without normalize", status: 422)
    }

    @Test mutating func limitsReferences() throws {
        try store("base", id: 1, "true", #","schemaType":"JSON""#)
        for (count, status) in [(1000, 200), (1001, 422)] {
            let list = (0..<count).map { #"{"name":"r\#($0)","subject":"base","version":1}"# }
            let more = #","schemaType":"JSON","references":[\#(list.joined(separator: ","))]"#
            #expect(
                try registry.call("POST /subjects/s/versions", schemaBody("{}", more)).status
                    == status)
        }
    }
}
