import ClientCore
import KafkaWire
import StreamsCore
import Testing

/// Tests a storage that was written with formats other than the topology's current ones.
@Suite struct UnreadableStateTests {
    enum Kind: CaseIterable { case keyed, windowed, versioned }

    private func task(
        _ kind: Kind, _ format: Format<Int64>, _ storage: any StateStorage
    ) throws -> StreamTask {
        let topology = try Topology("app") { flow in
            switch kind {
            case .keyed:
                _ = flow.stream(input).aggregate("n", as: format, initial: 0) { n, _ in n += 1 }
            case .windowed:
                _ = flow.stream(input).windows(.tumbling(.seconds(60), grace: .zero))
                    .aggregate("n", as: format, initial: 0) { n, _ in n += 1 }
            case .versioned:
                _ = flow.table(
                    Topic("in", key: .utf8, value: format), store: "n", history: .seconds(60))
            }
        }
        return StreamTask(topology, topology.parts[0], partition: 0, storage: storage)
    }

    private func process(_ value: [UInt8], _ task: StreamTask) throws {
        let record = ProducerRecord(topic: "in", key: Array("k".utf8), value: value, timestamp: 1)
        try task.add(ConsumerBatch([record], of: task.partitions[0], from: Offset(0)))
        _ = try task.process(upTo: .max)
    }

    @Test(arguments: Kind.allCases) func failedStoreReadEmitsNoResult(_ kind: Kind) throws {
        let storage = MemoryStorage()
        let old = try task(kind, .int64, storage)
        try process([UInt8](repeating: 0, count: 8), old)
        _ = try old.prepareCommit()
        try old.committed()
        old.close()
        let narrow = Format<Int64>(
            write: { try Format.int32.write(Int32($0), &$1) },
            read: { Int64(try Format.int32.read($0)) })
        let error = #expect(throws: StateStorageError.self) {
            try process([UInt8](repeating: 0, count: 4), try task(kind, narrow, storage))
        }
        let text = try #require(error).description
        #expect(text.contains("entry of the state store n: expected an integer of"))
    }
}
