import Foundation
import KafkaRecords
import KafkaText
import KafkaWire
import Testing
import ToolSupport
import ToolTestSupport

@testable import FileTools

@Suite struct SetAsideTests {
    private let root: TemporaryDirectory
    private let stray = "old-1.0123456789abcdef0123456789abcdef-stray"

    init() throws { root = try TemporaryDirectory() }

    private func batch(
        _ offset: Int64, _ value: [UInt8] = [0x61], producer: Int64 = -1
    ) throws -> [UInt8] {
        var builder = RecordBatchBuilder(
            .init(
                baseOffset: Offset(offset), producerID: ProducerID(producer),
                isTransactional: producer >= 0))
        builder.append(timestamp: 1, key: nil, value: value)
        return try builder.finish()
    }

    private func marker(_ offset: Int64, producer: Int64, commits: Bool) throws -> [UInt8] {
        try TransactionMarker(isCommit: commits, coordinatorEpoch: 0).batch(
            producerID: ProducerID(producer), producerEpoch: 0, timestamp: 1,
            baseOffset: Offset(offset))
    }

    /// Writes a segment that is dated 1970-01-02, and returns its directory.
    @discardableResult
    private func write(
        _ parts: [[UInt8]], to name: String = "t-0/set-aside-5", base: Int = 0
    ) throws -> String {
        let directory = "\(root.path)/\(name)"
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        let file = try root.write("\(name)/0000000000000000000\(base).log", parts.flatMap { $0 })
        for path in [file, directory] {
            try FileManager.default.setAttributes(
                [.modificationDate: Date(timeIntervalSince1970: 86400)], ofItemAtPath: path)
        }
        return directory
    }

    private func field(_ name: String, _ output: String) throws -> String {
        try output.split(separator: "\n").map { line -> String in
            let value = try JSONValue(parsing: String(line))[name]
            return value?.string ?? value?.description ?? "-"
        }.joined(separator: " ")
    }

    /// Producer 1's second transaction is split, and so are those of 2 and 3.
    @Test func exportsTheStartOfACommittedTransactionThatTheLogHasAborted() throws {
        try write(
            [batch(0, producer: 1), marker(1, producer: 1, commits: true), batch(2, producer: 1)],
            to: "t-0")
        try write(
            [
                batch(3, producer: 2), batch(4, producer: 3), batch(5), batch(6, producer: 1),
                marker(7, producer: 1, commits: false), marker(8, producer: 2, commits: true),
                marker(9, producer: 3, commits: false),
            ], to: "t-0", base: 3)
        let directory = try write(
            [
                batch(7, producer: 1), marker(8, producer: 1, commits: true),
                marker(9, producer: 2, commits: true), marker(10, producer: 3, commits: false),
            ], to: "t-0/set-aside-7", base: 3)
        let result = tools.capture("set-aside", "export", directory)
        #expect(try field("offset", result.out) == "2 6 7")
        #expect(try field("transaction", result.out) == "committed committed committed")
        #expect(result.errors == "")

        try FileManager.default.removeItem(atPath: "\(root.path)/t-0/00000000000000000000.log")
        let partial = tools.capture("set-aside", "export", directory)
        #expect(try field("offset", partial.out) == "6 7")
        #expect(partial.errors.contains("producer 1 may have records before offset 3"))
    }

    @Test func listsSetAsideAndStrayDirectories() throws {
        try write([batch(0)], to: "t-0")
        let empty = tools.capture("set-aside", "list", "--log-dirs", root.path)
        #expect(empty.out == "Nothing is set aside.\n")
        let tail = try write([[1, 2, 3], batch(6), batch(7)])
        let nested = try write([[9]], to: "\(stray)/set-aside-3-2")
        let whole = try write([batch(0)], to: stray)
        let config = try root.write("node", Array("node.id=1\nlog.dirs=\(root.path)".utf8))
        let result = tools.capture("set-aside", "list", "--config", config)
        let rows = result.out.split(separator: "\n").dropFirst()
            .map { $0.split(whereSeparator: \.isWhitespace).joined(separator: " ") }
        let date = "1970-01-02T00:00:00Z"
        let expected = [
            "old-1 0-0 1 69 0 \(date) \(whole)", "old-1 - 0 1 1 \(date) \(nested)",
            "t-0 6-7 2 141 3 \(date) \(tail)",
        ]
        #expect(rows == expected)
        #expect(result.code == 0)
        let partial = tools.capture(
            "set-aside", "list", "--log-dirs", "\(root.path)/lost,\(root.path)")
        #expect(partial.code == 1 && partial.out == result.out && partial.errors.contains("/lost"))
    }

    @Test func exportsEveryByteOfARecord() throws {
        var builder = RecordBatchBuilder(.init(baseOffset: Offset(5), compression: .zstd))
        builder.append(
            timestamp: 7, key: [0xFF], value: [0x0A],
            headers: [.init(key: "h", value: nil), .init(key: "h", value: [0])])
        builder.append(timestamp: 8, key: [], value: nil)
        let result = tools.capture("set-aside", "export", try write([builder.finish()]))
        let expected = """
            {"topic":"t","offset":5,"leader_epoch":-1,"partition_id":0,"timestamp":7,\
            "key":{"type":"BINARY","data":"/w=="},"value":{"type":"STRING","data":"\\n"},\
            "headers":[{"name":"h","value":null},{"name":"h","value":"AA=="}]}
            {"topic":"t","offset":6,"leader_epoch":-1,"partition_id":0,"timestamp":8,\
            "key":{"type":"STRING","data":""},"value":null,"headers":[]}

            """
        #expect(result.out == expected)
        #expect(result.code == 0 && result.errors.isEmpty)
    }

