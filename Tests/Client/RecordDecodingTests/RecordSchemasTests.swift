import Foundation
import TestSupport
import Testing

@testable import RecordDecoding

@Suite struct RecordSchemasTests {
    @Test func generatedSchemasAreUpToDate() throws {
        let package = Repository.root
        let text = try RecordSchemasFile.text(package.appendingPathComponent("Schemas"))
        if ProcessInfo.processInfo.environment["REWRITE"] == "1" {
            let target = "Sources/Client/RecordDecoding/Generated/RecordSchemas.swift"
            try RecordSchemasFile.source(text).write(
                to: package.appendingPathComponent(target), atomically: true, encoding: .utf8)
        }
        #expect(RecordSchemas.text == text.dropLast(), "run this test with REWRITE=1")
        for schema in RecordSchema.parse(RecordSchemas.text) {
            #expect(schema.versions.low >= 0 && !schema.name.isEmpty)
            for name in schema.fields.compactMap(\.type.structName) {
                #expect(schema.structs[name] != nil, "\(schema.name) lacks \(name)")
            }
        }
    }
}

/// Generates `RecordSchemas.swift`.
enum RecordSchemasFile {
    private static let folders = [
        "consumer", "control", "group-coordinator", "metadata", "share-coordinator", "storage",
        "transaction-coordinator",
    ]

    /// All record schemas without comments. Martlet's own tags are omitted, so that the tools print
    /// what Kafka's print.
    static func text(_ schemas: URL) throws -> String {
        var text = ""
        for folder in folders {
            let directory = schemas.appendingPathComponent(folder).path
            let names = try FileManager.default.contentsOfDirectory(atPath: directory).sorted()
            for name in names where name.hasSuffix(".schema") {
                let file = try String(contentsOfFile: directory + "/" + name, encoding: .utf8)
                for line in file.split(separator: "\n") {
                    var code = line[..<(line.firstRange(of: "//")?.lowerBound ?? line.endIndex)]
                    while code.last == " " { code.removeLast() }
                    if !code.isEmpty, !code.contains(" tag 10000") { text += code + "\n" }
                }
            }
        }
        return text
    }

    static func source(_ text: String) -> String {
        let lines = text.split(separator: "\n").map { "        \($0)\n" }.joined()
        return """
            // Generated from Schemas/ by the test RecordSchemasTests (REWRITE=1): do not edit.
            // swift-format-ignore-file

            /// The record types that `dump-log` prints, in the notation of `Schemas/`.
            enum RecordSchemas {
                static let text = #\"""

            """ + lines + "        \"\"\"#\n}\n"
    }
}
