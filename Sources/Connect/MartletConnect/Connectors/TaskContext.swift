import ClientCore
public import ConnectWorkerCore
import KafkaWire
public import Logging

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
    /// Sets the metric of whether a mirror's task has copied all records.
    let showCaughtUp: @Sendable (Bool) -> Void

    /// Creates a context for testing a connector.
    public init(id: TaskID, log: Logger) {
        self.init(
            id: id, log: log, secrets: Secrets([:], resolved: [:]), showTrace: { _ in },
            countMissed: { _ in })
    }

    /// - Parameter showTrace: sets the trace of the task's status, or removes it.
    init(
        id: TaskID, log: Logger, secrets: Secrets, showTrace: @escaping @Sendable (String?) -> Void,
        countMissed: @escaping @Sendable (Int64) -> Void,
        showCaughtUp: @escaping @Sendable (Bool) -> Void = { _ in }
    ) {
        self.id = id
        self.log = log
        self.secrets = secrets
        self.countMissed = countMissed
        self.showCaughtUp = showCaughtUp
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
            "task \(id) is retrying \(subject) after an error: \(secrets.hide(error))",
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

    /// Logs an error that stops all of the task's work, and shows it in the task's status.
    func reportRetry(_ error: RetriableError, in delay: Duration) {
        log.warning(
            """
            task \(id) hit a retriable error, retrying in \(delay.wholeMilliseconds) ms: \
            \(secrets.hide(error.description))
            """, metadata: ["event": "task-retrying"])
        retries.show(error.description, retryingIn: delay)
    }

    /// Reports an error, and backs off before the retry. Throws if the task is cancelled.
    func wait(_ delays: inout Backoff, after error: RetriableError) async throws {
        var random = SystemRandomNumberGenerator()
        let delay = Duration.milliseconds(delays.next(using: &random))
        reportRetry(error, in: delay)
        try await Task.sleep(for: delay)
    }

    /// Repeats `attempt` with a backoff for as long as it throws `RetriableError`.
    nonisolated(nonsending) func retrying<Value>(
        maxDelayMs: Int64, _ attempt: nonisolated(nonsending) () async throws -> Value
    ) async throws -> Value {
        var delays = Backoff.connect(longest: maxDelayMs)
        var hasFailed = false
        while true {
            do {
                let value = try await attempt()
                if hasFailed { retries.clear() }
                return value
            } catch let error as RetriableError {
                hasFailed = true
                try await wait(&delays, after: error)
            }
        }
    }

    /// Shows in the task's status that it makes no progress, or for nil that it does.
    func reportStall(_ reason: String?) {
        guard retries.setStall(reason) else { return }
        guard let reason else { return log.info("task \(id) is no longer stalled") }
        log.warning("task \(id) is stalled: \(reason)", metadata: ["event": "task-stalled"])
    }

    /// Logs and counts the input that a consumer has lost by resetting its position.
    func report(_ reset: PositionReset) {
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
