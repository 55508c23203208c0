import KafkaText
import MartletRegistry
import Testing

@Suite struct DeletionAndSettingsTests {
    private func registry(_ count: Int = 2) throws -> TestRegistry {
        var registry = TestRegistry()
        for version in 0..<count {
            try registry.call(
                "POST /subjects/s/versions",
                schemaBody(#"{"type":"enum","name":"E","symbols":["A"],"v":\#(version)}"#))
        }
        return registry
    }

    @Test func versionsAreDeletedInTwoSteps() throws {
        var registry = try registry()
        try registry.expect("DELETE /subjects/s/versions/1?permanent=true", "…40407", status: 404)
        try registry.expect("DELETE /subjects/s/versions/1", "1")
        try registry.expect("DELETE /subjects/s/versions/1", "…40406", status: 404)
        try registry.expect("GET /subjects/s/versions", "[2]")
        try registry.expect("GET /subjects/s/versions?deleted=true", "[1,2]")
        try registry.expect("GET /subjects/s/versions?deletedOnly=true", "[1]")
        try registry.expect("GET /subjects/s/versions?deletedAsNegative=true", "[-1,2]")
        try registry.expect("GET /subjects/s/versions/1", "…40402", status: 404)
        try registry.expect("GET /subjects/s/versions/1?deleted=true", #"…"deleted":true"#)
        // Messages that were written with it can still be read.
        try registry.expect("GET /schemas/ids/1", #"…"schema":"#)
        try registry.expect("DELETE /subjects/s/versions/1?permanent=true", "1")
        try registry.expect("GET /schemas/ids/1", "…40403", status: 404)
        try registry.expect("DELETE /subjects/s/versions/latest", "2")
        try registry.expect("DELETE /subjects/s/versions/latest?permanent=true", "2")
        try registry.expect("GET /subjects/s/versions", "…40401", status: 404)
    }

    @Test func subjectsAreDeletedInTwoSteps() throws {
        var registry = try registry()
        try registry.call("PUT /config/s", #"{"compatibility":"FULL"}"#)
        try registry.expect("DELETE /subjects/s?permanent=true", "…40405", status: 404)
        try registry.expect("DELETE /subjects/s", "[1,2]")
        try registry.expect("DELETE /subjects/s", "…40404", status: 404)
        try registry.expect("GET /subjects", "[]")
        try registry.expect("GET /subjects?deleted=true", #"["s"]"#)
        // Registering the schema again creates a new version with its old id.
        try registry.expect(
            "POST /subjects/s/versions",
            schemaBody(#"{"type":"enum","name":"E","symbols":["A"],"v":0}"#),
            #"…"id":1,"version":3"#)
        try registry.expect("GET /subjects/s/versions?deleted=true", "[2,3]")
        try registry.call("DELETE /subjects/s")
        try registry.expect("DELETE /subjects/s?permanent=true", "[2,3]")
        try registry.expect("GET /config/s", "…40408", status: 404)
        // Ids are not used again.
        try registry.expect("POST /subjects/t/versions", schemaBody(#""int""#), #"…"id":3"#)
        try registry.expect("DELETE /subjects/u", "…40401", status: 404)
    }

    @Test func subjectSettingsOverrideGlobalOnes() throws {
        var registry = try registry(1)
        try registry.expect("GET /config", #"{"compatibilityLevel":"BACKWARD"}"#)
        try registry.expect("GET /config/s", "…40408", status: 404)
        try registry.call("PUT /config", #"{"compatibility":"full"}"#)
        try registry.expect("GET /config/s?defaultToGlobal=true", #"{"compatibilityLevel":"FULL"}"#)
        try registry.call("PUT /config/s", #"{"compatibility":"FORWARD","normalize":true}"#)
        try registry.call("PUT /config/s", #"{"compatibility":"NONE"}"#)
        try registry.expect("GET /config/s", #"{"normalize":true,"compatibilityLevel":"NONE"}"#)
        try registry.expect("DELETE /config/s", #"{"normalize":true,"compatibilityLevel":"NONE"}"#)
        try registry.expect("DELETE /config/s", "…40401", status: 404)
        try registry.expect("PUT /config", #"{"compatibility":"SOME"}"#, "…42203", status: 422)
        try registry.call("DELETE /config")
        try registry.expect("GET /config", #"{"compatibilityLevel":"BACKWARD"}"#)
    }

    @Test func modesRestrictChanges() throws {
        var registry = try registry(1)
        let schema = schemaBody(#""int""#)
        try registry.expect("GET /mode", #"{"mode":"READWRITE"}"#)
        try registry.call("PUT /mode", #"{"mode":"READONLY"}"#)
        try registry.expect(
            "POST /subjects/t/versions", schema, "…is in READONLY mode", status: 422)
        try registry.expect("DELETE /subjects/s", "…42205", status: 422)
        try registry.call("PUT /mode/t", #"{"mode":"READWRITE"}"#)
        try registry.expect("POST /subjects/t/versions", schema, #"…"id":2"#)
        try registry.call("PUT /mode", #"{"mode":"READONLY_OVERRIDE"}"#)
        try registry.expect("DELETE /subjects/t", "…READONLY_OVERRIDE", status: 422)
        try registry.expect("DELETE /mode", #"{"mode":"READONLY_OVERRIDE"}"#)
        try registry.expect("GET /mode/s", "…40409", status: 404)
        try registry.expect("PUT /mode", #"{"mode":"x"}"#, "…42204", status: 422)
    }

    @Test func schemasAreImportedWithTheirIDs() throws {
        var registry = try registry(1)
        try registry.expect("PUT /mode", #"{"mode":"IMPORT"}"#, "…existing subjects", status: 422)
        try registry.call("PUT /mode/t", #"{"mode":"IMPORT"}"#)
        let schema = schemaBody(#""int""#, #","id":40,"version":7"#)
        try registry.expect("POST /subjects/t/versions", schema, #"…"id":40,"version":7"#)
        try registry.expect(
            "POST /subjects/t/versions", schemaBody(#""long""#, #","id":40,"version":8"#),
            "…already belongs to", status: 422)
        try registry.expect(
            "POST /subjects/t/versions", schemaBody(#""long""#), "…requires an \\\"id\\\"",
            status: 422)
        try registry.expect("DELETE /mode/t", #"{"mode":"IMPORT"}"#)
        try registry.expect("POST /subjects/u/versions", schemaBody(#""long""#), #"…"id":41"#)
    }

    @Test func rejectsUnknownPathsAndMethods() throws {
        var registry = try registry(1)
        for (line, status) in [
            ("GET /x", 404), ("GET /subjects/s/x", 404), ("PUT /subjects", 405),
            ("POST /schemas/types", 405), ("GET /subjects/s/versions/0", 422),
            ("GET /subjects/s/versions/x", 422), ("GET /schemas/ids/x", 404),
            ("GET /config/a/b", 404), ("GET /subjects/s/versions/1/schema/x", 404),
        ] { #expect(try registry.call(line).status == status, "\(line)") }
        try registry.expect("GET /", "{}")
        try registry.expect("GET /schemas/types", #"["AVRO","JSON","PROTOBUF"]"#)
        try registry.expect("GET /v1/metadata/id", #"…"kafka-cluster":"c""#)
        try registry.expect("GET /v1/metadata/version", #"…"version":"#)
    }
}
