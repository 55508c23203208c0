import Glibc
import Synchronization

/// Lets the syncs that requests wait for go before the background I/O of the same device (ADR 93).
///
/// While a device has such syncs, background work runs one chunk at a time, and each chunk waits
/// for the syncs that are in progress. A sync thus queues behind one chunk instead of behind all
/// that the readers have requested. A chunk waits for a limited time, so background work never
/// stops.
package final class DiskTurns: @unchecked Sendable {
    // Sendable: the variables are guarded by `condition`.

    /// The most bytes of one turn. A default cloud volume takes 2 ms for them.
    static let chunkBytes = 256 << 10
    private static let maxWaitNs: Int64 = 20_000_000
    /// For this long after a sync, another is expected.
    private static let busyNs: Int64 = 1_000_000_000
    private static let devices = Mutex<[dev_t: DiskTurns]>([:])

    private let condition = TimedCondition()
    /// The number of syncs that have begun, and that have ended.
    private var begun = 0
    private var ended = 0
    private var lastSync: Int64?
    /// The number of chunks in progress.
    private var chunks = 0
    private let maxWaitNs: Int64

    /// - Parameter maxWaitNs: the longest wait of a chunk.
    package init(maxWaitNs: Int64 = DiskTurns.maxWaitNs) { self.maxWaitNs = maxWaitNs }

    /// Returns the turns of the device that holds `path`, or `nil` if it does not exist.
    package static func of(path: String) -> DiskTurns? {
        var info = stat()
        return stat(path, &info) == 0 ? of(device: info.st_dev) : nil
    }

    /// Returns the turns of the device that holds an open file, or `nil` if it is closed.
    static func of(descriptor: Int32) -> DiskTurns? {
        var info = stat()
        return fstat(descriptor, &info) == 0 ? of(device: info.st_dev) : nil
    }

    private static func of(device: dev_t) -> DiskTurns {
        devices.withLock { devices in
            let turns = devices[device] ?? DiskTurns()
            devices[device] = turns
            return turns
        }
    }

    private static var now: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }

    /// Records the start of a sync that requests wait for. `endSync` must follow.
    package func beginSync() { condition.withLock { begun += 1 } }

    /// Records the end of such a sync.
    package func endSync() {
        let now = Self.now
        condition.withLock {
            ended += 1
            lastSync = now
        }
        condition.broadcast()
    }

    /// Whether background work must take turns.
    package var isContended: Bool {
        let now = Self.now
        return condition.withLock { begun > ended || now - Self.busyNs < lastSync ?? .min }
    }

    /// Runs one chunk of background work when it is its turn. Blocks.
    package func inTurn<Result, Failure>(
        _ chunk: () throws(Failure) -> Result
    ) throws(Failure) -> Result {
        let deadline = Self.now + maxWaitNs
        condition.withLock {
            let awaited = begun
            while ended < awaited || chunks > 0, Self.now < deadline {
                condition.wait(until: deadline)
            }
            chunks += 1
        }
        defer {
            condition.withLock { chunks -= 1 }
            condition.broadcast()
        }
        return try chunk()
    }
}
