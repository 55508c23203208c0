import Foundation
import TestSupport

/// The headings and references of a Markdown file, ignoring its code blocks.
struct MarkdownPage {
    /// The top-level directories that contain tracked files.
    private static let directories = [
        "Examples", "Schemas", "Sources", "Tests", "bench", "docs", "packaging", "scripts",
        "tests-clients", "tests-packages",
    ]

    /// The paths of all Markdown files, relative to the repository's root.
    static let paths: [String] = {
        let files = FileManager.default
        var paths = (try? files.contentsOfDirectory(atPath: Repository.root.path)) ?? []
        for directory in directories {
            let names = files.subpaths(atPath: Repository.file(directory).path) ?? []
            paths += names.map { "\(directory)/\($0)" }
        }
        return paths.filter { $0.hasSuffix(".md") && !$0.contains("/.") }.sorted()
    }()

    private let lines: [Substring]

    init(_ text: String) {
        var isCode = false
        lines = text.split(separator: "\n").filter { line in
            let isFence = line.drop { $0 == " " }.hasPrefix("```")
            if isFence { isCode.toggle() }
            return !isFence && !isCode
        }
    }

    /// The anchors that GitHub generates for the headings: lower case, without punctuation, with a
    /// hyphen for each space, and with a number appended to repeated ones.
    var anchors: Set<String> {
        var anchors: Set<String> = []
        for line in lines where line.hasPrefix("#") {
            guard let heading = line.wholeMatch(of: /#{1,6} +(.*?) */)?.1 else { continue }
            let slug = heading.replacing(/\]\([^)]*\)/, with: "").lowercased()
                .filter { $0.isLetter || $0.isNumber || "-_ ".contains($0) }
                .replacing(" ", with: "-")
            var anchor = slug
            var repeats = 0
            while !anchors.insert(anchor).inserted {
                repeats += 1
                anchor = "\(slug)-\(repeats)"
            }
        }
        return anchors
    }

    /// The targets of links and images that have no URL scheme.
    var localLinks: [String] {
        let prose = parts(inBackticks: false).joined()
        let target = /(?m)(?:\]\(|(?:src|href)="|^\[[^\]\n]+\]: +)([^\s)"]+)/
        return prose.matches(of: target).map { String($0.1) }.filter { !$0.contains(":") }
    }

    /// The words in backticks that start with a top-level directory and have no placeholder.
    var repositoryPaths: [String] {
        parts(inBackticks: true).flatMap { $0.split(whereSeparator: \.isWhitespace) }
            .map { String($0.prefix { !"\":#".contains($0) }) }
            .filter { word in
                Self.directories.contains { word.hasPrefix("\($0)/") }
                    && !word.contains(where: "<*{…".contains)
            }
    }

    private func parts(inBackticks: Bool) -> [Substring] {
        lines.joined(separator: "\n").split(separator: "`", omittingEmptySubsequences: false)
            .enumerated().filter { $0.offset.isMultiple(of: 2) != inBackticks }.map(\.element)
    }
}
