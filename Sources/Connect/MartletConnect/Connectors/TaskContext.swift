public import ConnectWorkerCore
import KafkaWire
public import Logging
package import MartletClient

/// A task's identity and logger.
public struct TaskContext: Sendable {
    /// The connector name and task number.
    public let id: TaskID
    /// The logger for messages to operators. The worker already logs thrown errors.
    public let log: Logger
    /// Whether the external system has granted the task access since it started.
    package let access = AccessHistory()
    /// Counts the records that the task skipped because of an error.
    let skipped: SkippedRecords
    /// The errors in the task's status.
    let retries: RetryStatus
    /// The values to redact in messages.
    private let secrets: Secrets
    /// Adds to the worker's count of input records that were deleted before the task read them.
    private let countMissed: @Sendable (Int64) -> Void

    /// Creates a context for testing a connector.
    public init(id: TaskID, log: Logger) {
        self.init(
            id: id, log: log, secrets: Secrets([:], resolved: [:]), showTrace: { _ in },
            countMissed: { _ in })
    }

    /// - Parameter showTrace: sets the trace of the task's status, or removes it.
    init(
        id: TaskID, log: Logger, secrets: Secrets, showTrace: @escaping @Sendable (String?) -> Void,
        countMissed: @escaping @Sendable (Int64) -> Void
    ) {
        self.id = id
        self.log = log
        self.secrets = secrets
        self.countMissed = countMissed
        skipped = SkippedRecords(id, log)
        retries = RetryStatus { trace in showTrace(trace.map { secrets.hide($0) }) }
    }

    /// Counts a failed record that the connector skips because of its own settings, rather than
    /// `errors.tolerance`.
    ///
    /// - Parameter location: the record's coordinates, for the log.
    package func countSkipped(_ location: @autoclosure () -> String) { skipped.add(location()) }

    /// Reports an error that stops only a part of the task's work, which the caller retries. It
    /// is logged when it changes, and stays in the task's status until `reportRecovery`.
    ///
    /// - Parameter subject: the part, such as `topic orders` or `group billing`.
    package func reportError(_ error: String, of subject: String) {
        guard retries.set(error, of: subject) else { return }
        log.warning(
            "task \(id) is retrying \(subject), and continues with the rest: \(secrets.hide(error))",
            metadata: ["event": "task-retrying"])
    }

    /// Removes the error of a subject of `reportError`, if it has one.
    package func reportRecovery(of subject: String) {
        if retries.set(nil, of: subject) { log.info("task \(id) has resumed \(subject)") }
    }

    /// Calls `reportError` with an error, and `reportRecovery` with nil.
    package func report(_ error: String?, of subject: String) {
        if let error { reportError(error, of: subject) } else { reportRecovery(of: subject) }
    }

    /// Logs and counts the input that a consumer has lost by resetting its position.
    package func report(_ reset: PositionReset) {
        if let range = reset.skipped { return reportMissed(range, of: reset.partition) }
        log.warning(
            """
            task \(id) continues at offset \(reset.offset) of \(reset.partition), because its \
            topic was recreated or truncated; any unread records of the earlier log are lost
            """)
    }

    /// Logs and counts input that the task will never read.
    func reportMissed(_ offsets: Range<Offset>, of partition: TopicPartition) {
        let count = offsets.upperBound - offsets.lowerBound
        countMissed(count)
        log.warning(
            """
            task \(id) has missed up to \(count) records of \(partition): offset \
            \(offsets.lowerBound) was deleted before the task read it, and it continues at offset \
            \(offsets.upperBound)
            """, metadata: ["event": "task-missed-records"])
    }
}
