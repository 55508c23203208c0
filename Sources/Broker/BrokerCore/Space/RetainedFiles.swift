import BrokerMetrics
import KafkaWire
import LogStorage
import PartitionCells

/// Measures the strays and set-aside directories of a node, which no retention deletes. Safe to use
/// from any thread, also with a partition's lock held.
final class RetainedFiles: @unchecked Sendable {
    // Sendable: `entries` is accessed only with `lock` held.

    /// The age at which a size is measured again, in ms. An operator may have deleted the files.
    static let maxAgeMs: Int64 = 30_000

    private struct Entry {
        var bytes = 0
        /// When the last measurement has started (monotonic ms); `nil` if the files have changed.
        var measuredMs: Int64?

        func isDue(_ now: Int64) -> Bool { measuredMs.map { now - $0 >= maxAgeMs } ?? true }
    }

    private let lock: any PartitionLock
    /// By the path of a stray, or of a log with set-aside directories.
    private var entries: [String: Entry] = [:]

    init(lock: any PartitionLock) { self.lock = lock }

    /// Records a stray, or the directory of a log that may have set-aside directories.
    func track(_ path: String) { lock.locked { entries[path, default: Entry()].measuredMs = nil } }

    /// Updates the sizes that are new or old, and forgets the files that are gone. Blocks.
    ///
    /// - Parameter now: the monotonic time in ms.
    func measure(now: Int64, _ environment: NodeEnvironment) {
        for path in lock.locked({ entries.filter { $0.value.isDue(now) }.keys.sorted() }) {
            lock.locked { entries[path]?.measuredMs = now }
            do throws(FileError) {
                let bytes = try RemovedReplica.retainedBytes(in: path, environment.fileSystem)
                lock.locked {
                    entries[path]?.bytes = bytes
                    if bytes == 0, entries[path]?.measuredMs != nil { entries[path] = nil }
                }
            } catch {
                // A concurrent deletion is complete at the next attempt.
                guard !error.isNotFound else { continue }
                environment.report(.directory(.fileDamaged("cannot measure \(path): \(error)")))
            }
        }
    }

    /// Returns the bytes in the strays, or else in the set-aside directories, of a log directory.
    func bytes(in directory: String, ofStrays: Bool) -> Int {
        lock.locked { entries }.reduce(0) { sum, entry in
            let isInside =
                entry.key.split(separator: "/").dropLast()
                == directory.split(separator: "/")[...]
            let isStray = entry.key.hasSuffix(PartitionDirectoryName.Role.stray.rawValue)
            return isInside && isStray == ofStrays ? sum + entry.value.bytes : sum
        }
    }
}

extension NodeMetrics {
    /// The space that strays and set-aside directories use in each directory.
    func retainedFamilies() -> [MetricFamily] {
        guard let files = view.damage?.retained else { return [] }
        let paths = view.directories.space.all.map(\.path)
        var labels = LabelTable()
        for path in paths { labels.add([(label("logDirectory", "logdirectory"), path)]) }
        return [
            MetricFamily(
                MetricName("martlet_log_directory_stray_bytes"), .gauge,
                "Bytes in stray directories: replicas that the broker keeps, but does not serve.",
                labels, paths.map { files.bytes(in: $0, ofStrays: true) }),
            MetricFamily(
                MetricName("martlet_log_directory_set_aside_bytes"), .gauge,
                "Bytes in the set-aside directories of the logs.", labels,
                paths.map { files.bytes(in: $0, ofStrays: false) }),
        ]
    }
}
