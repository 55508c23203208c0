import Foundation
import KafkaRecords
import KafkaWire
import TestSupport
import Testing
import ToolTestSupport

@testable import FileTools

@Suite struct DumpLogTests {
    private func batch(_ base: Int64, _ values: [String], timestamp: Int64) throws -> [UInt8] {
        var builder = RecordBatchBuilder(.init(baseOffset: Offset(base)))
        for value in values {
            builder.append(timestamp: timestamp, key: nil, value: Array(value.utf8))
        }
        return try builder.finish()
    }
    private func number(_ value: Int64, _ bytes: Int) -> [UInt8] {
        (0..<bytes).map { UInt8(truncatingIfNeeded: value >> Int64(8 * (bytes - 1 - $0))) }
    }

    @Test func printsAndChecksASegment() throws {
        let directory = try TemporaryDirectory()
        let first = try batch(5, ["a", "b"], timestamp: 10)
        let second = try batch(7, ["c"], timestamp: 20)
        let stem = "00000000000000000005"
        let log = try directory.write("\(stem).log", first + second)
        let index = try directory.write(
            "\(stem).index", number(2, 4) + number(Int64(first.count), 4) + number(0, 8))
        let times = try directory.write(
            "\(stem).timeindex",
            number(10, 8) + number(1, 4) + number(20, 8) + number(2, 4) + number(0, 12))
        let result = tools.capture(
            "dump-log", "--print-data-log", "--files", "\(log),\(index),\(times)")
        #expect(result.code == 0)
        #expect(result.errors == "Non-consecutive offsets in \(log)\n  -1 is followed by 5\n")
        let lines = result.out.split(separator: "\n")
        #expect(lines[1] == "Log starting offset: 5")
        #expect(lines[2].hasPrefix("baseOffset: 5 lastOffset: 6 count: 2 baseSequence: -1"))
        #expect(
            lines[4]
                == "| offset: 6 CreateTime: 10 keySize: -1 valueSize: 1 sequence: -1 headerKeys: []"
                + " payload: b"
        )
        #expect(lines.contains("offset: 7 position: \(first.count)"))
        #expect(lines.contains("timestamp: 20 offset: 7"))
        #expect(
            tools.capture("dump-log", "--deep-check", "--files", directory.path).out
                == "No damage in 3 files.\n")
    }

    @Test func corruptionExitsWithOne() throws {
        let directory = try TemporaryDirectory()
        var bytes = try batch(0, ["abc"], timestamp: 10)
        bytes[bytes.count - 3] ^= 1
        let log = try directory.write("00000000000000000000.log", bytes)
        let flipped = tools.capture("dump-log", "--files", log)
        #expect(flipped.code == 1 && flipped.out.contains("isvalid: false"))
        #expect(flipped.errors.contains("CRC"))

        let good = try batch(0, ["abc"], timestamp: 10)
        _ = try directory.write("00000000000000000000.log", good + [1, 2, 3])
        let torn = tools.capture("dump-log", "--files", log)
        #expect(torn.code == 1)
        #expect(
            torn.out.contains("Found 3 invalid bytes at the end of 00000000000000000000.log"))

        _ = try directory.write("00000000000000000000.log", good)
        let index = try directory.write(
            "00000000000000000000.index", number(5, 4) + number(0, 4))
        let lying = tools.capture("dump-log", "--files", index)
        #expect(lying.code == 1 && lying.errors.contains("Index offset: 5, log offset: 0"))
        let times = try directory.write(
            "00000000000000000000.timeindex", number(99, 8) + number(0, 4))
        let late = tools.capture("dump-log", "--files", times)
        #expect(late.code == 1)
        #expect(late.errors.contains("Index timestamp: 99, log timestamp: 10"))
    }

    @Test func rejectsJavaDecoders() {
        let result = tools.capture(
            "dump-log", "--files", "x.log", "--value-decoder-class", "com.example.D")
        #expect(result.code == 1 && result.errors.contains("cannot load"))
    }
}
