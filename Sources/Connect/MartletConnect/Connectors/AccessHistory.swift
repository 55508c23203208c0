import ConnectWorkerCore
import Synchronization

/// The external system has rejected a task's credentials, or denied it a permission. Pass it to
/// `AccessHistory.resolve` before it reaches the worker, which would fail the task.
package struct AccessDenied: Error, CustomStringConvertible {
    package let description: String

    /// - Parameter description: the external system's error, and the keys to check.
    package init(_ description: String) { self.description = description }
}

/// Decides whether a task retries a denial of access.
///
/// Once a task has had access, its config is known to be valid, so it retries without a limit.
/// Before that, a wrong password looks like a rebalance during a brief denial, so the task retries
/// for `initialTimeout` and then fails.
package final class AccessHistory: Sendable {
    private enum State {
        case unknown
        case denied(since: ContinuousClock.Instant)
        case granted
    }

    /// The time for which a task that has never had access retries a denial.
    static let initialTimeout = Duration.seconds(60)

    private let state = Mutex(State.unknown)

    /// Records that the task has had access.
    package func confirm() { state.withLock { $0 = .granted } }

    /// Returns a `RetriableError` or a `RunFailure` for an `AccessDenied`, and any other error
    /// unchanged.
    package func resolve(_ error: any Error, now: ContinuousClock.Instant = .now) -> any Error {
        guard let denial = error as? AccessDenied else { return error }
        return state.withLock { state -> any Error in
            switch state {
            case .unknown: state = .denied(since: now)
            case .denied(let since) where now - since >= Self.initialTimeout:
                return RunFailure(
                    "\(denial). The task has had no access since it started; restart it once "
                        + "that is corrected")
            case .denied, .granted: break
            }
            return RetriableError(denial.description)
        }
    }
}
