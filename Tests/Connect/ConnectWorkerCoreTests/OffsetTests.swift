import ConnectCore
import ConnectWorkerCore
import KafkaWire
import Testing

@Suite struct SubmittedRecordsTests {
    @Test func commitsOnlyUpToFirstUnacknowledgedRecord() {
        var records = SubmittedRecords<String, Int>()
        let first = records.submit("a", 1)
        let second = records.submit("a", 2)
        let third = records.submit("a", 3)
        let other = records.submit("b", 10)
        records.acknowledge(second)
        #expect(records.takeCommittable().isEmpty)
        records.acknowledge(first)
        records.acknowledge(other)
        records.acknowledge(other)
        #expect(records.unacknowledged == 1)
        let found = records.takeCommittable()
        #expect(found.map(\.partition) == ["a", "b"] && found.map(\.position) == [2, 10])
        #expect(records.takeCommittable().isEmpty)
        records.acknowledge(third)
        #expect(records.takeCommittable().map(\.position) == [3])
        #expect(records.unacknowledged == 0)
    }

    /// Compares with a plain list as the model, acknowledging in random order.
    @Test func commitsAcknowledgedPrefixInAnyOrder() {
        var random = SplitMix(seed: 7)
        for _ in 0..<200 {
            var records = SubmittedRecords<Int, Int>()
            var open: [(ticket: SubmittedRecords<Int, Int>.Ticket, number: Int)] = []
            var isDone: [Bool] = []
            var last = -1
            for _ in 0..<60 {
                if Bool.random(using: &random) {
                    open.append((records.submit(0, isDone.count), isDone.count))
                    isDone.append(false)
                } else if let index = open.indices.randomElement(using: &random) {
                    let entry = open.remove(at: index)
                    records.acknowledge(entry.ticket)
                    isDone[entry.number] = true
                }
                let prefix = isDone.prefix { $0 }.count - 1
                #expect(
                    records.takeCommittable().map(\.position) == (prefix > last ? [prefix] : []))
                last = prefix
                #expect(records.unacknowledged == open.count)
            }
        }
    }
}

/// A seeded random number generator.
struct SplitMix: RandomNumberGenerator {
    var state: UInt64
    init(seed: UInt64) { state = seed }
    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }
}

@Suite struct OffsetsFileTests {
    /// The bytes that Java writes for two entries, the second with a null value.
    private static let golden = bytes(
        "aced0005737200116a6176612e7574696c2e486173684d61700507dac1c31660d103000246000a6c6f6164"
            + "466163746f724900097468726573686f6c6478703f4000000000000c7708000000100000000275720002"
            + "5b42acf317f8060854e002000078700000002d5b226c6f63616c2d66696c652d736f75726365222c7b22"
            + "66696c656e616d65223a22746573742e747874227d5d7571007e00020000000e7b22706f736974696f6e"
            + "223a387d7571007e0002000000175b226f74686572222c7b227461626c65223a2274227d5d7078")
    private static let emptyGolden = bytes(
        "aced0005737200116a6176612e7574696c2e486173684d61700507dac1c31660d103000246000a6c6f6164"
            + "466163746f724900097468726573686f6c6478703f4000000000000077080000001000000000" + "78")

    private static func bytes(_ digits: String) -> [UInt8] {
        var rest = digits[...]
        var bytes: [UInt8] = []
        while !rest.isEmpty {
            bytes.append(UInt8(rest.prefix(2), radix: 16) ?? 0)
            rest = rest.dropFirst(2)
        }
        return bytes
    }

