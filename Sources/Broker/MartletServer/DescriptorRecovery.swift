import BrokerMetrics
import Glibc
import LogStorage
import NIOConcurrencyHelpers
import NIOPosix
import PosixFiles

/// A file system that retries the calls that fail for lack of a file descriptor (EMFILE, ENFILE).
///
/// It first closes idle log files. If that is not enough, an event loop gets the error, and its
/// client a retriable one. Any other thread waits, because an operation such as a sync, a
/// truncation or a write of the quorum state cannot be abandoned halfway.
final class DescriptorRecovery: FileSystem {
    /// The pause between two attempts of a file operation that found no free descriptor, in ms.
    static let retryBackoffMs = 20
    /// The maximum number of attempts of a file operation that finds no free descriptor on an event
    /// loop thread, which must not wait.
    static let maxAttemptsOnEventLoop = 3
    /// The maximum number of attempts of a file operation that finds no free descriptor while the
    /// node starts or stops. They take about two seconds.
    static let maxAttemptsWhileNotRunning = 100

    private let base: any FileSystem
    private let report: @Sendable (NodeEvent) -> Void
    private let becameScarce: @Sendable () -> Void
    private let state = NIOLockedValueBox(State())

    private struct State {
        var closeIdleFiles: (@Sendable () -> Void)?
        var stillFailing: (@Sendable () -> Void)?
        var isRunning = false
    }

    /// Wraps the file system `base`.
    ///
    /// - Parameters:
    ///   - report: called when a thread starts to wait for a free file descriptor.
    ///   - becameScarce: called when a file is opened with one of the last free descriptors.
    init(
        _ base: any FileSystem, report: @escaping @Sendable (NodeEvent) -> Void,
        becameScarce: @escaping @Sendable () -> Void = {}
    ) {
        self.becameScarce = becameScarce
        self.base = base
        self.report = report
    }

    /// Marks the node as running. From then on, threads other than event loops wait for a free file
    /// descriptor without a time limit.
    ///
    /// - Parameters:
    ///   - closeIdleFiles: must not block on a partition's lock.
    ///   - stillFailing: called for each failure that closing them has not prevented.
    func nodeStarted(
        closeIdleFiles: @escaping @Sendable () -> Void, stillFailing: (@Sendable () -> Void)? = nil
    ) {
        state.withLockedValue {
            $0 = State(closeIdleFiles: closeIdleFiles, stillFailing: stillFailing, isRunning: true)
        }
    }

    /// Limits the time that threads wait for a free file descriptor again, so that they can end
    /// during shutdown.
    func nodeStopping() { state.withLockedValue { $0.isRunning = false } }

    /// Closes idle log files when descriptors are scarce, so that sockets can be opened too.
    /// Returns whether they were scarce.
    func closeIdleFilesIfScarce() -> Bool {
        guard OpenFileLimit.isNearlyReached else { return false }
        state.withLockedValue { $0.closeIdleFiles }?()
        return true
    }

    private func retrying<T>(_ call: () throws(FileError) -> T) throws(FileError) -> T {
        var attempts = 0
        while true {
            do throws(FileError) {
                return try call()
            } catch {
                guard error.isOutOfDescriptors else { throw error }
                attempts += 1
                try prepareRetry(after: attempts, error)
            }
        }
    }

    /// Closes idle log files before a file operation is retried, after a pause if the thread may
    /// wait. Throws `error` if the attempts are exhausted.
    private func prepareRetry(after attempts: Int, _ error: FileError) throws(FileError) {
        let state = state.withLockedValue { $0 }
        if attempts > 1, state.isRunning { state.stillFailing?() }
        if MultiThreadedEventLoopGroup.currentEventLoop != nil {
            guard attempts < Self.maxAttemptsOnEventLoop else { throw error }
        } else if attempts > 1 {
            guard state.isRunning || attempts < Self.maxAttemptsWhileNotRunning else { throw error }
            if attempts == 2 { report(.directory(.outOfDescriptors(reason: error.description))) }
            usleep(UInt32(Self.retryBackoffMs * 1000))
        }
        state.closeIdleFiles?()
    }

    // MARK: FileSystem

    var maxOpenFilesPerOperation: Int { OpenFileLimit.current / 64 }

    func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any StorageFile {
        let file = try retrying { () throws(FileError) in try base.open(path, mode) }
        if let descriptor = file.descriptor, OpenFileLimit.isNearLimit(descriptor) {
            becameScarce()
        }
        return file
    }

    func list(_ directory: String) throws(FileError) -> [String] {
        try retrying { () throws(FileError) in try base.list(directory) }
    }

    func removeTree(_ path: String) throws(FileError) {
        try retrying { () throws(FileError) in try base.removeTree(path) }
    }

    func syncDirectory(_ path: String) throws(FileError) {
        try retrying { () throws(FileError) in try base.syncDirectory(path) }
    }

    func lock(_ path: String) throws(FileError) -> (any FileLock)? {
        try retrying { () throws(FileError) in try base.lock(path) }
    }

    func status(_ path: String) throws(FileError) -> FileStatus? { try base.status(path) }

    func createDirectory(_ path: String) throws(FileError) { try base.createDirectory(path) }

    func remove(_ path: String) throws(FileError) { try base.remove(path) }

    func rename(_ path: String, to newPath: String) throws(FileError) {
        try base.rename(path, to: newPath)
    }

    func space(of path: String) -> (total: Int64, usable: Int64)? { base.space(of: path) }
}
