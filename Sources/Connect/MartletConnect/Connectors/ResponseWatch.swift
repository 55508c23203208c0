import Synchronization

/// Shows a long wait for the external system in a task's status.
///
/// A statement has no timeout, because it may be slow for a good reason. A lock or a stalled
/// connection looks the same, and must not leave the task looking healthy.
package final class ResponseWatch: Sendable {
    /// The wait from which the status has an error.
    package static let defaultThreshold = Duration.seconds(60)

    private let task: TaskContext
    private let subject: String
    private let threshold: Duration
    /// The start of the current wait.
    private let start = Mutex<ContinuousClock.Instant?>(nil)
    /// One timer serves all waits, of which there may be thousands in a second.
    private let timer = Mutex<Task<Void, Never>?>(nil)

    /// - Parameter subject: the name of the work in the status, as for `TaskContext.reportError`.
    package init(_ task: TaskContext, of subject: String, threshold: Duration = defaultThreshold) {
        self.task = task
        self.subject = subject
        self.threshold = threshold
        let checks = Task { [weak self] in
            while case .success = await result({ try await Task.sleep(for: threshold / 12) }) {
                self?.check()
            }
        }
        timer.withLock { $0 = checks }
    }

    deinit { timer.withLock { $0?.cancel() } }

    /// Runs `body`, and reports an error from the threshold until it ends. Calls must not overlap.
    package func during<Value>(_ body: () async throws -> Value) async rethrows -> Value {
        start.withLock { $0 = .now }
        defer {
            start.withLock { start in
                start = nil
                task.reportRecovery(of: subject)
            }
        }
        return try await body()
    }

    private func check() {
        start.withLock { start in
            guard let start, .now - start >= threshold else { return }
            task.reportError(
                "the server has not responded for \(threshold.components.seconds) s; check it for "
                    + "locks and long statements, and check the network", of: subject)
        }
    }
}
