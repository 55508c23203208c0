import Testing

@testable import CommandLineSupport
@testable import ToolSupport

@Suite struct OptionGrammarTests {
    private static let specs: [OptionSpec] = [
        .value("--topic", "-t", label: "topic", help: ""),
        .value("--time", label: "time", help: "", default: "latest"),
        .value("--config", label: "k=v", help: "", isRepeatable: true),
        .optionalValue("--codec", label: "codec", help: ""),
        .flag("--list", help: ""),
    ]
    private func parse(_ arguments: String...) throws -> ParsedOptions {
        try ParsedOptions(arguments, specs: Self.specs)
    }

    @Test func valueFollowsOrIsAttached() throws {
        #expect(try parse("--topic", "a").value("--topic") == "a")
        #expect(try parse("--topic=a").value("--topic") == "a")
        #expect(try parse("-t", "a").value("--topic") == "a")
        #expect(try parse("--config=a=b").values("--config") == ["a=b"])
        #expect(try parse("--topic=").value("--topic") == "")
    }

    @Test func valueMayLookLikeAnOption() throws {
        #expect(try parse("--time", "-1").value("--time") == "-1")
        #expect(try parse("--topic", "--list").has("--list") == false)
    }

    @Test func optionalValueIsTakenUnlessAnOptionFollows() throws {
        #expect(try parse("--codec", "zstd").value("--codec") == "zstd")
        let bare = try parse("--codec", "--list")
        #expect(bare.has("--codec") && bare.has("--list"))
        #expect(bare.value("--codec") == nil)
    }

    @Test func handlesDefaultsAndRepeatedOptions() throws {
        #expect(try parse().value("--time") == "latest")
        #expect(try parse("--config", "a=1", "--config", "b=2").values("--config").count == 2)
        #expect(throws: Failure.self) { try parse("--topic", "a", "--topic", "b") }
    }

    @Test func errorsNameTheInvalidArgument() {
        for (arguments, part) in [
            (["--topc", "a"], "--topc is not a recognized option"),
            (["--top", "a"], "--top is not a recognized option"),
            (["--topic"], "requires an argument"), (["--list=1"], "does not take a value"),
            (["stray"], "Unexpected argument 'stray'"),
        ] {
            let failure = #expect(throws: Failure.self) {
                try ParsedOptions(arguments, specs: Self.specs)
            }
            #expect(failure?.message.contains(part) == true)
            #expect(failure?.showsUsage == true)
        }
    }

    @Test func acceptsAbbreviationsIfEnabled() throws {
        func parse(_ arguments: String...) throws -> ParsedOptions {
            try ParsedOptions(arguments, specs: Self.specs, allowsAbbreviations: true)
        }
        #expect(try parse("--to", "a").value("--topic") == "a")
        #expect(try parse("--con=a=b").values("--config") == ["a=b"])
        #expect(throws: Failure.self) { try parse("--t", "a") }
        #expect(throws: Failure.self) { try parse("--", "a") }
        #expect(throws: Failure.self) { try parse("-l") }
    }

    @Test func aNewOptionLeavesAbbreviationsToAnOlderOne() throws {
        let specs: [OptionSpec] = [
            .flag("--release", help: ""), .flag("--replace", help: "").abbreviated(to: "--rep"),
        ]
        for (given, meant) in ["--r": "--release", "--re": "--release", "--rep": "--replace"] {
            #expect(try ParsedOptions([given], specs: specs, allowsAbbreviations: true).has(meant))
        }
    }

    @Test func validatesIntegerRanges() throws {
        let options = try ParsedOptions(["--topic", "12"], specs: Self.specs)
        #expect(try options.integer("--topic", Int32(1)...12) == 12)
        #expect(throws: Failure.self) { try options.integer("--topic", Int32(1)...11) }
        #expect(try options.integer("--config", Int32(1)...12) == nil)
    }
}
