import TestSupport
import Testing
import ToolSupport

/// Tests that every abbreviation that a release accepted keeps its meaning. If a new option fails
/// this, give it `abbreviated(to:)`.
///
/// Only tools with verbs accept abbreviations. Each line of released-options.txt has a tool, a verb
/// and all its long options, with `=` if one takes a value. A release adds the lines that are new.
@Suite struct ReleasedOptionTests {
    @Test func abbreviationsKeepTheirMeaning() throws {
        let text = try Repository.text(
            "Tests/Tools/MartletCommandsTests/Golden/released-options.txt")
        let lines = text.split(separator: "\n").filter { !$0.hasPrefix("#") }
        #expect(lines.count > 60)
        for line in lines {
            let words = line.split(separator: " ").map(String.init)
            try check(try #require(tools.named(words[0])), words[1], words.dropFirst(2))
        }
    }

    private func check(_ tool: any Tool.Type, _ verb: String, _ options: ArraySlice<String>) throws
    {
        let specs = tool.options + (try #require(tool.verbs.first { $0.name == verb })).options
        let released = try options.map { option in
            let name = String(option.prefix { $0 != "=" })
            let spec = try #require(specs.first { $0.names.contains(name) }, "\(verb) \(name)")
            return (name: name, meaning: spec.name, value: name == option ? nil : "value")
        }
        for (name, meaning, value) in released {
            for prefix in (3...name.count).map({ String(name.prefix($0)) }) {
                let rivals = released.filter { $0.name.hasPrefix(prefix) && $0.meaning != meaning }
                guard prefix == name || rivals.isEmpty else { continue }
                let given = [prefix] + (value.map { [$0] } ?? [])
                for arguments in [[verb] + given, given + [verb]] {
                    let parsed = try? tool.parse(arguments)
                    let option = parsed?.options.occurrences.first
                    #expect(
                        parsed?.verb == verb && option?.name == meaning && option?.value == value,
                        "\(tool.name) \(arguments.joined(separator: " ")) means \(meaning)")
                }
            }
        }
    }
}
