import KafkaText
import Testing

@Suite struct SearchPatternTests {
    private func search(_ text: String, for pattern: String, work: Int = 100_000) throws -> Bool? {
        var work = work
        return try SearchPattern(pattern, maxInputLength: text.utf8.count).isFound(
            in: text, work: &work)
    }

    /// A pattern, a string that it matches, and one that it does not.
    @Test(arguments: [
        ("b+c", "abbcd", "abd"), ("^a$", "a", "a\n"), ("(?m)^b$", "a\nb\nc", "ab"),
        ("^.$", "\u{1f600}", "e\u{301}"), ("^\u{e9}$", "\u{e9}", "e\u{301}"),
        (#"^\w\d\s$"#, "a1\u{a0}", "\u{e9}1 "), (#"\bcat\b"#, "a cat", "cats"),
        (#"^[\u00c0-\u00ff]+$"#, "\u{e9}\u{c4}", "e"), (#"^\ud83d\ude00$"#, "\u{1f600}", "a"),
        (#"^[^\p{L}\d]$"#, "\u{20ac}", "\u{3b1}"), (#"^\p{Script=Greek}+$"#, "\u{3b1}", "a"),
        (#"^\P{Lu}$"#, "\u{e9}", "\u{c9}"), ("(?i)^\u{e9}[a-c]$", "\u{c9}B", "\u{c9}D"),
        (#"^[\w-.]+$"#, "a-b.c", "a/b"), (#"^[+-\d]+$"#, "+1-", ","), ("^[^]$", "\n", ""),
        ("^[a-z&&[^m]]$", "a", "m"), ("(?x) a b # comment", "ab", "a b"),
        ("^a{2,65535}$", "aaa", "a"), ("^a{0,2}$", "aa", "aaa"),
        (#"^(?=.*[A-Z])(?!.*\s).{4,}$"#, "abCd", "ab Cd"), ("(?<=ab+)c", "abbc", "ac"),
        ("(?<!a)b", "cb", "ab"), (#"^(a|b)\1$"#, "bb", "ab"),
        (#"^(?<q>['"]).*?\k<q>$"#, "'a'", "'a\""), (#"(?i)^(a)\1$"#, "aA", "ab"),
        ("^a++b|^a++a", "aab", "aa"), ("^(?>a|ab)c", "ac", "abc"), ("^(?=a)(a*)*$", "aa", "ab"),
        (#"a\Z"#, "a\n", "a\n\n"),
    ]) func followsECMA262(_ pattern: String, _ matching: String, _ other: String) throws {
        #expect(try search(matching, for: pattern) == true)
        #expect(try search(other, for: pattern) == false)
    }

    @Test(arguments: ["(", "[a", "a**", #"\1"#, #"\k<n>"#, #"\p{Nope}"#, #"\u12"#, "[z-a]", #"\y"#])
    func rejectsInvalidPatterns(_ pattern: String) {
        #expect(throws: PatternSyntaxError.self) { try SearchPattern(pattern, maxInputLength: 1) }
    }

    @Test func takesLinearWorkWithoutBacktracking() throws {
        let text = String(repeating: "a", count: 1000) + "!"
        #expect(try search(text, for: "^(a+)+$", work: 20 * text.count) == false)
        #expect(try search(text, for: "^(?=a)(a+)+$") == nil)
    }

    @Test func limitsTheCompiledSize() throws {
        let count = SearchPattern.maxSize - 1
        _ = try SearchPattern("a{\(count)}", maxInputLength: 1)
        #expect(throws: PatternSyntaxError.tooLarge) {
            try SearchPattern("a{\(count + 1)}", maxInputLength: 1)
        }
    }
}
