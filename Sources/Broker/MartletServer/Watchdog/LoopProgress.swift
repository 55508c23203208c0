import Glibc
import Synchronization

/// Shows other threads whether an event loop is handling an event.
final class LoopProgress: Sendable {
    private let began = Atomic<Int64>(0)
    private let statusPath = Mutex("")

    /// When the current event began (monotonic ns); 0 between events.
    var eventStart: Int64 { began.load(ordering: .relaxed) }

    func beginEvent(now: Int64) { began.store(now, ordering: .relaxed) }
    func endEvent() { began.store(0, ordering: .relaxed) }

    /// Records the calling thread as the loop's.
    func identifyThread() {
        guard let path = realpath("/proc/thread-self/stat", nil) else { return }
        defer { free(path) }
        let text = String(cString: path)
        statusPath.withLock { $0 = text }
    }

    /// Whether the thread is known to be waiting for something other than a CPU.
    var isAsleep: Bool {
        let file = open(statusPath.withLock { $0 }, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return false }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 64)
        // The line starts with "id (name) state".
        guard read(file, &bytes, 60) > 0, let end = bytes.lastIndex(of: UInt8(ascii: ")")) else {
            return false
        }
        return "SD".utf8.contains(bytes[end + 2])
    }
}
