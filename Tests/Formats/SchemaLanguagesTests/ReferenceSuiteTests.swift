import Foundation
import KafkaText
import SchemaLanguages
import Testing

/// Compares with the results of other implementations.
@Suite struct ReferenceSuiteTests {
    /// `AVRO_PAIRS` may name a larger output of `Golden/AvroPairs.java`.
    @Test func avroVerdictsAreThoseOfTheJavaLibrary() throws {
        let path = ProcessInfo.processInfo.environment["AVRO_PAIRS"] ?? golden("avro-pairs.jsonl")
        let lines = try contents(of: path).split(separator: 0x0a)
        #expect(lines.count >= 400)
        for line in lines {
            let pair = try #require(try JSONValue(parsing: Array(line)).array)
            let reader = try AvroSchema(pair[1].description)
            let writer = try AvroSchema(pair[2].description)
            let found = try reader.differences(reading: writer)
            #expect(found.isEmpty == pair[0].boolean, "\(pair[1]) reads \(pair[2])")
        }
    }

    /// A checkout of github.com/json-schema-org/JSON-Schema-Test-Suite.
    private static let suite = ProcessInfo.processInfo.environment["JSON_SCHEMA_TEST_SUITE"]

    /// Runs the required tests, and the optional ones except for formats and content encodings. The
    /// suite's remote documents are passed as references.
    @Test(
        .enabled(if: suite != nil),
        arguments: [
            ("draft4", "http://json-schema.org/draft-04/schema#"),
            ("draft6", "http://json-schema.org/draft-06/schema#"),
            ("draft7", "http://json-schema.org/draft-07/schema#"),
            ("draft2019-09", "https://json-schema.org/draft/2019-09/schema"),
            ("draft2020-12", "https://json-schema.org/draft/2020-12/schema"),
        ])
    func passesTheJSONSchemaTestSuite(_ draft: String, _ metaschema: String) throws {
        let root = try #require(Self.suite)
        func files(_ directory: String) throws -> [String] {
            try FileManager.default.subpathsOfDirectory(atPath: "\(root)/\(directory)")
                .filter { $0.hasSuffix(".json") }.sorted()
        }
        let remotes = try files("remotes").map {
            SchemaImport(
                name: "http://localhost:1234/\($0)", text: try text(of: "\(root)/remotes/\($0)"))
        }
        var counts = (required: 0, optional: 0)
        for file in try files("tests/\(draft)")
        where !file.hasPrefix("optional/format") && file != "optional/content.json" {
            let groups = try JSONValue(parsing: try contents(of: "\(root)/tests/\(draft)/\(file)"))
            for group in groups.array ?? [] {
                var json = try #require(group["schema"])
                if var object = json.object, object["$schema"] == nil {
                    object["$schema"] = .string(metaschema)
                    json = .object(object)
                }
                let imports = json.description.contains("localhost:1234") ? remotes : []
                let schema = Result { try JSONSchema(json.description, imports: imports) }
                for test in group["tests"]?.array ?? [] {
                    let name =
                        "\(file): \(group["description"] ?? ""): \(test["description"] ?? "")"
                    #expect(throws: Never.self, "\(name)") { try schema.get() }
                    let result = Result { try schema.get().check(test["data"] ?? .null) }
                    #expect(
                        ((try? result.get()) != nil) == test["valid"]?.boolean, "\(name): \(result)"
                    )
                    if file.hasPrefix("optional") {
                        counts.optional += 1
                    } else {
                        counts.required += 1
                    }
                }
            }
        }
        #expect(counts.required > 500)
        print("\(draft): \(counts.required) required and \(counts.optional) optional cases")
    }
}
