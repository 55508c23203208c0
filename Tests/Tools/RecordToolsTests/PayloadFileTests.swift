import Testing
import ToolSupport
import ToolTestSupport

@testable import RecordTools

/// Tests `producer-perf-test --payload-file`.
@Suite struct PayloadFileTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func path(_ text: String, _ form: FileEncoding) throws -> String {
        try directory.write("file", form.bytes(text))
    }

    private func payloads(_ text: String, _ form: FileEncoding, _ delimiter: String?) throws
        -> Set<String>
    {
        let options = try ParsedOptions(
            ["--payload-file", try path(text, form)]
                + (delimiter.map { ["--payload-delimiter", $0] } ?? []),
            specs: ProducerPerformanceTool.options)
        var payloads = try Payloads(options, seed: 7)
        return Set((0..<200).map { String(decoding: payloads.next($0), as: UTF8.self) })
    }

    /// Matches Java's `Scanner` in Kafka's tool, which treats CR as part of the line.
    @Test func splitsPayloadsAtLineFeeds() throws {
        #expect(try payloads("a\nb\n", .asWritten, nil) == ["a", "b"])
        #expect(try payloads("a\nb\n", .windowsLines, nil) == ["a\r", "b\r"])
        #expect(try payloads("a\nb\n", .windowsLines, "\\r?\\n") == ["a", "b"])
        #expect(try payloads("ä\nb", .latin1, "\\n") == ["ä", "b"])
        #expect(try payloads("\na\n\nb\n", .asWritten, nil) == ["a", "", "b"])
    }

    @Test(arguments: [
        ("a\tb", "\\t"), ("a||b||", "||"), ("a||b", "\\|\\|"), ("a|b", "|"), ("aENDb", "END"),
        ("a--;;-b", "[-;]+"), ("a\r\n\r\nb", "\\R{2}"), ("a😀b", "😀"),
    ])
    func splitsPayloadsAtDelimiter(text: String, delimiter: String) throws {
        #expect(try payloads(text, .asWritten, delimiter) == ["a", "b"])
    }

    @Test func rejectsInvalidPayloadFiles() throws {
        #expect(throws: Failure.self) { try payloads("a", .asWritten, "(") }
        #expect(throws: Failure.self) { try payloads("\n", .asWritten, nil) }
    }
}
