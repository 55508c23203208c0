import Foundation
import KafkaRecords
import StreamsCore
import TestSupport
import Testing

/// Compares random topologies with the results of Kafka Streams 4.4. `Golden/README.md` describes
/// the cases, and how to run more of them.
@Suite struct DifferentialTests {
    @Test func resultsMatchKafkaStreams() throws {
        let path = ProcessInfo.processInfo.environment["STREAMS_CASES"]
        let file =
            path.map { URL(filePath: $0) }
            ?? Repository.file("Tests/Streams/StreamsCoreTests/Golden/cases.txt")
        var cases: [[[String]]] = []
        for line in try Data(contentsOf: file).split(separator: 10) {
            let words = line.split(separator: 32).map { String(decoding: $0, as: UTF8.self) }
            if words[0] == "case" { cases.append([]) }
            cases[cases.count - 1].append(words)
        }
        #expect(cases.count >= 300)
        for lines in cases {
            if let difference = try firstDifference(in: lines) {
                Issue.record("case \(lines[0][1]): \(difference)")
            }
        }
    }

    /// Runs a case, and compares the final state and the output for each partition and key.
    private func firstDifference(in lines: [[String]]) throws -> String? {
        let builder = CaseTopology()
        let test = TopologyTest(
            try Topology("app") { try builder.build(lines, in: $0) },
            partitions: try #require(Int32(lines[0][2])), faults: SkipPlannedFailures(),
            usesStorage: Int(lines[0][1])?.isMultiple(of: 2) == true)
        var expected: [[String]] = []
        var newest: Int64 = 0
        for words in lines {
            switch words[0] {
            case "case", "node", "tap": break
            case "restart": try test.restart()
            case "clock": try test.advance(by: .milliseconds(try #require(Int(words[1]))))
            case "in":
                let time = try #require(Int64(words[4]))
                newest = max(newest, time)
                let header = RecordHeader(key: "h", value: Array(words[5].utf8.dropFirst(2)))
                try test.send(
                    words[3] == "-" ? nil : words[3], key: words[2] == "-" ? nil : words[2],
                    at: time, headers: words[5] == "-" ? [] : [header],
                    to: CaseTopology.topic("i" + words[1]))
            default: expected.append(words)
            }
        }
        let state = try builder.states.flatMap { try $0(test, max(newest, test.now)) }
        let found = try builder.outputs.flatMap { try output(of: $0, test) } + state
        let java = byKey(expected)
        let swift = byKey(found)
        return Set(java.keys).union(swift.keys).sorted().first { java[$0] != swift[$0] }.map {
            "\($0): expected \(java[$0] ?? []), got \(swift[$0] ?? [])"
        }
    }

    private func byKey(_ lines: [[String]]) -> [String: [String]] {
        var groups = Dictionary(grouping: lines) { $0[..<3].joined(separator: " ") }
            .mapValues { $0.map { $0[3...].joined(separator: " ") } }
        // A key can have state in several partitions after a custom partitioner.
        for key in groups.keys where key.hasPrefix("state") { groups[key]?.sort() }
        return groups
    }

    private func output(of topic: String, _ test: TopologyTest) throws -> [[String]] {
        try test.read(Topic(topic, key: .bytes, value: .utf8)).map { record in
            let key = try record.key.map { bytes in
                // Keys have one letter, which the times of a window may follow.
                try stride(from: 1, to: bytes.count, by: 8).reduce("\(Unicode.Scalar(bytes[0]))") {
                    "\($0)@\(try Format.int64.value(Array(bytes[$1..<$1 + 8])))"
                }
            }
            let headers = record.headers.map {
                "\($0.key)=\(String(decoding: $0.value ?? [], as: UTF8.self))"
            }
            return [
                topic, "\(record.partition)", key ?? "-", record.value ?? "-",
                "\(record.timestamp)", headers.isEmpty ? "-" : headers.joined(separator: ","),
            ]
        }
    }
}

/// The error that cases throw on purpose.
struct PlannedFailure: Error {}

private struct SkipPlannedFailures: FaultRule {
    func decide(_ fault: RecordFault) -> FaultDecision {
        fault.reason == "\(PlannedFailure())" ? .skip : .stop
    }
}
