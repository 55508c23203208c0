import ClientCore
import Foundation
import KafkaRecords
import KafkaWire
import Testing

@testable import CommandLineSupport
@testable import ToolSupport

@Suite struct InputLinesTests {
    private func lines(_ pieces: [String]) throws -> [String] {
        let pipe = Pipe()
        var input = InputLines(descriptor: pipe.fileHandleForReading.fileDescriptor)
        var lines: [String] = []
        for piece in pieces {
            pipe.fileHandleForWriting.write(Data(piece.utf8))
            while case .line(let line) = try input.next(milliseconds: 0) {
                lines.append(String(decoding: line, as: UTF8.self))
            }
        }
        pipe.fileHandleForWriting.closeFile()
        while case .line(let line) = try input.next(milliseconds: -1) {
            lines.append(String(decoding: line, as: UTF8.self))
        }
        let last = try input.next(milliseconds: -1)
        #expect(last == .end)
        return lines
    }

    @Test func handlesAllLineEndings() throws {
        #expect(try lines(["a\nb\r\nc\rd"]) == ["a", "b", "c", "d"])
        #expect(try lines(["a\r", "\nb\n\nc"]) == ["a", "b", "", "c"])
        #expect(try lines([]) == [])
        #expect(try lines(["\n"]) == [""])
        #expect(try lines(["ab", "cd\n"]) == ["abcd"])
    }

    @Test func readsLineLongerThanBuffer() throws {
        let long = String(repeating: "x", count: 60_000)
        #expect(try lines([long, long + "\n"]) == [long + long])
    }
}
