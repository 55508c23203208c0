import Foundation
import TestSupport

/// One Swift file of the repository, as its text and as its code alone.
struct SourceFile: Sendable {
    /// Path from the repository's root, `Sources/Base/KafkaWire/WireReader.swift`.
    let path: String
    let text: String
    /// The text with comments and the contents of string literals blanked out; lines stay.
    let code: String
    /// The modules that the file imports.
    let imports: Set<String>

    var name: String { String(path.split(separator: "/").last ?? "") }
    /// The folder below `Sources` or `Tests`.
    var layer: String { String(path.split(separator: "/")[1]) }
    /// The name of the SwiftPM target.
    var target: String { String(path.split(separator: "/")[2]) }
    /// The directory of the SwiftPM target.
    var targetPath: String { path.split(separator: "/").prefix(3).joined(separator: "/") }
    /// Written by `protocolgen`: exempt from sizes and layout, not from layering.
    var isGenerated: Bool { path.contains("/Generated/") }
    var isTest: Bool { path.hasPrefix("Tests/") }

    init(path: String, text: String) {
        self.path = path
        self.text = text
        code = CodeText.strip(text)
        imports = Self.imports(in: code)
    }

    /// 1-based line numbers of the code lines in which the pattern matches, with the match.
    func lines(matching pattern: Regex<Substring>) -> [String] {
        var found: [String] = []
        for (index, line) in code.split(separator: "\n", omittingEmptySubsequences: false)
            .enumerated()
        {
            for match in line.matches(of: pattern) {
                found.append("\(path):\(index + 1): \(match.output)")
            }
        }
        return found
    }

    /// Returns the module names of the import declarations, whatever their attributes and kinds.
    private static func imports(in code: String) -> Set<String> {
        let kinds: Set<Substring> = ["struct", "enum", "class", "func", "protocol", "typealias"]
        let lines = code.utf8.split(separator: UInt8(ascii: "\n")).lazy.map(Substring.init)
        return Set(
            lines.compactMap { line in
                let words = line.utf8.split(separator: UInt8(ascii: " ")).map(Substring.init)
                return words.drop { $0 != "import" }.dropFirst().first { !kinds.contains($0) }
                    .map { String($0.prefix { $0 != "." }) }
            })
    }
}

/// The sources of this package, read once.
enum SourceTree {
    static let root = Repository.root

    static let sources: [SourceFile] = read("Sources")
    static let tests: [SourceFile] = read("Tests")
    /// The hand-written files, that is, all except the generated ones.
    static let written: [SourceFile] = (sources + tests).filter { !$0.isGenerated }

    static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appendingPathComponent(path), encoding: .utf8)
    }

    private static func read(_ folder: String) -> [SourceFile] {
        let names = FileManager.default.enumerator(atPath: root.appendingPathComponent(folder).path)
        var files: [SourceFile] = []
        while let name = names?.nextObject() as? String {
            guard name.hasSuffix(".swift"), !name.contains(".docc/"),
                let text = try? text("\(folder)/\(name)")
            else {
                continue
            }
            files.append(SourceFile(path: "\(folder)/\(name)", text: text))
        }
        return files.sorted { $0.path < $1.path }
    }
}
