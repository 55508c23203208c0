import Foundation
import TestSupport
import Testing

/// Checks that the documentation refers only to things that exist in the source tree.
@Suite struct DocumentTests {
    private static let documents = MarkdownPage.paths

    @Test func findsPagesInNestedDirectories() {
        #expect(Self.documents.contains("README.md"))
        #expect(Self.documents.contains("docs/guides/streams.md"))
        #expect(Self.documents.contains { $0.contains(".docc/") })
    }

    @Test(arguments: documents)
    func linksImagesAndAnchorsResolve(_ document: String) throws {
        let directory = Repository.file(document).deletingLastPathComponent()
        for link in try MarkdownPage(SourceTree.text(document)).localLinks {
            let path = link.prefix { $0 != "#" }
            let file = path.isEmpty ? Repository.file(document) : directory.appending(path: path)
            try expectExists(file, anchor: link.dropFirst(path.count + 1), "\(document): \(link)")
        }
    }

    @Test(arguments: documents)
    func repositoryPathsInBackticksExist(_ document: String) throws {
        for path in try MarkdownPage(SourceTree.text(document)).repositoryPaths {
            try expectExists(Repository.file(path), anchor: "", "\(document): \(path)")
        }
    }

    @Test func pagesNamedInSwiftFilesExist() throws {
        let reference = /([\w\/-]+\.md)(?:#([\w-]+))?/
        for file in SourceTree.written {
            let parts = file.text.components(separatedBy: "docs/")
            // A slash before the directory means that it is part of a URL.
            for (before, after) in zip(parts, parts.dropFirst()) where !before.hasSuffix("/") {
                guard let match = after.prefixMatch(of: reference) else { continue }
                try expectExists(
                    Repository.file("docs/\(match.1)"), anchor: match.2 ?? "",
                    "\(file.path): docs/\(match.0)")
            }
        }
    }

    @Test func derivesAnchorsAsGitHubDoes() {
        let page = MarkdownPage(
            """
            # Start, memory & `min.insync_replicas`
            ## Limits
            ## Limits
            ### [KIP-848](a.md) groups
            ```sh
            # a comment
            ```
            """)
        let expected = ["start-memory--mininsync_replicas", "limits", "limits-1", "kip-848-groups"]
        #expect(page.anchors == Set(expected))
    }

    @Test func extractsLinksAndPathsOutsideCodeBlocks() {
        let page = MarkdownPage(
            """
            [a](a.md#b "title") ![c](c.png) <img src="d.png"> [e](https://e.example) `f[0](g)`
            `scripts/fuzz TARGET`, `Sources/<Layer>`, `bin/martlet`
            [h]: h.md
            ```
            [i](i.md) `Tests/Missing`
            ```
            """)
        #expect(page.localLinks == ["a.md#b", "c.png", "d.png", "h.md"])
        #expect(page.repositoryPaths == ["scripts/fuzz"])
    }

    private func expectExists(_ file: URL, anchor: Substring, _ reference: String) throws {
        let exists = FileManager.default.fileExists(atPath: file.standardized.path)
        #expect(exists, "\(reference): no such file")
        guard exists, !anchor.isEmpty, file.pathExtension == "md" else { return }
        let page = try MarkdownPage(String(contentsOf: file.standardized, encoding: .utf8))
        let hasAnchor = page.anchors.contains(String(anchor))
        #expect(hasAnchor, "\(reference): no such heading")
    }

    @Test(arguments: documents)
    func hasNoConflictMarkers(_ document: String) throws {
        for line in try SourceTree.text(document).split(separator: "\n") {
            let isMark = line.hasPrefix("<<<<<<< ") || line.hasPrefix(">>>>>>> ")
            #expect(!isMark, "\(document): \(line)")
        }
    }

    /// Operators search the page for printed messages, so each message on it must still exist in
    /// the sources.
    @Test func documentedMessagesExistInSources() throws {
        let printed = NSString(string: Self.literals)
        let errors = try SourceTree.text("Schemas/errors.schema")
        for line in try SourceTree.text("docs/operations/messages.md").split(separator: "\n") {
            if let message = line.firstMatch(of: /^\| `([^`]+)` \|/)?.output.1 {
                for part in message.split(separator: "…") {
                    let text = part.trimmingCharacters(in: .whitespaces)
                    let match = printed.range(of: text, options: .literal)
                    #expect(match.location != NSNotFound, "no source contains '\(text)'")
                }
            } else if let codes = line.firstMatch(of: /^\| ([A-Z_]+(?:, [A-Z_]+)*) \|/)?.output.1 {
                for code in codes.split(separator: ", ") {
                    #expect(errors.contains(" \(code) "), "\(code) is not a Kafka error code")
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

    @Test func readmeProgramMatchesExample() throws {
        let program = try SourceTree.text("Examples/Newcomer/main.swift")
        #expect(program.split(separator: "\n").count < 15)
        #expect(try SourceTree.text("README.md").contains("```swift\n\(program)```"))
    }
}
