import ConnectCore
import Logging
import Synchronization

/// Applies `errors.max.retries` and `retriable.restart.connector.wait.ms` to the runs of a task.
package final class RetryPolicy: Sendable {
    private let settings: CaptureSettings
    /// The failures since the last records, and the time before which no run may start.
    private let state = Mutex<(failures: Int, next: ContinuousClock.Instant?)>((0, nil))

    package init(_ settings: CaptureSettings) { self.settings = settings }

    /// Runs one step of a source. After a failure, it first waits until the retry is due.
    package func attempt(_ step: () async throws -> [SourceRecord]?) async throws -> [SourceRecord]?
    {
        if let next = state.withLock({ $0.next.take() }) { try await Task.sleep(until: next) }
        let records = try await step()
        if records?.isEmpty == false { state.withLock { $0.failures = 0 } }
        return records
    }

    /// Counts a retriable error. Returns the task's failure if no retry remains.
    ///
    /// - Parameter pause: the minimum time until the retry, unless the config sets one.
    package func failure(after error: String, pause: Duration? = nil) -> String? {
        let failures = state.withLock { state in
            state.next = (settings.retryDelay ?? pause).map { .now + $0 }
            state.failures += 1
            return state.failures
        }
        guard let limit = settings.maxRetries, failures > limit else { return nil }
        return "\(error). No retry remains (errors.max.retries=\(limit)); restart the task"
    }
}

extension Logger {
    /// Returns a logger whose lines name a connector.
    package func naming(connector: String) -> Logger {
        var log = self
        log[metadataKey: "connector"] = .string(connector)
        return log
    }
}
