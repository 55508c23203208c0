import Foundation
import KafkaText
import KafkaWire
import Testing

@testable import martlet

/// The encodings in which an editor, Windows or a spreadsheet may save a file.
enum SavedForm: String, CaseIterable {
    case asWritten, windowsLines, oldMacLines, byteOrderMark, utf16, utf16BigEndian, latin1

    func bytes(_ text: String) -> [UInt8] {
        let units = text.utf16.map { ($0 >> 8, $0 & 0xFF) }
        return switch self {
        case .asWritten: Array(text.utf8)
        case .windowsLines: Array(text.replacingOccurrences(of: "\n", with: "\r\n").utf8)
        case .oldMacLines: Array(text.replacingOccurrences(of: "\n", with: "\r").utf8)
        case .byteOrderMark: [0xEF, 0xBB, 0xBF] + Array(text.utf8)
        case .utf16: [0xFF, 0xFE] + units.flatMap { [UInt8($0.1), UInt8($0.0)] }
        case .utf16BigEndian: [0xFE, 0xFF] + units.flatMap { [UInt8($0.0), UInt8($0.1)] }
        case .latin1: text.unicodeScalars.map { UInt8($0.value) }
        }
    }
}

/// Tests that files passed to the tools and the server are read identically however they were
/// saved.
@Suite struct SavedFileToolTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func path(_ text: String, _ form: SavedForm) throws -> String {
        try directory.write("file", form.bytes(text))
    }

    @Test(arguments: SavedForm.allCases) func properties(form: SavedForm) throws {
        let text = "# Größe der Segmente\nretention.ms=7000\n\nclient.id=Schlüssel\n"
        #expect(
            try ClientOptions.properties(try path(text, form))
                == ["retention.ms": "7000", "client.id": "Schlüssel"])
    }

    @Test func aPropertyThatCannotBeReadIsNamedWithFileAndLine() throws {
        let file = try path("a=1\nb=\\u00g0\n", .windowsLines)
        let failure = #expect(throws: Failure.self) { try ClientOptions.properties(file) }
        #expect(failure?.message.hasPrefix("\(file), line 2: ") == true)
    }

    @Test(arguments: SavedForm.allCases) func documents(form: SavedForm) throws {
        let text = "{\n \"partitions\": [\n  {\"topic\": \"größe\", \"partition\": 1}\n ]\n}\n"
        let found = try LeaderElectionTool.parse(try TextFile.read(try path(text, form)))
        #expect(found == [TopicPartition(topic: "größe", partition: 1)])
    }

    @Test(arguments: SavedForm.allCases) func plansOfOffsets(form: SavedForm) throws {
        let file = try path("größe,t,0,5\ngröße,t,1,7,\n\n", form)
        let plan = try OffsetPlanFile(try TextFile.read(file), file, groups: [])
        #expect(
            plan.offsets(of: "größe") == [
                TopicPartition(topic: "t", partition: 0): Offset(5),
                TopicPartition(topic: "t", partition: 1): Offset(7),
            ])
    }

    /// Covers the same plan as spreadsheets and users format it.
    @Test(arguments: [
        "g;t;0;5\ng;t;1;7\n", "g\tt\t0\t5\r\ng\tt\t1\t7\r\n", "g, t, 0, 5\ng, t, 1, 7",
        "\"g\",\"t\",\"0\",\"5\"\n\ng,t,1,7,,\n,,,\n", "\ng,t,0,5\n  \ng,t,1,7\n",
    ])
    func plansOfOffsetsFromSpreadsheets(text: String) throws {
        let plan = try OffsetPlanFile(text, "f", groups: [])
        #expect(
            plan.offsets(of: "g") == [
                TopicPartition(topic: "t", partition: 0): Offset(5),
                TopicPartition(topic: "t", partition: 1): Offset(7),
            ])
    }

    @Test(arguments: [
        ("{\"a\": 1,\r\n \"b\": x\r\n}", "line 2, near 'x'"),
        ("{\"a\": [1,\n]}", "line 2, near ']}'"),
        ("", "line 1, near ''"), ("// c\n{}", "line 1, near '// c'"),
    ])
    func whereADocumentIsWrong(text: String, place: String) {
        let failure = #expect(throws: Failure.self) { try JSONParser.parse(text) }
        #expect(failure?.message.contains(place) == true)
    }

    // MARK: Payloads

    private func payloads(_ text: String, _ form: SavedForm, _ delimiter: String?) throws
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
    @Test func linesOfPayloads() throws {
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
    func delimitersOfPayloads(text: String, delimiter: String) throws {
        #expect(try payloads(text, .asWritten, delimiter) == ["a", "b"])
    }

    @Test func payloadsThatCannotBe() throws {
        #expect(throws: Failure.self) { try payloads("a", .asWritten, "(") }
        #expect(throws: Failure.self) { try payloads("\n", .asWritten, nil) }
    }
}

/// A separator may end a list, in each option that takes one.
@Suite struct ListArgumentTests {
    @Test func configs() throws {
        let pairs = try ConfigChanges.additions("retention.ms=5000,")
        #expect(pairs.map(\.name) == ["retention.ms"] && pairs.map(\.value) == ["5000"])
        #expect(try ConfigChanges.additions("a=[b,c],d=,,").map(\.value) == ["b,c", ""])
        for wrong in ["a=1,,b=2", ",a=1", ""] {
            #expect(throws: Failure.self) { try ConfigChanges.additions(wrong) }
        }
    }

    @Test func replicaAssignment() throws {
        func assignment(_ text: String) throws -> [[Int32]]? {
            try TopicCreation.assignment(
                try ParsedOptions(["--replica-assignment", text], specs: TopicsTool.options))?
                .map { $0.map(\.rawValue) }
        }
        #expect(try assignment("1,1,") == [[1], [1]])
        #expect(try assignment("1:2:,2:1,,") == [[1, 2], [2, 1]])
        #expect(throws: Failure.self) { try assignment("1,,1") }
    }
}
