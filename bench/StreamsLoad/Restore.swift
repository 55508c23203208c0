import ClientCore
import DiskStates
import Foundation
import KafkaWire
import StreamsCore

/// Measures the CPU time to restore a count of many keys from its changelog to disk, compared with
/// writing the same entries directly to storage. Then measures the time to reopen the state.
final class Restore {
    let keys: Int
    /// The maximum size of the in-memory state, in bytes.
    let memory: Int
    let folder: String
    /// The number of keys per direct write to storage; roughly the batch size of a restore.
    private static let bulk: Int64 = 200_000
    private let store = Store("n", key: .utf8, value: .int64)
    /// The peak anonymous memory of the process during the restore, in MB.
    private var most = 0

    init(keys: Int, memory: Int, folder: String) {
        self.keys = keys
        self.memory = memory
        self.folder = folder
    }

    func run() throws {
        let topology = try Topology("restore") { flow in
            flow.stream(Topic("in", key: .utf8, value: .utf8)).count("n")
                .to(Topic("out", key: .utf8, value: .int64))
        }
        // The time to generate the records is subtracted from the results.
        let making = try timed { try forEachBatch { _ in } }
        let plain = try timed { try write() }
        print("storage alone: \(Int(Double(keys) / (plain - making))) keys a second")
        let restoring = try timed {
            let task = try open(topology)
            try forEachBatch { batch in
                for record in batch.records { try task.restore(record) }
                if batch.nextOffset.rawValue % 100_000 == 0 { most = max(most, try ownMemory()) }
            }
            try finish(task)
        }
        print("restore: \(Int(Double(keys) / (restoring - making))) keys a second")
        let begun = ContinuousClock.now
        let new = try open(topology)
        try new.restored(from: [:], upTo: new.changelogs)
        let first = try value(in: new, of: 0)
        let last = try value(in: new, of: keys - 1)
        guard first == 0, last == Int64(keys - 1) else {
            throw StateStorageError("the first and last key have \(first ?? -1), \(last ?? -1)")
        }
        print("restart: \((ContinuousClock.now - begun) / .milliseconds(1)) ms")
        print("memory: \(most) MB at most, without the page cache")
        new.close()
    }

    private func value(in task: StreamTask, of key: Int) throws -> Int64? {
        try task.view(of: store)?[name(key)]
    }

    private func open(_ topology: Topology) throws -> StreamTask {
        let id = TaskID(part: 0, partition: 0)
        return StreamTask(
            topology, topology.parts[0], partition: 0,
            storage: try DiskStates(folder).open(id, of: topology.name), memory: memory)
    }

    private func finish(_ task: StreamTask) throws {
        let ends = task.changelogs
        try task.restored(from: [:], upTo: ends)
        task.close()
    }

    private func timed(_ body: () throws -> Void) rethrows -> Double {
        let begun = clock()
        try body()
        return Double(clock() - begun) / Double(CLOCKS_PER_SEC)
    }

    // MARK: Records

    private func name(_ number: Int) -> String { "key-\(number)" }

    /// Generates batches with unsorted keys, as in a real changelog.
    private func forEachBatch(_ body: (ConsumerBatch) throws -> Void) throws {
        let partition = TopicPartition(topic: "restore-n-changelog", partition: 0)
        let size = 1000
        for first in stride(from: 0, to: keys, by: size) {
            let records = (first..<min(keys, first + size)).map { number in
                let key = number &* 7_368_787 % keys
                return ProducerRecord(
                    topic: partition.topic, key: Array(name(key).utf8), value: value(key),
                    timestamp: 1_000_000)
            }
            try body(ConsumerBatch(records, of: partition, from: Offset(Int64(first))))
        }
    }

    private func value(_ number: Int) -> [UInt8] {
        (0..<8).reversed().map { UInt8(truncatingIfNeeded: number >> ($0 * 8)) }
    }

    /// Writes the entries that a restore would create directly to storage, without a task.
    private func write() throws {
        let storage = try DiskStates(folder).open(TaskID(part: 0, partition: 0), of: "plain")
        var changes = StateChanges()
        try forEachBatch { batch in
            for record in batch.records {
                let value = record.value.map { [UInt8](repeating: 0, count: 8) + $0 }
                changes.set([0, 1] + (record.key ?? []), value)
            }
            guard batch.nextOffset.rawValue.isMultiple(of: Self.bulk) else { return }
            try storage.write(changes)
            changes = StateChanges()
        }
        try storage.write(changes)
        storage.close()
    }

    /// Returns the anonymous memory of the process in MB, which excludes LMDB's file-backed pages.
    private func ownMemory() throws -> Int {
        let status = try String(contentsOfFile: "/proc/self/status", encoding: .utf8)
        let line = status.split(separator: "\n").first { $0.hasPrefix("RssAnon:") }
        return (line?.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0) / 1024
    }
}
