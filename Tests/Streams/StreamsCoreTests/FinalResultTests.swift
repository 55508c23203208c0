import ClientCore
import KafkaWire
import StreamsCore
import Testing

/// `emit: .onClose` emits the result of each window exactly once.
@Suite struct FinalResultTests {
    private static let kinds: [Windows] = [
        .tumbling(.milliseconds(20), grace: .milliseconds(5)),
        .hopping(.milliseconds(20), every: .milliseconds(5)),
        .sliding(.milliseconds(10), grace: .milliseconds(5)),
        .sessions(gap: .milliseconds(6), grace: .milliseconds(10)),
        .sessions(gap: .milliseconds(6)),
    ]

    /// The session format keeps both bounds of any window.
    private func counting(_ windows: Windows) throws -> Topology {
        try Topology("app") {
            $0.stream(input).windows(windows).count("n", emit: .onClose).to(sessions)
        }
    }

    @Test func emitsSessionOnceWhenRecordsFallInsideIt() throws {
        let test = TopologyTest(try counting(.sessions(gap: .seconds(5), grace: .seconds(10))))
        for time: Int64 in [0, 4000, 2000, 4000] {
            try test.send("v", key: "a", at: time, to: input)
        }
        try test.send("v", key: "z", at: 100_000, to: input)
        #expect(try test.seen(sessions) == ["a[0,4000]=4@4000"])
    }

    @Test func doesNotMergeEmittedSessionIntoAnother() throws {
        let test = TopologyTest(try counting(.sessions(gap: .milliseconds(100))))
        for (key, time): (String, Int64) in [
            ("a", 0), ("b", 90), ("b", 101), ("a", 95), ("z", 999),
        ] {
            try test.send("v", key: key, at: time, to: input)
        }
        #expect(try test.seen(sessions) == ["a[0,0]=1@0", "a[95,95]=1@95", "b[90,101]=2@101"])
    }

    @Test(arguments: kinds.indices, [false, true])
    func restartsDoNotChangeFinalResults(kind: Int, usesStorage: Bool) throws {
        for seed: UInt64 in 0..<8 {
            let results = try [false, true].map { restarts in
                var random = Seeded(seed)
                let test = TopologyTest(
                    try counting(Self.kinds[kind]), partitions: 3, usesStorage: usesStorage)
                for number: Int64 in 0..<60 {
                    let key = "k\(Int.random(in: 0..<5, using: &random))"
                    let time = max(0, number - Int64.random(in: 0..<15, using: &random))
                    try test.send("v", key: key, at: time, to: input)
                    if number % 20 == 19 { try test.advanceStreamTime(by: .milliseconds(8)) }
                    if restarts, number % 20 == 19 || number % 7 == 0 { try test.restart() }
                }
                try test.advanceStreamTime(by: .seconds(1))
                if restarts { try test.restart() }
                try test.advanceStreamTime(by: .seconds(2))
                return try test.seen(sessions).sorted()
            }
            let windows = results[0].map { $0.prefix { $0 != "=" } }
            #expect(!windows.isEmpty && Set(windows).count == windows.count)
            #expect(results[0] == results[1])
        }
    }

    @Test func commitsIdleTimeWithoutNewRecordsAfterRestart() throws {
        let test = TopologyTest(try counting(.tumbling(.milliseconds(10))))
        try test.send("v", key: "a", at: 1, to: input)
        for _ in 0..<3 {
            try test.restart()
            try test.advanceStreamTime(by: .seconds(1))
        }
        #expect(try test.seen(sessions) == ["a[0,10]=1@1"])
    }

    @Test func emitsWindowWhoseChangelogWasWrittenBeforeTheFirstCommit() throws {
        let topology = try counting(.tumbling(.milliseconds(10)))
        func run(_ times: [Int64], changelog: [ProducerRecord]) throws -> [ProducerRecord] {
            let task = StreamTask(topology, topology.parts[0], partition: 0)
            let partition = TopicPartition(topic: "app-n-changelog", partition: 0)
            if !changelog.isEmpty {
                for record in ConsumerBatch(changelog, of: partition, from: Offset(0)).records {
                    try task.restore(record)
                }
            }
            try task.restored(from: [:])
            let records = times.map {
                ProducerRecord(topic: "in", key: [1], value: [], timestamp: $0)
            }
            try task.add(ConsumerBatch(records, of: task.partitions[0], from: Offset(0)))
            _ = try task.process(upTo: .max)
            _ = try task.prepareCommit()
            return task.takeOutputs()
        }
        let outputs = try run([1, 50], changelog: try run([1], changelog: []))
        #expect(outputs.count { $0.topic == "out" } == 1)
    }
}
