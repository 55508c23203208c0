import BrokerMetrics
import KafkaWire
import LogStorage

/// Tracks the strays, set-aside directories and damaged journals of a node, which only an operator
/// deletes. Safe to use from any thread, also with a partition's lock held.
package final class RetainedFiles: @unchecked Sendable {
    // Sendable: the variables are accessed only with `lock` held.

    /// The age at which a size is measured again, in ms. An operator may have deleted the files.
    package static let maxAgeMs: Int64 = 30_000

    private struct Entry {
        var bytes = 0
        /// When the last measurement has started (monotonic ms); `nil` if the files have changed.
        var measuredMs: Int64?

        func isDue(_ now: Int64) -> Bool { measuredMs.map { now - $0 >= maxAgeMs } ?? true }
    }

    private let lock: any PartitionLock
    /// By the path of a stray, or of a log with set-aside directories.
    private var entries: [String: Entry] = [:]
    /// The log directory of each file that records a damaged journal.
    private var journals: [String: String] = [:]
    /// When their existence was last checked, in monotonic ms.
    private var journalsCheckedMs: Int64?

    package init(lock: any PartitionLock) { self.lock = lock }

    /// Records a stray, or the directory of a log that may have set-aside directories.
    ///
    /// - Parameter bytes: the size to report until the first measurement.
    package func track(_ path: String, bytes: Int = 0) {
        lock.locked { entries[path, default: Entry(bytes: bytes)].measuredMs = nil }
    }

    /// Records the files with which a log directory shows that its journal was damaged.
    package func trackDamagedJournals(_ paths: [String], in directory: String) {
        lock.locked { for path in paths { journals[path] = directory } }
    }

    /// The number of such files, for each log directory that has any.
    package var damagedJournals: [String: Int] {
        lock.locked { journals }.values.reduce(into: [:]) { $0[$1, default: 0] += 1 }
    }

    /// Updates the sizes that are new or old, and forgets the files that are gone. Blocks.
    ///
    /// - Parameter now: the monotonic time in ms.
    package func measure(now: Int64, _ fileSystem: any FileSystem, report: (NodeEvent) -> Void) {
        forgetDeletedJournals(now: now, fileSystem, report: report)
        for path in lock.locked({ entries.filter { $0.value.isDue(now) }.keys.sorted() }) {
            lock.locked { entries[path]?.measuredMs = now }
            do throws(FileError) {
                let bytes = try RemovedReplica.retainedBytes(in: path, fileSystem)
                lock.locked {
                    entries[path]?.bytes = bytes
                    if bytes == 0, entries[path]?.measuredMs != nil { entries[path] = nil }
                }
            } catch {
                // A concurrent deletion is complete at the next attempt.
                guard !error.isNotFound else { continue }
                report(.directory(.fileDamaged("cannot measure \(path): \(error)")))
            }
        }
    }

    private func forgetDeletedJournals(
        now: Int64, _ fileSystem: any FileSystem, report: (NodeEvent) -> Void
    ) {
        let due: [String] = lock.locked {
            if let last = journalsCheckedMs, now - last < Self.maxAgeMs { return [] }
            journalsCheckedMs = now
            return journals.keys.sorted()
        }
        for path in due {
            do throws(FileError) {
                if try fileSystem.status(path) == nil { lock.locked { journals[path] = nil } }
            } catch {
                report(.directory(.fileDamaged("cannot check \(path): \(error)")))
            }
        }
    }

    /// Returns the bytes in the strays, or else in the set-aside directories, of a log directory.
    package func bytes(in directory: String, ofStrays: Bool) -> Int {
        lock.locked { entries }.reduce(0) { sum, entry in
            let isInside =
                entry.key.split(separator: "/").dropLast()
                == directory.split(separator: "/")[...]
            let isStray = entry.key.hasSuffix(PartitionDirectoryName.Role.stray.rawValue)
            return isInside && isStray == ofStrays ? sum + entry.value.bytes : sum
        }
    }
}
