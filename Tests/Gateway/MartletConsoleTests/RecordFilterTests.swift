import Testing

@testable import MartletConsole

@Suite struct RecordFilterTests {
    private func term(
        _ part: RecordFilter.Part, _ text: String, isWhole: Bool = false
    ) -> RecordFilter.Term { .init(part: part, text: Array(text.utf8), isWhole: isWhole) }

    @Test(
        arguments: [
            ("", []), ("  Dodo ", [(.anywhere, "dodo", false)]), ("key=Ab", [(.key, "Ab", true)]),
            ("key=", [(.key, "", true)]), ("value:\"Two Words\"", [(.value, "two words", false)]),
            ("header:web", [(.header(nil), "web", false)]),
            ("header.source=web", [(.header("source"), "web", true)]),
            (".order.id=7", [(.field(["order", "id"]), "7", true)]),
            ("\"key=42\"", [(.anywhere, "key=42", false)]), ("a=b", [(.anywhere, "a=b", false)]),
            ("a b", [(.anywhere, "a", false), (.anywhere, "b", false)]),
            (#""a \"b\"""#, [(.anywhere, #"a "b""#, false)]),
        ] as [(String, [(RecordFilter.Part, String, Bool)])])
    func parsesTerms(_ text: String, _ terms: [(RecordFilter.Part, String, Bool)]) throws {
        #expect(
            try RecordFilter(text).terms == terms.map { term($0.0, $0.1, isWhole: $0.2) })
    }

    @Test func rejectsEmptyTermAndTooManyTerms() {
        #expect(throws: ConsoleError.self) { try RecordFilter("key:") }
        let maxCount = RecordFilter.maxTerms
        #expect(throws: Never.self) {
            try RecordFilter(Array(repeating: "a", count: maxCount).joined(separator: " "))
        }
        #expect(throws: ConsoleError.self) {
            try RecordFilter(Array(repeating: "a", count: maxCount + 1).joined(separator: " "))
        }
    }

    @Test(arguments: ["7", "-1.5", "true", "null", "123456789012345678901234567890"])
    func scalarFieldMatchesItsText(_ text: String) {
        let bytes = Array(#"{"a":\#(text)}"#.utf8)
        let isMatch = term(.value, text, isWhole: true).matches(["a"], in: bytes.span)
        #expect(isMatch)
    }

    @Test func filterSizeIsLimited() {
        let longest = String(repeating: "a", count: RecordFilter.maxBytes)
        #expect(throws: Never.self) { try RecordFilter(longest) }
        #expect(throws: ConsoleError.self) { try RecordFilter(longest + "a") }
    }

    /// A search that restarts at each byte would make 6 * 10^10 comparisons.
    @Test(.timeLimit(.minutes(2))) func repetitiveInputIsSearchedInLinearTime() {
        let search = term(.value, String(repeating: "a", count: 60_000) + "b")
        var bytes = [UInt8](repeating: UInt8(ascii: "A"), count: 1 << 20)
        let before = search.matches(bytes.span)
        bytes.append(UInt8(ascii: "b"))
        let after = search.matches(bytes.span)
        #expect(!before && after)
    }

    @Test(arguments: [
        (#"{"a":{"é":7}}"#, true), (#"[{"a":[{"é":1},{"é":[2,"7"]}]}]"#, true),
        (#"{"a":{"é":7},"a":1}"#, false), (#"{"a":{"é":{"c":7}}}"#, false), (#"{"a":7}"#, false),
        (#"{"a":{"é":7}} x"#, false), (#"{"a":{"e\u0301":7}}"#, false), ("", false),
    ])
    func fieldsAreFoundByPath(_ json: String, _ isMatch: Bool) {
        let bytes = Array(json.utf8)
        let found = term(.value, "7", isWhole: true).matches(["a", "\u{e9}"], in: bytes.span)
        #expect(found == isMatch)
    }

    @Test func matchesAtStartAndEnd() {
        let bytes = Array("The Dodo".utf8)
        func finds(_ text: String, isWhole: Bool = false) -> Bool {
            term(.value, text, isWhole: isWhole).matches(bytes.span)
        }
        for text in ["the", "dodo", "e d", "the dodo", ""] { #expect(finds(text), "\(text)") }
        for text in ["the dodo!", "x", "dodos"] { #expect(!finds(text), "\(text)") }
        #expect(!finds("The", isWhole: true))
        #expect(finds("The Dodo", isWhole: true))
    }
}
