import Testing

@testable import ConnectCore

@Suite struct JavaPatternTests {
    private func result(_ pattern: String, _ text: String) throws -> String {
        guard JavaPattern.problem(in: pattern) == nil else { return "!" }
        let compiled = try JavaPattern(pattern)
        guard let groups = compiled.groups(in: text) else { return "-" }
        return "=" + groups.dropFirst().map { "<\($0 ?? "null")>" }.joined() + " "
            + (try compiled.replacingFirstMatch(in: text, with: "[$0]"))
    }

    @Test func agreesWithJava() throws {
        let lines = try GoldenFile.lines("patterns.tsv", inputs: 0)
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

    @Test func enforcesItsLimits() throws {
        // The sequence and the repetition count too.
        #expect(JavaPattern.problem(in: "a{\(JavaPattern.maxSize - 2)}") == nil)
        #expect(JavaPattern.problem(in: "a{\(JavaPattern.maxSize - 1)}") != nil)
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
