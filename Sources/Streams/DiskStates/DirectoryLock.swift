import Foundation
import StreamsCore

/// Locks a task's state directory for one process, and deletes its LMDB files if they are too old
/// or may be corrupt.
///
/// Individual writes are not synced, so a power failure may persist them out of order. While the
/// directory is in use, the file `in-use` holds the boot ID. A process that finds the ID of another
/// boot starts with an empty store.
final class DirectoryLock {
    private let directory: String
    private let lock: Int32

    init(_ directory: String, maximumAge: Duration) throws {
        self.directory = directory
        let path = "\(directory)/lock"
        lock = open(path, O_CREAT | O_RDWR | O_CLOEXEC, 0o644)
        guard lock >= 0 else { throw StateStorageError("cannot open \(path): \(reason())") }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            let cause = errno == EWOULDBLOCK ? "another process has locked it" : reason()
            close(lock)
            throw StateStorageError(
                "the state directory \(directory) is in use: \(cause); give each process its own "
                    + "directory"
            )
        }
        do {
            try clear(unless: isSound && isNewerThan(maximumAge))
            try markUse()
        } catch {
            close(lock)
            throw error
        }
    }

    private func reason() -> String { String(cString: strerror(errno)) }

    private static var boot: String {
        let path = "/proc/sys/kernel/random/boot_id"
        return (try? String(contentsOfFile: path, encoding: .utf8)) ?? "unknown"
    }

    private var markPath: String { "\(directory)/in-use" }
    private var data: String { "\(directory)/data.mdb" }

    private var isSound: Bool {
        guard FileManager.default.fileExists(atPath: markPath) else { return true }
        return (try? String(contentsOfFile: markPath, encoding: .utf8)) == Self.boot
    }

    private func isNewerThan(_ maximumAge: Duration) -> Bool {
        let attributes = try? FileManager.default.attributesOfItem(atPath: data)
        guard let written = attributes?[.modificationDate] as? Date else { return true }
        return Duration.seconds(Date().timeIntervalSince(written)) < maximumAge
    }

    private func clear(unless isGood: Bool) throws {
        guard !isGood else { return }
        for path in [data, "\(directory)/lock.mdb"]
        where FileManager.default.fileExists(atPath: path) {
            try FileManager.default.removeItem(atPath: path)
        }
    }

    /// Writes the boot ID to the `in-use` marker file and syncs it, before the store is written.
    private func markUse() throws {
        try Self.boot.write(toFile: markPath, atomically: true, encoding: .utf8)
        for path in [markPath, directory] {
            let file = open(path, O_RDONLY | O_CLOEXEC)
            defer { if file >= 0 { close(file) } }
            guard file >= 0, fsync(file) == 0 else {
                throw StateStorageError("cannot sync \(path): \(reason())")
            }
        }
    }

    /// Releases the directory lock. If `isSynced` (all files are synced to disk), also deletes the
    /// `in-use` marker, so that the store is reused after a reboot.
    func end(isSynced: Bool) {
        if isSynced { unlink(markPath) }
        close(lock)
    }
}
