import ClientCore
import KafkaWire
import StreamsCore
import Testing

/// Tests copying a storage while its task keeps running.
@Suite struct CheckpointTests {
    private let store = Store("n", key: .utf8, value: .int64)
    private let changelog = TopicPartition(topic: "app-n-changelog", partition: 0)

    private func task(_ storage: any StateStorage) throws -> StreamTask {
        let topology = try Topology("app") { _ = $0.stream(input).count("n") }
        return StreamTask(topology, topology.parts[0], partition: 0, storage: storage, memory: 0)
    }

    /// Increments each key's count and commits. Returns the changelog records.
    private func count(_ keys: Range<Int>, _ task: StreamTask) throws -> [ProducerRecord] {
        let records = keys.map {
            ProducerRecord(topic: "in", key: Array("k\($0)".utf8), value: [], timestamp: 1)
        }
        try task.add(ConsumerBatch(records, of: task.partitions[0], from: Offset(0)))
        _ = try task.process(upTo: .max)
        _ = try task.prepareCommit()
        defer { #expect(throws: Never.self) { try task.committed() } }
        return task.takeOutputs()
    }

    private func contents(_ task: StreamTask) throws -> [String: Int64] {
        var contents: [String: Int64] = [:]
        try task.view(of: store)?.forEach { contents[$0] = $1 }
        return contents
    }

    /// - Parameter pages: The number of pages after which the copy is aborted.
    @Test(arguments: [0, 1, 3, Int.max]) func changelogCompletesCheckpointCopy(pages: Int) throws {
        let source = try task(MemoryStorage())
        var log = try count(0..<100, source)
        try source.keep([changelog: Offset(100)])
        let storage = MemoryStorage()
        let copy = try #require(try CheckpointCopy(into: storage))
        var taken = 0
        while taken < pages, let next = copy.next {
            try copy.take(try #require(try source.checkpointPage(from: next, size: 300))[...])
            log += try count(taken * 5..<taken * 5 + 20, source)
            taken += 1
        }
        let target = try task(storage)
        let first = try #require(target.changelogs[changelog])
        #expect(first == Offset(pages == .max ? 100 : 0))
        let rest = Array(log.dropFirst(Int(first.rawValue)))
        for record in ConsumerBatch(rest, of: changelog, from: first).records {
            try target.restore(record)
        }
        try target.restored(from: [:])
        #expect(try contents(target) == contents(source))
        #expect(try CheckpointCopy(into: storage) == nil, "the storage is no longer empty")
    }

    @Test(arguments: [[0], [0, 0, 0, 9, 1], [0, 0, 0, 1, 7], [255, 255, 255, 255]] as [[UInt8]])
    func rejectsTruncatedPage(page: [UInt8]) throws {
        let copy = try #require(try CheckpointCopy(into: MemoryStorage()))
        #expect(throws: FormatError.self) { try copy.take(page[...]) }
    }
}
