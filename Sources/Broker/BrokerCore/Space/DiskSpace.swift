import BrokerMetrics
import KafkaWire
import LogStorage
import PartitionCells

/// Decides which writes fit on the node's disks (ADR 60). Safe to use from any thread, also with a
/// partition's lock held.
public final class DiskSpace: @unchecked Sendable {
    // Sendable: all mutable state is accessed only with `lock` held.

    /// The most bytes that an event loop may append before it consults this object again.
    static let maxAllowance: Int64 = 256 << 10

    private let lock: any PartitionLock
    private let fileSystem: any FileSystem
    private var directories: [DirectorySpace]
    private var reserves: [String: ReserveFile] = [:]
    /// `martlet.disk.min.free.bytes`
    private var configured: Int64 = 0
    /// The bytes that the node has written, including the allowances of the event loops.
    private var written: Int64 = 0
    private var isMeasurementRequested = false
    /// The directories that were last reported as full.
    private var reported: Set<String> = []

    /// Measures the directories and opens their reserve files. No limit applies until `configure`.
    init(_ paths: [String], _ environment: NodeEnvironment) {
        lock = environment.makeLock()
        fileSystem = environment.fileSystem
        directories = paths.map(DirectorySpace.init)
        measure()
        for path in paths {
            reserves[path] = ReserveFile(in: path, fileSystem, report: environment.report)
        }
    }

    /// The state of each directory that is online.
    var all: [DirectorySpace] { lock.locked { directories } }
    /// The directories that reject produce requests.
    public var fullDirectories: [String] { all.filter(\.isFull).map(\.path) }

    /// Returns whether a directory rejects produce requests.
    func isFull(_ path: String) -> Bool { all.contains { $0.isFull && $0.path == path } }

    /// Applies a value of `martlet.disk.min.free.bytes`.
    func configure(minFreeBytes: Int64) {
        lock.locked {
            guard exchange(&configured, with: minFreeBytes) != minFreeBytes else { return }
            for index in directories.indices { directories[index].configure(minFreeBytes) }
        }
    }

    /// Stops watching a directory that has failed.
    func remove(_ path: String) {
        // The file closes outside the lock.
        _ = lock.locked {
            directories.removeAll { $0.path == path }
            return reserves.removeValue(forKey: path)
        }
    }

    // MARK: Writes

    /// Counts a write if it fits, and renews an event loop's allowance. Does no I/O.
    ///
    /// - Returns: whether it fits, and whether the caller must run `measure` on an I/O thread.
    func admit(
        _ bytes: Int, in path: String, for use: SpaceUse, allowance: inout Int
    ) -> (fits: Bool, mustMeasure: Bool) {
        lock.enter()
        defer { lock.leave() }
        let fits = take(Int64(bytes), in: path, for: use)
        var share = wasExhausted ? 0 : Self.maxAllowance
        for directory in directories {
            share = min(share, max(0, directory.room(for: .records, written: written) / 256))
        }
        written += share - Int64(allowance)
        allowance = Int(share)
        guard !isMeasurementRequested, needsMeasurement else { return (fits, false) }
        isMeasurementRequested = true
        return (fits, true)
    }

    /// Takes back an event loop's allowance, so that its next write sees the current state.
    func revoke(_ allowance: inout Int) {
        lock.locked { written -= Int64(exchange(&allowance, with: 0)) }
    }

    /// Counts a write of a background task if it fits, and returns whether it does. Blocks.
    func permits(_ bytes: Int, in path: String, for use: SpaceUse) -> Bool {
        if lock.locked({ !needsMeasurement && take(Int64(bytes), in: path, for: use) }) {
            return true
        }
        measure()
        return lock.locked { take(Int64(bytes), in: path, for: use) }
    }

    /// Returns whether a write would fit, without counting it. Blocks.
    func fits(_ bytes: Int, in path: String, for use: SpaceUse) -> Bool {
        measure()
        return lock.locked {
            directories.allSatisfy {
                $0.path != path || bytes <= $0.room(for: use, written: written)
            }
        }
    }

    /// Returns the free bytes at `path` that a cache may take without making a directory on the
    /// same file system full; `nil` if unknown. Blocks.
    func spareBytes(at path: String) -> Int64? {
        guard let space = fileSystem.space(of: path) else { return nil }
        var volume = DirectorySpace(path: path)
        volume.measured(space, configured: lock.locked { configured }, written: 0)
        return max(0, volume.usable - volume.resumeBytes)
    }

    private func take(_ bytes: Int64, in path: String, for use: SpaceUse) -> Bool {
        guard let index = directories.firstIndex(where: { $0.path == path }) else { return true }
        let room = wasExhausted ? -1 : directories[index].room(for: use, written: written)
        guard bytes <= room else {
            if use != .move, use != .rewrite { directories[index].rejected(bytes) }
            return false
        }
        written += bytes
        return true
    }

    /// Whether a write has found a disk without space since the last measurement.
    private var wasExhausted: Bool { reserves.values.contains(where: \.isNewlyDiscarded) }

    private var needsMeasurement: Bool {
        wasExhausted || directories.contains { $0.needsMeasurement(written: written) }
    }

    // MARK: Measurements

    /// Measures the free space, which may make directories full. Blocks.
    func measure() {
        for path in all.map(\.path) {
            let (before, isDiscarded) = lock.locked {
                (written, reserves[path]?.isNewlyDiscarded == true)
            }
            let space = fileSystem.space(of: path)
            lock.locked {
                guard let index = directories.firstIndex(where: { $0.path == path }) else { return }
                directories[index].measured(space, configured: configured, written: before)
                if isDiscarded { reserves[path]?.isNewlyDiscarded = false }
            }
        }
        lock.locked { isMeasurementRequested = false }
    }

    /// Measures the free space, lets directories resume, and maintains the reserve files. Blocks.
    /// Calls must not overlap.
    ///
    /// - Returns: whether the set of full directories has changed since the last call.
    func check(now: ClockReading, _ environment: NodeEnvironment) -> Bool {
        environment.retainedFiles.measure(
            now: now.monotonicMs, fileSystem, report: environment.report)
        measure()
        let (states, before) = lock.locked {
            for index in directories.indices { directories[index].resumeIfFreed() }
            let full = Set(directories.filter(\.isFull).map(\.path))
            return (directories, exchange(&reported, with: full))
        }
        for state in states {
            let path = state.path
            if state.isFull != before.contains(path) {
                let event: SpaceEvent =
                    state.isFull
                    ? .full(path, free: state.usable, limit: state.limit, needed: state.resumeBytes)
                    : .recovered(path, free: state.usable)
                environment.report(.directory(.space(event)))
            }
            var (reserve, bytes) = lock.locked { (reserves[path], written) }
            bytes = reserve?.maintain(state, written: bytes, now: now) ?? 0
            _ = lock.locked {
                written += bytes
                return reserves[path] == nil ? nil : exchange(&reserves[path], with: reserve)
            }
        }
        return before != Set(states.filter(\.isFull).map(\.path))
    }
}
