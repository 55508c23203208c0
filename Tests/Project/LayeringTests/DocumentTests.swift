import Foundation
import Testing

/// Checks that the documentation refers only to things that exist in the source tree.
@Suite struct DocumentTests {
    private static let documents: [String] =
        ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"]
        + markdown(in: "docs") + markdown(in: "docs/adr")

    private static func markdown(in folder: String) -> [String] {
        let path = SourceTree.root.appendingPathComponent(folder).path
        let names = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
        return names.filter { $0.hasSuffix(".md") }.sorted().map { "\(folder)/\($0)" }
    }

    @Test(arguments: documents)
    func linksLeadToFiles(_ document: String) throws {
        let text = try SourceTree.text(document)
        let folder = SourceTree.root.appendingPathComponent(document).deletingLastPathComponent()
        for match in text.matches(of: /\]\(([^)#\s]+)[^)]*\)/) {
            let target = String(match.output.1)
            guard !target.contains("://") else { continue }
            let path = folder.appendingPathComponent(target).standardizedFileURL.path
            #expect(FileManager.default.fileExists(atPath: path), "\(document): \(target)")
        }
    }

    @Test(arguments: documents)
    func noMergeIsLeftHalfDone(_ document: String) throws {
        for line in try SourceTree.text(document).split(separator: "\n") {
            let isMark = line.hasPrefix("<<<<<<< ") || line.hasPrefix(">>>>>>> ")
            #expect(!isMark, "\(document): \(line)")
        }
    }

    /// Operators search the page for printed messages, so each message on it must still exist in
    /// the sources.
    @Test func theMessagesOfTheManualArePrinted() throws {
        let printed = NSString(string: Self.literals)
        let errors = try SourceTree.text("Schemas/errors.schema")
        for line in try SourceTree.text("docs/operations/messages.md").split(separator: "\n") {
            if let message = line.firstMatch(of: /^\| `([^`]+)` \|/)?.output.1 {
                for part in message.split(separator: "…") {
                    let text = part.trimmingCharacters(in: .whitespaces)
                    let place = printed.range(of: text, options: .literal)
                    #expect(place.location != NSNotFound, "nobody prints '\(text)'")
                }
            } else if let codes = line.firstMatch(of: /^\| ([A-Z_]+(?:, [A-Z_]+)*) \|/)?.output.1 {
                for code in codes.split(separator: ", ") {
                    #expect(errors.contains(" \(code) "), "\(code) is no error code")
                }
            }
        }
    }

    /// The sources, with string literals that are concatenated across lines joined.
    private static var literals: String {
        let text = SourceTree.sources.filter { !$0.isGenerated }.map(\.text).joined()
        var joined = ""
        for part in text.components(separatedBy: "\"\n") {
            let rest = part.drop { $0 == " " }
            joined += rest.hasPrefix("+ \"") ? String(rest.dropFirst(3)) : "\"\n" + part
        }
        return joined.replacingOccurrences(of: "\\\"", with: "\"")
    }

    @Test func theReadmesFirstProgramIsOneThatIsBuilt() throws {
        let program = try SourceTree.text("Examples/Newcomer/main.swift")
        #expect(program.split(separator: "\n").count < 15)
        #expect(try SourceTree.text("README.md").contains("```swift\n\(program)```"))
    }
}
