import ClientCore
import KafkaRecords
import KafkaWire
import Testing

@testable import StreamsCore

/// Tombstones, headers, record positions and output partitions.
@Suite struct RecordTests {
    private let trace = RecordHeader(key: "traceparent", value: [1])

    private func driver(
        partitions: Int32 = 1, _ build: (Stream<String, String>) -> Void
    ) throws -> TopologyTest {
        TopologyTest(try Topology("app") { build($0.stream(input)) }, partitions: partitions)
    }

    @Test func functionsThatIgnoreTheValueSeeTombstones() throws {
        let test = try driver { stream in
            let (german, rest) = stream.filter { $0.key?.hasPrefix("eu") == true }
                .split { record in
                    guard let key = record.key else { return false }
                    return key.hasSuffix("de")
                }
            german.rekey("short", as: .utf8) { $0.key.map { String($0.suffix(2)) } }.to(texts)
            rest.to { $0.timestamp < 0 ? "never" : "other" }
        }
        for key in ["us-1", "eu-de", "eu-fr"] { try test.send(nil, key: key, to: input) }
        #expect(try test.seen(texts) == ["de=-@0"])
        #expect(try test.seen(other) == ["eu-fr=-@0"])
    }

    @Test func functionsThatReadTheValueAreNotCalledForTombstones() throws {
        let test = try driver { stream in
            let (long, short) = stream.filter { "\($0.value)" == "v" }
                .split { record in
                    let text = record.value
                    return text.count > 1
                }
            long.merge(short).to(texts)
            stream.rekey("by-value", as: .utf8) { "\($0.value)" }.to(other)
        }
        try test.send("v", key: "a", to: input)
        try test.send(nil, key: "a", to: input)
        #expect(try test.seen(texts) == ["a=v@0", "a=-@0", "a=-@0"])
        #expect(try test.seen(other) == ["v=v@0"])
        #expect(test.skipped == [.noValue: 1])
    }

    @Test func closureWithTwoParametersStillDestructuresAPair() throws {
        let test = try driver { stream in
            stream.mapValues { ($0, $0.count) }.mapValues(as: .utf8) { text, count in
                "\(text) \(count)"
            }
            .table("rows").mapValues { ($0, "!") }.mapValues(as: .utf8) { "\($0)\($1)" }.to(texts)
        }
        try test.send("ab", key: "k", to: input)
        #expect(try test.seen(texts) == ["k=ab 2!@0"])
    }

    @Test func customStepSetsHeadersAndTimersHaveNone() throws {
        let test = try driver { [trace] stream in
            stream.process("p") { (step: StepContext<String, String>) in
                step.every(.seconds(1), of: .streamTime) { try step.send("tick", key: "t", at: $0) }
                return { record in
                    try step.send("new", key: "a", at: 0, headers: record.headers + [trace])
                    try step.send("same", key: "a", at: 0)
                }
            }.mapRecords { "\($0.value) \($0.topic ?? "-") \($0.offset ?? -1)" }.to(texts)
        }
        try test.send("v", key: "a", headers: [trace], to: input)
        let found = try test.read(texts)
        #expect(found.map(\.value) == ["new in 0", "same in 0", "tick - -1"])
        #expect(found.map(\.headers) == [[trace, trace], [trace], []])
    }

    @Test func resultOnCommitHasTheHeadersOfItsLastRecord() throws {
        let topology = try Topology("app") {
            $0.stream(input).count("n", emit: .onCommit).to(counts)
        }
        let test = TopologyTest(topology, commitsAlways: false)
        try test.send("v", key: "a", to: input)
        try test.send("v", key: "a", headers: [trace], to: input)
        try test.send("v", key: "b", to: input)
        try test.commit()
        #expect(try test.read(counts).map(\.headers) == [[trace], []])
    }

    @Test func timeExtractorSeesHeadersAndOffset() throws {
        let timed = Topic("in", key: .utf8, value: .utf8) {
            Int64($0.headers.count) * 100 + ($0.offset ?? -1)
        }
        let test = TopologyTest(try Topology("app") { $0.stream(timed).to(texts) })
        for _ in 0..<2 { try test.send("v", key: "a", headers: [trace], to: timed) }
        #expect(try test.read(texts).map(\.timestamp) == [100, 101])
    }

    /// Kafka Streams 4.4 writes all five windows to partition 1, which is that of the key `w0`.
    @Test(arguments: [false, true]) func windowsOfAKeyShareItsPartition(isDynamic: Bool) throws {
        let output = windowed(60_000)
        let test = try driver(partitions: 3) { stream in
            let results = stream.windows(.tumbling(.seconds(60))).count("minutes").changes()
            if isDynamic { results.to { _ in "out" } } else { results.to(output) }
        }
        for minute: Int64 in 0..<5 {
            try test.send("v", key: "w0", at: 1_798_500_000_000 + minute * 60_000, to: input)
        }
        #expect(try test.read(output).map(\.partition) == [1, 1, 1, 1, 1])
    }

    @Test func partitionerChoosesAnExistingPartition() throws {
        let test = try driver(partitions: 3) { stream in
            stream.to(texts) { record, count in
                record.value.flatMap { Int32($0) }.map { count - $0 }
            }
        }
        for value in ["3", "by key", "1"] { try test.send(value, key: "w0", to: input) }
        #expect(
            try test.read(texts).map { "\($0.partition) \($0.value ?? "")" } == [
                "0 3", "1 by key", "2 1",
            ])
        for value in ["0", "4"] {
            let failure = #expect(throws: TaskFailure.self) {
                try driver(partitions: 3) {
                    $0.to(texts) { record, _ in 3 - (Int32(record.value ?? "") ?? 0) }
                }
                .send(value, key: "a", to: input)
            }
            #expect(failure?.fault.reason.contains("from 0 to 2") == true)
        }
    }

    @Test func truncatedRecordContextIsRejected() throws {
        var origin = RecordOrigin()
        origin.headers = [trace, RecordHeader(key: "empty", value: nil)]
        var bytes: [UInt8] = []
        origin.write(timestamp: 7, &bytes)
        var whole = bytes[...]
        #expect(try RecordOrigin.read(&whole).origin.headers == origin.headers)
        for count in 0..<bytes.count {
            var part = bytes[..<count]
            #expect(throws: FormatError.self) { try RecordOrigin.read(&part) }
        }
    }
}
