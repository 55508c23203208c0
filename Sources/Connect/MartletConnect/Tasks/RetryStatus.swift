import ConnectWorkerCore
import KafkaText
import Synchronization

/// Shows a task's stall and the errors that it is retrying in its status, so that it does not look
/// healthy.
final class RetryStatus: Sendable {
    private struct State {
        /// The error that stops all of the task's work.
        var error: String?
        var expiry: Task<Void, Never>?
        /// The errors that stop only one topic, group or job, by its name.
        var partialErrors = UTF8Dictionary<String>()
        /// Why the task makes no progress.
        var stall: String?

        var trace: String? {
            let subjects = partialErrors.keys.sortedByBytes()
            let named = subjects.prefix(RetryStatus.maxSubjects).compactMap { subject in
                partialErrors[subject].map { "\(subject): \($0)" }
            }
            var errors = [error].compactMap { $0 } + named
            if subjects.count > named.count {
                errors.append("and \(subjects.count - named.count) more, which the log names")
            }
            return RunStatus.trace(stall: stall, errors: errors)
        }
    }

    /// The time after which an attempt that has not failed counts as a recovery. An idle source
    /// gives no other sign of one.
    private static let recoveryTime = Duration.seconds(60)
    /// The maximum number of partial errors in a trace, which must fit into a status record.
    private static let maxSubjects = 10

    private let state = Mutex(State())
    private let publish: @Sendable (String?) -> Void

    /// - Parameter publish: sets the trace of the task's status, or removes it. It must redact
    ///   secrets.
    init(_ publish: @escaping @Sendable (String?) -> Void) { self.publish = publish }

    /// Shows an error that stops all of the task's work.
    ///
    /// - Parameter delay: the time until the next attempt.
    func show(_ error: String, retryingIn delay: Duration) {
        update { state in
            state.expiry?.cancel()
            state.error = error
            state.expiry = Task { [weak self] in
                let wait = await result { try await Task.sleep(for: delay + Self.recoveryTime) }
                if case .success = wait { self?.clear() }
            }
        }
    }

    /// Removes the error of `show`, if there is one.
    func clear() {
        guard state.withLock({ $0.error != nil }) else { return }
        update { state in
            state.expiry.take()?.cancel()
            state.error = nil
        }
    }

    /// Sets or removes the error of one topic, group or job. Returns whether it has changed.
    func set(_ error: String?, of subject: String) -> Bool {
        guard state.withLock({ $0.partialErrors[subject] != error }) else { return false }
        update { $0.partialErrors[subject] = error }
        return true
    }

    /// Sets or removes the reason for a stall. Returns whether it has changed.
    func setStall(_ reason: String?) -> Bool {
        guard state.withLock({ $0.stall != reason }) else { return false }
        update { $0.stall = reason }
        return true
    }

    private func update(_ change: (inout State) -> Void) {
        state.withLock { state in
            let old = state.trace
            change(&state)
            if state.trace != old { publish(state.trace) }
        }
    }
}