    private static let entries = [
        OffsetsFile.Entry(
            key: Array(#"["local-file-source",{"filename":"test.txt"}]"#.utf8),
            value: Array(#"{"position":8}"#.utf8)),
        OffsetsFile.Entry(key: Array(#"["other",{"table":"t"}]"#.utf8), value: nil),
    ]

    @Test func matchesJavaOffsetsFileFormat() throws {
        #expect(try OffsetsFile.read(Self.golden) == Self.entries)
        #expect(OffsetsFile.write(Self.entries) == Self.golden)
        #expect(try OffsetsFile.read(Self.emptyGolden) == [])
        #expect(OffsetsFile.write([]) == Self.emptyGolden)
        #expect(try OffsetsFile.read([]) == [])
    }

    @Test func roundTripsManyEntries() throws {
        let entries = (0..<1000).map { number in
            OffsetsFile.Entry(key: Array("key \(number)".utf8), value: Array("\(number)".utf8))
        }
        #expect(try OffsetsFile.read(OffsetsFile.write(entries)) == entries)
    }

    @Test func rejectsCorruptFilesWithoutTrapping() {
        for length in 1..<Self.golden.count {
            #expect(throws: OffsetsFileError.self) {
                try OffsetsFile.read(Array(Self.golden.prefix(length)))
            }
        }
        for index in Self.golden.indices {
            var bytes = Self.golden
            bytes[index] ^= 0xFF
            _ = try? OffsetsFile.read(bytes)
        }
        let text = #expect(throws: OffsetsFileError.self) {
            try OffsetsFile.read(Array("name=local-file-source\n".utf8))
        }
        #expect(text?.description.contains("java.util.HashMap") == true)
    }
}

@Suite struct StoredOffsetsTests {
    private static func entry(_ key: String, _ value: String?) -> OffsetsFile.Entry {
        .init(key: Array(key.utf8), value: value.map { Array($0.utf8) })
    }

    @Test func looksUpOffsetsByValueAndPreservesKeyBytes() {
        let key = #"["c", {"table":"t","protocol":1}]"#
        var offsets = StoredOffsets([Self.entry(key, #"{"lsn":5}"#)])
        #expect(offsets["c", ["protocol": .int32(1), "table": "t"]] == ["lsn": .int64(5)])
        #expect(offsets["c", ["table": "t"]] == nil && offsets["d", ["table": "t"]] == nil)
        offsets["c", ["protocol": .int64(1), "table": "t"]] = ["lsn": .int64(6)]
        #expect(offsets.entries == [Self.entry(key, #"{"lsn":6}"#)])
    }

    @Test func deletesOnlyRequestedOffsets() {
        let strange = Self.entry("not JSON", "1")
        var offsets = StoredOffsets([strange])
        offsets["c", ["filename": "a"]] = ["position": .int64(1)]
        offsets["c", ["filename": "b"]] = ["position": .int64(2)]
        offsets["c", ["filename": "a"]] = nil
        #expect(offsets["c", ["filename": "a"]] == nil)
        #expect(offsets.all(of: "c").map(\.partition) == [["filename": "b"]])
        #expect(
            offsets.entries == [
                strange, Self.entry(#"["c",{"filename":"b"}]"#, #"{"position":2}"#),
            ]
        )
    }
}

@Suite struct SinkOffsetsTests {
    private let a = TopicPartition(topic: "t", partition: 0)
    private let b = TopicPartition(topic: "t", partition: 1)

    @Test func commitsDeliveredOffsetsOnce() {
        var offsets = SinkOffsets()
        offsets.assign([a, b])
        #expect(offsets.uncommitted().isEmpty)
        offsets.deliver(a, from: 5, to: 9)
        offsets.deliver(b, from: 0, to: 3)
        #expect(offsets.uncommitted() == [a: 9, b: 3])
        #expect(offsets.uncommitted(of: [b]) == [b: 3])
        offsets.commit([a: 9, b: 3])
        #expect(offsets.uncommitted().isEmpty)
    }

    @Test func neverCommitsBeyondDeliveredOffsets() {
        var offsets = SinkOffsets()
        offsets.assign([a])
        offsets.deliver(a, from: 0, to: 9)
        let asked = offsets.uncommitted()
        #expect(offsets.committable([a: 4], of: asked) == [a: 4])
        #expect(offsets.committable([a: 10], of: asked) == [:])
        #expect(offsets.committable([b: 1], of: asked) == [:])
        offsets.commit([a: 4])
        #expect(offsets.committable([a: 4], of: asked) == [:])
        #expect(offsets.uncommitted() == [a: 9])
    }

    @Test func commitsLowerOffsetsAfterTruncation() {
        var offsets = SinkOffsets()
        offsets.assign([a])
        offsets.deliver(a, from: 0, to: 500)
        offsets.commit([a: 500])
        offsets.deliver(a, from: 0, to: 200)
        #expect(offsets.committable([a: 200], of: offsets.uncommitted()) == [a: 200])
    }

    @Test func rewindsToLastCommit() {
        var offsets = SinkOffsets()
        offsets.assign([a, b])
        offsets.deliver(a, from: 5, to: 9)
        offsets.deliver(b, from: 2, to: 4)
        offsets.commit([b: 4])
        #expect(offsets.rewind() == [a: 5])
        #expect(offsets.uncommitted().isEmpty)
        offsets.revoke([a])
        offsets.deliver(a, from: 5, to: 6)
        #expect(offsets.uncommitted().isEmpty && offsets.partitions == [b])
    }
}
