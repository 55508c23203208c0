import KafkaText
import Testing
import ToolTestSupport

@testable import CommandLineSupport
@testable import ToolSupport

/// Tests that a file is read identically however it was saved.
@Suite struct TextFileTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func path(_ text: String, _ form: FileEncoding) throws -> String {
        try directory.write("file", form.bytes(text))
    }

    @Test(arguments: FileEncoding.allCases) func readsPropertiesInAnyEncoding(form: FileEncoding)
        throws
    {
        let text = "# Größe der Segmente\nretention.ms=7000\n\nclient.id=Schlüssel\n"
        #expect(
            try ClientOptions.properties(try path(text, form))
                == ["retention.ms": "7000", "client.id": "Schlüssel"])
    }

    @Test func invalidPropertyReportsFileAndLine() throws {
        let file = try path("a=1\nb=\\u00g0\n", .windowsLines)
        let failure = #expect(throws: Failure.self) { try ClientOptions.properties(file) }
        #expect(failure?.message.hasPrefix("\(file), line 2: ") == true)
    }

    @Test(arguments: [
        ("{\"a\": 1,\r\n \"b\": x\r\n}", "line 2, near 'x'"),
        ("{\"a\": [1,\n]}", "line 2, near ']}'"),
        ("", "line 1, near ''"), ("// c\n{}", "line 1, near '// c'"),
    ])
    func invalidJSONReportsPosition(text: String, place: String) {
        let failure = #expect(throws: Failure.self) { try JSONValue(document: text) }
        #expect(failure?.message.contains(place) == true)
    }
}
