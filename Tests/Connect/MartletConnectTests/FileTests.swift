import Foundation
import TestSupport
import Testing

@testable import MartletConnect

@Suite struct LineSplitterTests {
    private static func lines(_ pieces: [String]) -> (lines: [String], length: Int, rest: String?) {
        var splitter = LineSplitter()
        var lines: [String] = []
        var length = 0
        for piece in pieces {
            splitter.append(piece.utf8)
            while let line = splitter.next() {
                lines.append(line.text)
                length += line.length
            }
        }
        return (lines, length, splitter.takeRest())
    }

    @Test func recognizesAllLineEndings() {
        let found = Self.lines(["a\nb\r\nc\rd\n\ne"])
        #expect(found.lines == ["a", "b", "c", "d", ""])
        #expect(found.length == 10 && found.rest == "e")
    }

    /// The lines are the same regardless of how the input is split into chunks.
    @Test func splitsLinesRegardlessOfChunking() {
        let text = "ä\r\n\r\rb\n\nc\r\nd"
        let whole = Self.lines([text])
        let bytes = Array(text.utf8)
        for first in 0...bytes.count {
            for second in first...bytes.count {
                var splitter = LineSplitter()
                var lines: [String] = []
                for piece in [bytes[..<first], bytes[first..<second], bytes[second...]] {
                    splitter.append(piece)
                    while let line = splitter.next() { lines.append(line.text) }
                }
                #expect(lines == whole.lines, "cut at \(first) and \(second)")
            }
        }
    }
}

@Suite struct ManualTests {
    @Test func manualMatchesExample() throws {
        let example = try Repository.text("Examples/MachineLoad/MachineLoad.swift")
        #expect(try Repository.text("docs/guides/connect.md").contains("```swift\n\(example)```"))
        #expect(example.split(separator: "\n").count <= 40)
    }
}
