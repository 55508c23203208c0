import Synchronization

/// Shows the error that a task is retrying in its status, so that it does not look healthy.
final class RetryStatus: Sendable {
    private struct State {
        var isShown = false
        var expiry: Task<Void, Never>?
    }

    /// The time after which an attempt that has not failed counts as a recovery. An idle source
    /// gives no other sign of one.
    private static let recoveryTime = Duration.seconds(60)

    private let state = Mutex(State())
    private let publish: @Sendable (String?) -> Void

    /// - Parameter publish: sets the trace of the task's status, or removes it.
    init(_ publish: @escaping @Sendable (String?) -> Void) { self.publish = publish }

    /// Shows an error, whose secrets must be redacted.
    ///
    /// - Parameter delay: the time until the next attempt.
    func show(_ error: String, retryingIn delay: Duration) {
        state.withLock { state in
            state.expiry?.cancel()
            state.isShown = true
            state.expiry = Task { [weak self] in
                let wait = await result { try await Task.sleep(for: delay + Self.recoveryTime) }
                if case .success = wait { self?.clear() }
            }
            publish("The task is retrying after an error: \(error)")
        }
    }

    /// Removes the error, if one is shown.
    func clear() {
        state.withLock { state in
            guard state.isShown else { return }
            state.expiry?.cancel()
            state = State()
            publish(nil)
        }
    }
}
