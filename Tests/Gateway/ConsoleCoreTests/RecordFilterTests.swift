import Testing

@testable import ConsoleCore

@Suite struct RecordFilterTests {
    private static let parsed: [(String, [FilterTerm])] = [
        ("", []), ("  Dodo ", [FilterTerm(.anywhere, .contains, "Dodo")]),
        ("key=Ab", [FilterTerm(.key, .equals, "Ab")]), ("key=", [FilterTerm(.key, .equals, "")]),
        ("value:\"Two Words\"", [FilterTerm(.value, .contains, "Two Words")]),
        ("header:web", [FilterTerm(.header(nil), .contains, "web")]),
        ("header.source=web", [FilterTerm(.header("source"), .equals, "web")]),
        (#"header."trace:id"=7"#, [FilterTerm(.header("trace:id"), .equals, "7")]),
        (".a.b=7", [FilterTerm(.value, path: [.member("a"), .member("b")], .equals, "7")]),
        ("key.a[2] >= 7", [FilterTerm(.key, path: [.member("a"), .index(2)], .atLeast, "7")]),
        (#"."a.b"[*]==x"#, [FilterTerm(.value, path: [.member("a.b")], .equals, "x")]),
        ("\"key=42\"", [FilterTerm(.anywhere, .contains, "key=42")]),
        ("a=b", [FilterTerm(.anywhere, .contains, "a=b")]),
        ("<img", [FilterTerm(.anywhere, .contains, "<img")]),
        ("keyboard", [FilterTerm(.anywhere, .contains, "keyboard")]),
        ("key AND b", ["key", "b"].map { FilterTerm(.anywhere, .contains, $0) }),
        (#""a \"b\"""#, [FilterTerm(.anywhere, .contains, #"a "b""#)]),
    ]

    @Test(arguments: parsed) func parsesTerms(_ text: String, _ terms: [FilterTerm]) throws {
        #expect(try RecordFilter(text).terms == terms)
    }

    @Test(arguments: [
        ("key:", "'key:' has nothing after"), (".a>", "'.a>' has nothing after"),
        (".a=", "'.a=' has nothing after"), (".a> 5", "has nothing after"),
        (".amount", "'.amount' has no operator"), (".a 5", "'.a' has no operator"),
        (".a=>5", "'.a=>5' has an unknown operator"), (".a<>5", "unknown operator"),
        (".a=~x", "unknown operator"), (".a[x]=1", "'.a[x]=1' has an invalid array index"),
        (".a[1=1", "invalid array index"), (".a..b=1", "dot without a field name"),
        ("\"open", "no closing quote"), (".a=\"b\\", "no closing quote"),
        ("amount>100", "'amount>100' is not a valid condition"), ("amount > 100", "'>' is not"),
        ("$.a=1", "not a valid condition"), ("(.a=1)", "not a valid condition"),
        (".a=1 OR .a=2", "'OR' is not supported"), (".a='x'", "single quote"),
    ])
    func rejectsInvalidTerms(_ text: String, _ message: String) {
        let error = #expect(throws: FilterError.self) { try RecordFilter(text) }
        #expect(error?.message.contains(message) == true, "\(error?.message ?? "")")
    }

    @Test func termsAndSizeAreLimited() {
        let most = String(repeating: "a ", count: RecordFilter.maxTerms)
        let longest = String(repeating: "a", count: RecordFilter.maxBytes)
        for text in [most, longest] {
            #expect(throws: Never.self) { try RecordFilter(text) }
            #expect(throws: FilterError.self) { try RecordFilter(text + "a") }
        }
    }

    @Test(arguments: ["7", "-1.5", "true", "null", "123456789012345678901234567890"])
    func scalarFieldMatchesItsText(_ text: String) throws {
        #expect(try RecordFilter(".a=\(text)").matches(Array(#"{"a":\#(text)}"#.utf8)))
    }

    /// A search that restarts at each byte would make 6 * 10^10 comparisons.
    @Test(.timeLimit(.minutes(2))) func repetitiveInputIsSearchedInLinearTime() throws {
        let filter = try RecordFilter(String(repeating: "a", count: 60_000) + "b")
        let bytes = [UInt8](repeating: UInt8(ascii: "A"), count: 1 << 20)
        #expect(!filter.matches(bytes) && filter.matches(bytes + [UInt8(ascii: "b")]))
    }

    @Test(arguments: [
        (#"{"a":{"é":7}}"#, true), (#"[{"a":[{"é":1},{"é":[2,"7"]}]}]"#, true),
        (#"{"a":{"é":7},"a":1}"#, false), (#"{"a":{"é":{"c":7}}}"#, false), (#"{"a":7}"#, false),
        (#"{"a":{"é":7}} x"#, false), (#"{"a":{"e\u0301":7}}"#, false), ("", false),
    ])
    func fieldsAreFoundByPath(_ json: String, _ isMatch: Bool) throws {
        #expect(try RecordFilter(".a.\u{e9}=7").matches(Array(json.utf8)) == isMatch)
    }

    @Test(arguments: [
        (".price>253.96", true), (".price>253.97", false), (".price>=253.970", true),
        (".price=2.5397e2", true), (".price<1000", true), (".price!=253.97", false),
        (".id>9000000000000000006", true), (".id>9000000000000000007", false),
        (".debt<-1", true), (".debt<-20", false), (".debt>-1e3", true), (".debt<0", true),
        (".count>9", true), (".code=7", false), (".code=007", true), (".name>5", false),
        (".name>=d", true), (".name<d", false), (".none!=null", false), (".none>a", false),
        (".missing!=1", false), (".items[0]!=null", true), (".items[0].n=1", true),
        (".items[1].n=1", false), (".items[-1].n=2", true), (".items[2].n>0", false),
        (".items[-3].n>0", false), (".items.n=2", true), (".items[*].n=2", true),
        (".grid[1][0]=3", true), (".name[0]=dodo", false), (".at>2025-03-31T14:30:00Z", true),
        (".at<2025-04-01", true), (".at>2025-03-31T16:00:00+01:00", false),
        (".at=2025-03-31T15:30:00.25+01:00", true), (".at!=2025-03-31T14:30:00.25Z", false),
        (".at=2025-03-31T14:30:00Z", false), (".name!=2025-03-31T14:30:00Z", true),
        (".price > 1 .name:DOD", true), (".price > 1 .name:x", false),
    ])
    func comparesFields(_ filter: String, _ isMatch: Bool) throws {
        let json = """
            {"price":253.97,"id":9000000000000000007,"debt":-12.5,"count":"10","code":"007",
            "name":"dodo","none":null,"items":[{"n":1},{"n":2}],"grid":[[1,2],[3]],
            "at":"2025-03-31T14:30:00.250Z"}
            """
        #expect(try RecordFilter(filter).matches(Array(json.utf8)) == isMatch)
    }

    @Test(arguments: [
        ("MÜLLER", "Herr Müller", true), ("москва", "МОСКВА", true), ("東京", "東京都", true),
        ("müller", "Muller", false), ("müller", "Möller", false),
    ])
    func caseIsIgnoredOutsideASCII(_ filter: String, _ text: String, _ isMatch: Bool) throws {
        #expect(try RecordFilter(filter).matches(Array(text.utf8)) == isMatch)
    }

    @Test func matchesAtStartAndEnd() throws {
        func finds(_ text: String) throws -> Bool {
            try RecordFilter(text).matches(Array("The Dodo".utf8))
        }
        for text in ["the", "dodo", "e d", "the dodo", ""] {
            #expect(try finds("\"\(text)\""), "\(text)")
        }
        for text in ["the dodo!", "x", "dodos"] { #expect(try !finds("\"\(text)\""), "\(text)") }
        #expect(try !finds("value=The"))
        #expect(try finds("value=\"The Dodo\""))
    }
}
