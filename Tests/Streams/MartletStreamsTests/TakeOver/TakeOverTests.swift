import KafkaWire
import MartletStreams
import StreamsCore
import Testing

/// Kafka Streams processed the first half of the input, and tasks continue from its changelogs.
@Suite struct TakeOverTests {
    /// The tasks of a topology on one partition, with the changelogs and offsets that they commit.
    private struct Instance {
        let topology: Topology
        var changelogs: [String: [ProducerRecord]]
        var committed: [TopicPartition: CommittedOffset]
        let usesStorage: Bool
        var tasks: [StreamTask] = []
        var output: [String] = []

        mutating func start() throws {
            tasks = try topology.parts.map { part in
                let task = StreamTask(
                    topology, part, partition: 0, storage: usesStorage ? MemoryStorage() : nil,
                    memory: 0)
                for partition in task.changelogs.keys {
                    let batch = ConsumerBatch(
                        changelogs[partition.topic] ?? [], of: partition, from: Offset(0))
                    for record in batch.records { try task.restore(record) }
                }
                try task.restored(from: committed)
                return task
            }
        }

        mutating func advanceStreamTime(to time: Int64) throws {
            try tasks[0].advanceStreamTime(to: time)
            for result in tasks[0].takeOutputs() { try send(result) }
        }

        mutating func send(_ record: ProducerRecord) throws {
            let partition = TopicPartition(topic: record.topic, partition: 0)
            guard let task = tasks.first(where: { $0.partitions.contains(partition) }) else {
                guard record.topic.hasSuffix("-out") else {
                    return changelogs[record.topic, default: []].append(record)
                }
                return output.append(
                    JavaCase.line(key: record.key, value: record.value, record.timestamp))
            }
            try task.add(ConsumerBatch([record], of: partition, from: Offset(0)))
            _ = try task.process(upTo: .max)
            committed.merge(try task.prepareCommit()) { $1 }
            try task.committed()
            for result in task.takeOutputs() { try send(result) }
        }
    }

    private func instance(_ java: JavaCase, usesStorage: Bool = false) throws -> Instance {
        let topology = try TakeOverJobs.topology(java.job).takingOver(
            from: Array(java.changelogs.keys), stores: TakeOverJobs.javaStores(java.job))
        #expect(topology.storesWithoutChangelog(among: Array(java.changelogs.keys)) == [])
        let committed = java.metadata.map {
            (TopicPartition(topic: $0, partition: 0), CommittedOffset(Offset(0), metadata: $1))
        }
        var instance = Instance(
            topology: topology, changelogs: java.changelogs,
            committed: Dictionary(uniqueKeysWithValues: committed), usesStorage: usesStorage)
        try instance.start()
        return instance
    }

    /// - Parameter restarts: whether the tasks use a storage and restart after each record, so that
    ///   they restore changelogs with the records of both libraries.
    @Test(arguments: TakeOverJobs.names, [false, true])
    func resultEqualsJavasForTheWhole(job: String, restarts: Bool) throws {
        let cases = try JavaCase.all.get().filter { $0.job == job }
        #expect(cases.count == 5)
        for java in cases {
            var instance = try instance(java, usesStorage: restarts)
            for record in java.secondHalf {
                try instance.send(record)
                if restarts { try instance.start() }
            }
            // `suppress` emits a window that includes its end 1 ms before it closes.
            if job == "sliding-suppressed" || job == "sessions-suppressed" {
                try instance.advanceStreamTime(to: (instance.tasks[0].streamTime ?? 0) + 1)
            }
            // Java delays unmatched records and, from seed 3 on, final results.
            let isOrdered = java.seed < 3 && job != "left-join" && job != "outer-join"
            func byKey(_ lines: [String]) -> [Substring: [String]] {
                Dictionary(grouping: isOrdered ? lines : lines.sorted()) { $0.prefix { $0 != " " } }
            }
            let found = byKey(java.first + instance.output)
            let expected = byKey(java.whole)
            for key in Set(found.keys).union(expected.keys) {
                #expect(found[key] == expected[key], "seed \(java.seed)")
            }
        }
    }

    @Test(arguments: ["tumbling-final", "tumbling-suppressed", "sessions-suppressed", "left-join"])
    func idleTimeEmitsWhatJavaLeftOpen(job: String) throws {
        let java = try #require(try JavaCase.all.get().first { $0.job == job && $0.seed == 1 })
        var takenOver = try instance(java)
        var own = try instance(java)
        own.changelogs = [:]
        own.committed = [:]
        try own.start()
        for record in java.firstHalf { try own.send(record) }
        try takenOver.advanceStreamTime(to: 100_000)
        try own.advanceStreamTime(to: 100_000)
        #expect(!takenOver.output.isEmpty)
        #expect((java.first + takenOver.output).sorted() == own.output.sorted())
    }

    @Test func ownChangelogsTakePrecedence() throws {
        let topology = try TakeOverJobs.topology("left-join")
        let own = topology.parts[0].changelogs.map(\.name)
        let java = try #require(try JavaCase.all.get().first { $0.job == "left-join" })
        #expect(try topology.takingOver(from: own + java.changelogs.keys).parts == topology.parts)
    }

    @Test(arguments: [
        (["t": "x"], "names the store t"), (["s": "x"], "count-x-changelog does not"),
    ])
    func rejectsWrongJavaStores(stores: [String: String], problem: String) throws {
        let error = #expect(throws: TopologyError.self) {
            try TakeOverJobs.topology("count").takingOver(from: [], stores: stores)
        }
        #expect(error?.description.contains(problem) == true)
    }

    /// A damaged record is either still readable or an error that names the store.
    @Test(arguments: [("suppress", "s-store"), ("left-join", "j-left-shared-join-store")])
    func survivesDamagedBuffers(job: String, store: String) throws {
        var java = try #require(try JavaCase.all.get().first { $0.job == job && $0.seed == 0 })
        let topic = "\(job)-\(store)-changelog"
        var record = try #require(java.changelogs[topic]?.first { $0.value != nil })
        let value = record.value ?? []
        let start = java
        var failures = 0
        for index in value.indices {
            for damaged in [value[..<index], value[..<index] + [0x7F] + value[(index + 1)...]] {
                record.value = Array(damaged)
                java = start
                java.changelogs[topic]?.append(record)
                do { _ = try instance(java) } catch is StateStorageError { failures += 1 }
            }
        }
        #expect(failures >= 9)
    }

    @Test func unreadableChangelogNamesItsStore() throws {
        var java = try #require(try JavaCase.all.get().first { $0.job == "suppress" })
        java.changelogs["suppress-s-store-changelog"]?[0].headers = [.init(key: "v", value: [1])]
        let error = #expect(throws: StateStorageError.self) { try instance(java) }
        #expect(error?.description.contains("cannot restore the store s from") == true)
    }
}