    @Test func damageToAnyByteCostsOnlyItsBatch() throws {
        // Adding 69 to the length makes the batch end exactly where the next one does.
        for change: UInt8 in [69, 0xFF] {
            // Neither the base offset nor the leader epoch has a checksum.
            for index in Array(8..<12) + Array(16..<69) {
                var damaged = try batch(6)
                damaged[index] &+= change
                let path = try write([batch(5), damaged, batch(7), batch(8)])
                let result = tools.capture("set-aside", "export", path)
                #expect(try field("offset", result.out) == "5 7 8")
                #expect(result.errors.contains("skipped 69 bytes at position 69, after offset 5"))
                #expect(result.code == 1)
            }
        }
    }

    @Test func findsBatchesAcrossChunksButNotInsideValues() throws {
        var outer = try batch(7, batch(100))
        outer[30] ^= 1
        let zeros = [UInt8](repeating: 0, count: SegmentSalvage.chunkBytes - 5)
        let path = try write([zeros, batch(6, zeros), outer, batch(8), Array(batch(9).dropLast())])
        let result = tools.capture("set-aside", "export", path)
        #expect(try field("offset", result.out) == "6 8")
        #expect(result.errors.split(separator: "\n").count == 3)
    }

    /// `count` headers that each extend to the end of the file take about `count / 2` passes.
    @Test(arguments: [(126, "9"), (127, "")])
    func limitsTheSearch(count: Int, offsets: String) throws {
        var parts = [try batch(9)]
        for index in 2...count + 1 {
            var header = try batch(0)
            let length = index * 69 - 12
            header[10] = UInt8(length >> 8)
            header[11] = UInt8(length & 0xFF)
            parts.insert(header, at: 0)
        }
        let result = tools.capture("set-aside", "export", try write([[0xFF]] + parts))
        #expect(try field("offset", result.out) == offsets)
        #expect(result.errors.contains("exceeded 64 passes") == offsets.isEmpty)
    }

    @Test func showsOutcomesOnlyWhereNoMarkerCanBeMissing() throws {
        try write([batch(0, producer: 1), batch(1, producer: 2), batch(2)])
        let path = try write(
            [
                marker(3, producer: 2, commits: false), marker(4, producer: 1, commits: true),
                batch(5, producer: 1), [0xFF], batch(7, producer: 1),
                marker(8, producer: 1, commits: true), batch(9, producer: 2),
            ], base: 3)
        try write([marker(20, producer: 2, commits: true)], base: 9)
        let all = tools.capture("set-aside", "export", path).out
        #expect(try field("transaction", all) == "committed aborted - unknown committed unknown")
        let rest = tools.capture("set-aside", "export", "--for-rest", path)
        #expect(try field("offset", rest.out) == "- - -")
        #expect(rest.errors.contains("omitted 2 records of transactions without a marker"))
        let more = tools.capture("set-aside", "export", "--for-rest", "--include-unknown", path)
        #expect(more.out.split(separator: "\n").count == 5)
    }

    @Test func removesOnlyNamedSetAsideDirectories() throws {
        let aside = try write([batch(5)])
        let live = try write([batch(0)], to: "t-0")
        let nested = try write([batch(3)], to: "\(stray)/set-aside-3")
        let whole = try write([batch(0)], to: stray)
        // A partition of the topic `set-aside`, in a log directory that is named like a partition.
        let topic = try write([batch(0)], to: "disk-1/set-aside-0")
        _ = try root.write("disk-1/meta.properties", [])
        let link = "\(live)/set-aside-9"
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: live)
        func files() throws -> Set<String> {
            Set(try FileManager.default.subpathsOfDirectory(atPath: root.path))
        }
        let before = try files()
        for other in [live, root.path, "\(aside)/..", "\(aside)0", link, whole, topic, ""] {
            #expect(tools.capture("set-aside", "remove", aside, other).code == 1, "\(other)")
        }
        #expect(tools.capture("set-aside", "remove", "--log-dirs", root.path).code == 1)
        #expect(tools.capture("set-aside", "remove", "--log-dirs", live, aside).code == 1)
        #expect(try files() == before)
        #expect(tools.capture("set-aside", "remove", whole, aside + "/", nested, whole).code == 0)
        let kept = before.filter { !$0.hasPrefix(stray) && !$0.hasPrefix("t-0/set-aside-5") }
        #expect(try files() == kept)
    }

    @Test func keepsDirectoryThatIsStillBeingWritten() throws {
        let path = try write([batch(5)])
        try FileManager.default.setAttributes(
            [.modificationDate: Date() + 3600], ofItemAtPath: path)
        let removal = SetAsideRemoval { _ in try write([batch(6)], base: 6) }
        let directory = try SetAsideDirectory(named: path, within: nil)
        #expect(throws: Failure.self) { try removal.run([directory], Console(captures: true)) }
        #expect(try directory.segments().count == 2)
    }
}
