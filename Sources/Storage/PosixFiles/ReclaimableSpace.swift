import Glibc
import Synchronization

/// The open files that may be emptied when another file finds a disk full.
///
/// Volumes are not compared, because file systems with different device numbers can share space.
final class ReclaimableSpace: Sendable {
    private struct Reference: Sendable { weak var file: PosixFile? }

    /// The number of times that a call is repeated. A download in flight may take the freed space.
    private static let maxRetries = 3

    private let files = Mutex<[Reference]>([])

    /// Registers a file, without keeping it open.
    func add(_ file: PosixFile) {
        files.withLock { files in
            if files.count == files.capacity { files.removeAll { $0.file == nil } }
            files.append(Reference(file: file))
        }
    }

    /// Runs a system call. If it fails for lack of space, empties the files and repeats it.
    func reclaiming<T: SignedInteger>(_ call: () -> T) -> T {
        for _ in 0..<Self.maxRetries {
            let result = retrying(call)
            guard result == -1, errno == ENOSPC || errno == EDQUOT else { return result }
            // The call is repeated even without files, which another thread may just have emptied.
            files.withLock { files in files.removeAll { $0.file?.discard() ?? true } }
        }
        return retrying(call)
    }
}
