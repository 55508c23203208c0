import ClientCore
import DiskStates
import Foundation
import KafkaWire
import StreamsCore

/// Runs a topology on synthetic records.
final class Load {
    enum Input {
        /// Records alternate among the first task's topics, which get the same key sequence.
        case records
        /// Like `records`, but the first topic uses keys that the second has already received.
        case lookups
        /// Each record contains ten words and counts as ten records.
        case words
    }

    private let input: Input
    private let tasks: [StreamTask]
    private let keys: Int
    /// The number of records passed to each task.
    private var given: [Int]
    private(set) var seconds = 0.0
    private(set) var results = 0
    /// The sum of FNV-1a hashes of each result's key and value, to compare with another library.
    private(set) var digest: UInt64 = 0

    init(_ topology: Topology, _ input: Input, keys: Int, folder: String?) throws {
        self.input = input
        self.keys = keys
        tasks = try topology.parts.map { part in
            let id = TaskID(part: part.number, partition: 0)
            return StreamTask(
                topology, part, partition: 0,
                storage: try folder.map { try DiskStates($0).open(id, of: topology.name) },
                memory: 256 << 20)
        }
        given = tasks.map { _ in 0 }
    }

    func run(_ records: Int) throws {
        let size = 10_000
        let commit = 100_000
        for first in stride(from: 0, to: records, by: size) {
            let isCommitting = (first + size) % commit == 0
            var input = self.input == .words ? lines(first, size) : self.records(first, size)
            for (number, task) in tasks.enumerated() {
                let batches = task.partitions.map { partition in
                    let own = input.filter { $0.topic == partition.topic }
                    return ConsumerBatch(own, of: partition, from: Offset(Int64(given[number])))
                }
                given[number] += input.count
                let begun = clock()
                input = try work(task, batches, isCommitting)
                seconds += Double(clock() - begun) / Double(CLOCKS_PER_SEC)
            }
            for result in input where result.topic == "out" {
                results += 1
                digest &+= ((result.key ?? []) + (result.value ?? []))
                    .reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
            }
        }
        let begun = clock()
        for task in tasks { try task.writeCommitted() }
        seconds += Double(clock() - begun) / Double(CLOCKS_PER_SEC)
        for task in tasks { task.close() }
    }

    /// The measured code. It is not inlined, so that a profiler can find it by name.
    @inline(never) private func work(
        _ task: StreamTask, _ batches: [ConsumerBatch], _ isCommitting: Bool
    ) throws -> [ProducerRecord] {
        for batch in batches { try task.add(batch) }
        _ = try task.process(upTo: .max)
        // Simulate a producer that keeps up with the output.
        if isCommitting { _ = try task.prepareCommit { _ in true } }
        let outputs = task.takeOutputs()
        if isCommitting { try task.committed() }
        return outputs
    }

    /// Returns a record's timestamp. Every tenth record is 20 seconds late.
    private func time(_ number: Int) -> Int64 {
        Int64(1_000_000 + number / 10 - (number % 10 == 0 ? 20_000 : 0))
    }

    private func records(_ first: Int, _ count: Int) -> [ProducerRecord] {
        let topics = tasks[0].partitions.map(\.topic)
        let value = [UInt8](repeating: 120, count: 90)
        return (first..<first + count).map { number in
            var key = number / topics.count
            if input == .lookups, number.isMultiple(of: 2) {
                // Use a key from an earlier call, so that results do not depend on topic order.
                key = first == 0 ? -1 : key &* 2_654_435_761 % (first / 2)
            }
            return ProducerRecord(
                topic: topics[number % topics.count], key: Array("key-\(key &* 7919 % keys)".utf8),
                value: value, timestamp: time(number))
        }
    }

    private func lines(_ first: Int, _ count: Int) -> [ProducerRecord] {
        stride(from: first, to: first + count, by: 10).map { number in
            let words = (number..<number + 10).map { "word\($0 &* 7919 % keys)" }
            return ProducerRecord(
                topic: "lines", value: Array(words.joined(separator: " ").utf8),
                timestamp: time(number))
        }
    }
}
