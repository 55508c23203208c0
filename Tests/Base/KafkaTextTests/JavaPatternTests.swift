import Foundation
import KafkaText
import Testing

@Suite struct JavaPatternTests {
    private func result(_ pattern: String, _ text: String) throws -> String {
        guard JavaPattern.problem(in: pattern) == nil else { return "!" }
        let compiled = try JavaPattern(pattern)
        guard let groups = compiled.groups(in: text) else { return "-" }
        return "=" + groups.dropFirst().map { "<\($0 ?? "null")>" }.joined() + " "
            + (try compiled.replacingFirstMatch(in: text, with: "[$0]"))
    }

    @Test func agreesWithJava() throws {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .appendingPathComponent("Golden/patterns.tsv")
        let lines = try String(contentsOf: file, encoding: .utf8).textLines.map { line in
            line.split(separator: "\t", omittingEmptySubsequences: false).map(String.init)
        }
        #expect(lines.count > 200)
        for line in lines {
            #expect(try result(line[0], line[1]) == line[2], "\(line[0]) on \(line[1])")
        }
    }

    /// A plain backtracking matcher would not finish any of these.
    @Test(arguments: [
        #"^([a-zA-Z0-9]+\s?)*$"#, "(a*)*b", "(a|a)+b", "(.*){20}b", "(?=(a+)+b).*",
        "((?>a|aa)|a)*b",
        "((?=(?=(?=(a+)+)a*)a*)a)*b",
    ])
    func ambiguousPatternsFinish(pattern: String) throws {
        #expect(try !JavaPattern(pattern).matches(String(repeating: "a", count: 248) + "!"))
    }

    /// A pattern, a string, and the result of Java 17's `replaceAll("[$0]")`.
    @Test(arguments: [
        (#"(a|b)\1"#, "abba", "a[bb]a"), (#"(a)?b\1"#, "b", "b"), ("a*", "baa", "[]b[aa][]"),
        (#"\Ga"#, "aaba", "[a][a]ba"), ("(?i)\u{e9}k", "\u{c9}K\u{e9}K", "\u{c9}K[\u{e9}K]"),
        ("(?iu)k", "\u{212a}", "[\u{212a}]"), (#"(?U)\w+"#, "a\u{e9}-", "[a\u{e9}]-"),
        (#"\w+"#, "a\u{e9}", "[a]\u{e9}"), ("a$", "a\r\n", "[a]\r\n"),
        (#"\0141\cJ"#, "a\n", "[a\n]"),
        ("[a-c&&[^b]]", "abc", "[a]b[c]"), (#"\p{IsGreek}"#, "a\u{3b1}", "a[\u{3b1}]"),
    ])
    func backtrackingReplacesAsJavaDoes(pattern: String, text: String, expected: String) throws {
        let found = try JavaBacktrackingPattern(pattern).replacing(
            in: text, with: "[$0]", all: true)
        #expect(found == expected)
    }

    @Test func backtrackingHasNoResultBeyondItsStepLimit() throws {
        let pattern = try JavaBacktrackingPattern("(a|a)+b")
        #expect(pattern.matches(String(repeating: "a", count: 10)) == false)
        #expect(pattern.matches(String(repeating: "a", count: 40)) == nil)
    }

    @Test func enforcesItsLimits() throws {
        // The repetition counts too.
        #expect(JavaPattern.problem(in: "a{\(JavaPattern.maxSize - 1)}") == nil)
        #expect(JavaPattern.problem(in: "a{\(JavaPattern.maxSize)}") != nil)
        #expect(JavaPattern.problem(in: "(((a{999}){999}){999}){999}") != nil)
        func nested(_ depth: Int) -> String {
            String(repeating: "(", count: depth) + String(repeating: ")", count: depth)
        }
        #expect(JavaPattern.problem(in: nested(JavaPattern.maxNesting)) == nil)
        #expect(JavaPattern.problem(in: nested(JavaPattern.maxNesting + 1)) != nil)
        #expect(JavaPattern.problem(in: #"(a)\1"#) == "backreferences are not supported")
        let longest = String(repeating: "a", count: JavaPattern.maxReplacedLength)
        let any = try JavaPattern(".*")
        #expect(try any.replacingFirstMatch(in: longest, with: "b") == "b")
        #expect(throws: DataError.self) {
            try any.replacingFirstMatch(in: longest + "a", with: "b")
        }
    }
}
