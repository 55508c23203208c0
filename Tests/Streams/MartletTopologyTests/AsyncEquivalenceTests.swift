import Foundation
import KafkaWire
import MartletTopology
import Testing

/// Replaces stateless steps of seeded random topologies with their async forms. `STREAMS_SEEDS`
/// sets the number of topologies.
@Suite struct AsyncEquivalenceTests {
    private static let seeds =
        ProcessInfo.processInfo.environment["STREAMS_SEEDS"].flatMap { UInt64($0) } ?? 60
    private static let nodeCount = 7
    private let input = Topic("in", key: .utf8, value: .int64)

    private func output(_ node: Int) -> Topic<String, Int64> {
        Topic("out-\(node)", key: .utf8, value: .int64)
    }

    @Test func asyncStepsAndRestartsLeaveResultsUnchanged() async throws {
        for seed in 0..<Self.seeds {
            let expected = try await results(seed, isAsync: false, restarts: false)
            try #require(!expected.isEmpty, "seed \(seed)")
            for restarts in [false, true] {
                let found = try await results(seed, isAsync: true, restarts: restarts)
                for key in Set(expected.keys).union(found.keys).sorted() {
                    try #require(
                        found[key] == expected[key], "seed \(seed), \(key), restarts: \(restarts)")
                }
            }
        }
    }

    @Test func expiringStoreSeesTheStreamTimeOfItsRecord() async throws {
        let service = GatedService()
        let topology = try Topology("app") { flow in
            let called = StatelessStep.map.addAsync(to: flow.stream(input), concurrency: 9, service)
            StatefulStep.deduplicate.add(to: called, "recent").to(output(0))
        }
        let test = TopologyTest(topology)
        for time: Int64 in [0, 60, 65, 120, 180] { try test.send(1, key: "k", at: time, to: input) }
        try await service.whileOpen { try await test.finishCalls() }
        #expect(try test.read(output(0)).map(\.timestamp) == [0, 60, 120, 180])
    }

    /// Returns a tree of operators, each of which writes to a topic of its own. With a service, at
    /// least one of them is async.
    private func topology(_ random: inout SplitMix64, _ service: GatedService?) throws -> Topology {
        try Topology("app") { flow in
            var streams = [flow.stream(input)]
            let replaced = Int.random(in: 0..<3, using: &random)
            for node in 0..<Self.nodeCount {
                let parent = random.pick(Array(streams.suffix(2)))
                let stateless = random.pick(StatelessStep.allCases)
                let stateful = random.pick(StatefulStep.allCases)
                let concurrency = random.pick([1, 3, 100])
                let kind = node == replaced ? 0 : Int.random(in: 0..<6, using: &random)
                let stream =
                    if kind == 0, let service {
                        stateless.addAsync(to: parent, concurrency: concurrency, service)
                    } else if kind < 2 {
                        stateless.add(to: parent)
                    } else {
                        stateful.add(to: parent, "s\(node)")
                    }
                stream.to(output(node))
                streams.append(stream)
            }
        }
    }

    /// Returns the results by operator and key, for input that is partly out of order.
    ///
    /// - Parameter restarts: whether to restart after every commit.
    private func results(
        _ seed: UInt64, isAsync: Bool, restarts: Bool
    ) async throws -> [String: [String]] {
        var random = SplitMix64(seed: seed)
        let service = GatedService()
        let test = TopologyTest(
            try topology(&random, isAsync ? service : nil), faults: .skip, commitsAlways: false,
            usesStorage: seed.isMultiple(of: 2))
        var time: Int64 = 100
        for _ in 0..<5 {
            for _ in 0..<random.pick([1, 4, 12]) {
                time += random.pick([0, 2, 5, 25])
                let value = Int64.random(in: 0..<1000, using: &random)
                try test.send(
                    value < 100 ? nil : value, key: random.pick(["a", "b", "c"]),
                    at: time - random.pick([0, 0, 0, 7, 30]),
                    headers: [RecordHeader(key: "\(value)", value: nil)], to: input)
            }
            try await service.whileOpen { try await test.finishCalls() }
            try test.commit()
            if restarts { try test.restart() }
        }
        var results: [String: [String]] = [:]
        for node in 0..<Self.nodeCount {
            for record in try test.read(output(node)) {
                results["node \(node), key \(record.key ?? "-")", default: []].append(
                    "\(record.value ?? -1)@\(record.timestamp) \(record.headers.first?.key ?? "-")")
            }
        }
        return results
    }
}

extension SplitMix64 {
    fileprivate mutating func pick<Item>(_ items: [Item]) -> Item {
        items[Int.random(in: items.indices, using: &self)]
    }
}
