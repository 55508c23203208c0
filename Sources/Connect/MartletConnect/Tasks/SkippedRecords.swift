import ConnectWorkerCore
import Logging
import Synchronization

/// Counts the records that one run of a task skipped because of an error, and logs the count.
///
/// Its messages contain no error text, which may quote the record; `errors.log.enable` logs that.
final class SkippedRecords: Sendable {
    /// Minimum time between two warnings.
    private static let logInterval = Duration.seconds(10)

    private let id: TaskID
    private let log: Logger
    private let state = Mutex<(count: Int, loggedAt: ContinuousClock.Instant?)>((0, nil))

    init(_ id: TaskID, _ log: Logger) {
        self.id = id
        self.log = log
    }

    /// Counts a record, and logs a warning unless one was logged recently.
    ///
    /// - Parameter location: the record's coordinates, such as `orders-0 at offset 7`.
    func add(_ location: @autoclosure () -> String) {
        let now = ContinuousClock.now
        let count = state.withLock { state -> Int? in
            state.count += 1
            if let last = state.loggedAt, now - last < Self.logInterval { return nil }
            state.loggedAt = now
            return state.count
        }
        guard let count else { return }
        log.warning("task \(id) skipped a failed record (\(location())); \(count) so far")
    }

    /// Logs the total, if any record was skipped. Called when the task ends.
    func logTotal() {
        let count = state.withLock { $0.count }
        if count > 0 { log.warning("task \(id) skipped \(count) failed records in total") }
    }
}
