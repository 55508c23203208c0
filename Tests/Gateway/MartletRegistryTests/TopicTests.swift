import KafkaText
import MartletRegistry
import Testing

/// Tests that the topic's records match those of Confluent's Schema Registry byte for byte.
@Suite struct TopicTests {
    /// Records as they are in public examples of that topic.
    private static let examples: [(key: String, value: String?)] = [
        (
            #"{"keytype":"SCHEMA","subject":"Kafka-key","version":1,"magic":1}"#,
            #"{"subject":"Kafka-key","version":1,"id":1,"schema":"\"string\"","deleted":false}"#
        ),
        (
            #"{"keytype":"CONFIG","subject":"test","magic":0}"#,
            #"{"subject":"test","compatibilityLevel":"FULL_TRANSITIVE"}"#
        ),
        (
            #"{"keytype":"DELETE_SUBJECT","subject":"Kafka-key","magic":0}"#,
            #"{"subject":"Kafka-key","version":1}"#
        ),
        (#"{"keytype":"NOOP","magic":0}"#, nil),
    ]

    @Test func requestsWriteTheRecordsOfTheExamples() throws {
        var registry = TestRegistry()
        try registry.call("POST /subjects/Kafka-key/versions", schemaBody(#""string""#))
        try registry.call("PUT /config/test", #"{"compatibility":"FULL_TRANSITIVE"}"#)
        try registry.call("DELETE /subjects/Kafka-key")
        let written = registry.topic.map { record in
            [record.key, record.value ?? []].map { String(decoding: $0, as: UTF8.self) }
        }
        #expect(written == Self.examples.dropLast().map { [$0.key, $0.value ?? ""] })
    }

    @Test func replaysExampleRecords() throws {
        var registry = TestRegistry()
        for (key, value) in Self.examples { try registry.append(key, value) }
        try registry.expect("GET /subjects?deleted=true", #"["Kafka-key"]"#)
        try registry.expect("GET /subjects", "[]")
        try registry.expect("GET /config/test", #"{"compatibilityLevel":"FULL_TRANSITIVE"}"#)
    }

    @Test func encodesAllRecordTypes() throws {
        var registry = TestRegistry()
        try registry.call("PUT /mode", #"{"mode":"READWRITE"}"#)
        try registry.call("PUT /mode/:.c:", #"{"mode":"IMPORT"}"#)
        try registry.call(
            "POST /subjects/:.c:p/versions",
            schemaBody("message A {}", #","schemaType":"PROTOBUF","id":3"#))
        try registry.call("DELETE /subjects/:.c:p/versions/1")
        try registry.call("DELETE /subjects/:.c:p/versions/1?permanent=true")
        let lines = registry.topic.map { record in
            String(decoding: record.key, as: UTF8.self) + " "
                + (record.value.map { String(decoding: $0, as: UTF8.self) } ?? "-")
        }
        let schema =
            #"{"subject":":.c:p","version":1,"id":3,"schemaType":"PROTOBUF","#
            + #""schema":"\nmessage A {}\n","deleted":"#
        let key = #"{"keytype":"SCHEMA","subject":":.c:p","version":1,"magic":1} "#
        #expect(
            lines == [
                #"{"keytype":"MODE","magic":0} {"mode":"READWRITE"}"#,
                #"{"keytype":"CLEAR_SUBJECT","subject":":.c:","magic":0} {"subject":":.c:"}"#,
                #"{"keytype":"MODE","subject":":.c:","magic":0} "#
                    + #"{"subject":":.c:","mode":"IMPORT"}"#,
                #"{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0} "#
                    + #"{"tenant":"default","context":".c"}"#,
                key + schema + "false}", key + schema + "true}", key + "-",
            ])
    }

    @Test func keysOfOtherVersionsAreReplaced() throws {
        var registry = TestRegistry()
        // An older registry had members in another order, and null for all subjects.
        try registry.append(
            #"{"subject":"s","version":1,"magic":1,"keytype":"SCHEMA"}"#,
            #"{"subject":"s","version":1,"id":9,"schema":"\"int\"","deleted":false}"#)
        try registry.append(
            #"{"keytype":"CONFIG","subject":null,"magic":0}"#, #"{"compatibilityLevel":"FULL"}"#)
        try registry.call("DELETE /subjects/s/versions/1")
        try registry.call("DELETE /subjects/s/versions/1?permanent=true")
        try registry.call("DELETE /config")
        var reread = try registry.reread(isCompacted: true)
        #expect(reread.topic.isEmpty)
        try reread.expect("GET /config", #"{"compatibilityLevel":"BACKWARD"}"#)
    }

    @Test func compactionPreservesState() throws {
        var registry = TestRegistry()
        for subject in ["a", "b", ":.c:d"] {
            for type in ["int", "long", "double"] {
                try registry.call("POST /subjects/\(subject)/versions", schemaBody("\"\(type)\""))
            }
        }
        try registry.call("DELETE /subjects/a/versions/2")
        try registry.call("DELETE /subjects/b")
        try registry.call("POST /subjects/b/versions", schemaBody(#""long""#))
        try registry.call("PUT /config/a", #"{"compatibility":"NONE"}"#)
        let questions = [
            "GET /schemas?deleted=true", "GET /subjects/b/versions?deletedAsNegative=true",
            "GET /config/a", "GET /contexts", "GET /schemas/ids/2/versions",
        ]
        let expected = try questions.map { try registry.call($0).body }
        for isCompacted in [false, true] {
            var other = try registry.reread(isCompacted: isCompacted)
            #expect(try questions.map { try other.call($0).body } == expected)
        }
    }

    @Test func malformedRecordsHaveNoEffect() throws {
        var registry = TestRegistry()
        for (key, value) in [
            ("x", "{}"), (#"{"keytype":"SCHEMA","magic":1}"#, "{}"),
            (#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":2}"#, "{}"),
            (#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}"#, "{}"),
            (
                #"{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}"#,
                #"{"id":1,"schema":"","schemaType":"XML"}"#
            ),
        ] {
            #expect(throws: DataError.self, "\(key) \(value)") { try registry.append(key, value) }
        }
        try registry.append(#"{"keytype":"NEW","magic":0}"#, "{}")
        try registry.expect("GET /subjects?deleted=true", "[]")
    }
}
