import ClientCore
import KafkaWire
import Testing

@testable import StreamsCore

/// Stateful operators after `process`, which may change keys.
@Suite struct ProcessRepartitionTests {
    private typealias Texts = StreamsCore.Stream<String, String>

    private func swapping(_ stream: Texts, name: String = "swap") -> Texts {
        stream.process(name) { (step: StepContext<String, String>) in
            { try step.send($0.key, key: $0.value, at: $0.timestamp) }
        }
    }

    /// Sends twelve records with different keys and the value "page".
    private func run(_ build: (Flow) -> Void) throws -> TopologyTest {
        let test = TopologyTest(try Topology("app", build), partitions: 3)
        try test.send("row", key: "page", to: other)
        for number in 0..<12 { try test.send("page", key: "u\(number)", to: input) }
        return test
    }

    private func repartitionTopics(_ build: (Flow) -> Void) throws -> [String] {
        try Topology("app", build).parts.flatMap(\.repartitionSinks).sorted()
    }

    @Test func countsNewKeyInOnePartition() throws {
        let test = try run { swapping($0.stream(input)).count("n").to(counts) }
        #expect(try test.read(counts).last?.value == 12)
    }

    @Test func repartitionsAfterStatelessSteps() throws {
        let test = try run { flow in
            let global = flow.globalTable(other, store: "global")
            let swapped = swapping(flow.stream(input)).filter { _ in true }.values(as: .utf8)
                .leftJoin(global, by: { $0.key }) { value, _ in value }
            flow.stream(Topic("third", key: .utf8, value: .utf8)).merge(swapped)
                .windows(.tumbling(.seconds(1))).count("n").to(windowed(1000))
        }
        #expect(try test.read(windowed(1000)).last?.value == 12)
    }

    @Test func joinsNewKeyWithTable() throws {
        let test = try run { flow in
            swapping(flow.stream(input)).join(flow.table(other, store: "t")) { $0 + $1 }.to(texts)
        }
        #expect(try test.read(texts).count == 12)
    }

    @Test func repartitionsBeforeProcessorWithStore() throws {
        let store = Store("seen", key: .utf8, value: .int64)
        let test = try run { flow in
            swapping(flow.stream(input)).process("count", stores: store, value: .int64) {
                (step: StepContext<String, Int64>) in
                let seen = step[store]
                return { record in
                    seen["page"] = (seen["page"] ?? 0) + 1
                    try step.send(seen["page"], key: record.key, at: record.timestamp)
                }
            }.to(counts)
        }
        #expect(try test.read(counts).last?.value == 12)
    }

    @Test func countsValuesWithoutFormat() throws {
        let test = try run { swapping($0.stream(input)).mapValues { [$0] }.count("n").to(counts) }
        #expect(try test.read(counts).last?.value == 12)
    }

    @Test func failsMisplacedKeyThatCannotBeRepartitioned() throws {
        func sum(_ stream: Texts) {
            stream.mapValues { [$0] }.aggregate("n", as: .int64, initial: 0) { sum, _ in sum += 1 }
                .to(counts)
        }
        let error = #expect(throws: TaskFailure.self) {
            try run { sum(swapping($0.stream(input))) }
        }
        #expect(error?.description.contains("process step swap sent a key") == true)
        let unchanged = try run { sum(swapping(swapping($0.stream(input)))) }
        #expect(try unchanged.read(counts).count == 12)
    }

    @Test func namesRepartitionTopics() throws {
        let branches = try repartitionTopics { flow in
            let swapped = swapping(flow.stream(input), name: "my step")
            _ = (swapped.count("a"), swapped.count("b"), swapped.filter { _ in true }.count("c"))
        }
        #expect(branches == ["app-my_step-output-2-repartition", "app-my_step-output-repartition"])
        let merged = try repartitionTopics { flow in
            let rekeyed = flow.stream(other).rekey("by-value", as: .utf8) { $0.value }
            _ = swapping(flow.stream(input)).merge(rekeyed).count("n")
        }
        #expect(merged == ["app-by-value-repartition"])
        #expect(try repartitionTopics { swapping($0.stream(input)).to(texts) }.isEmpty)
        #expect(
            try repartitionTopics { _ = swapping($0.stream(input)).markAsPartitioned().count("n") }
                .isEmpty)
    }

    @Test func emitsFinalResultsOnceWhenRepartitionIsInserted() throws {
        func driver(repartitions: Bool) throws -> TopologyTest {
            let topology = try Topology("app") { flow in
                let stream = flow.stream(input).process("keep") {
                    (step: StepContext<String, String>) in
                    { try step.send($0.value, key: $0.key, at: $0.timestamp) }
                }
                (repartitions ? stream : stream.markAsPartitioned())
                    .windows(.tumbling(.milliseconds(10))).count("n", emit: .onClose)
                    .to(windowed(10))
            }
            return TopologyTest(topology, partitions: 3)
        }
        let old = try driver(repartitions: false)
        let new = try driver(repartitions: true)
        for time: Int64 in [1, 10] { try old.send("v", key: "a", at: time, to: input) }
        new.logs = old.logs
        new.committed = old.committed
        try new.restart()
        for time: Int64 in [11, 50] { try new.send("v", key: "a", at: time, to: input) }
        #expect(try new.seen(windowed(10)).sorted() == ["a[0,10]=1@1", "a[10,20]=2@11"])
    }
}
