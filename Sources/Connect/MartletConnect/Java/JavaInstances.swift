import CommandBasics
import ConnectWorkerCore
import Synchronization

/// The connector and task instances that share a worker's JVM. It decides when each may start, and
/// stops them in order before the JVM is killed (ADR 90).
final class JavaInstances: Sendable {
    typealias Instance = CrashSearch.Instance

    private struct State {
        var search = CrashSearch()
        /// The instances that run in the JVM, with the function that stops each.
        var running: [Instance: @Sendable () -> Void] = [:]
        /// The JVM that is killed once no instance runs in it, and the reason.
        var doomed: (process: JavaProcess, reason: String)?
    }

    /// How often a waiting instance checks its turn without being notified.
    private static let recheckInterval = Duration.seconds(10)

    private let state = Mutex(State())
    private let changes = AsyncCondition()

    /// Adds an instance, which keeps its number across JVMs.
    func add(isTask: Bool) -> Instance { state.withLock { $0.search.add(isTask: isTask) } }

    func remove(_ instance: Instance) { change { $0.search.remove(instance) } }

    /// Returns whether an instance has been found to end the JVM.
    func isConvicted(_ instance: Instance) -> Bool {
        state.withLock { $0.search.isConvicted(instance) }
    }

    /// Returns whether an instance must wait while others are on trial.
    func holds(_ instance: Instance) -> Bool { state.withLock { $0.search.holds(instance) } }

    /// Waits until an instance may start in a JVM. It then counts as running until `leave`.
    ///
    /// - Parameter stop: stops the instance, because the JVM is about to be killed.
    /// - Returns: false if the JVM has exited first.
    func enter(
        _ instance: Instance, _ process: JavaProcess, stop: @escaping @Sendable () -> Void
    ) async throws(CancellationError) -> Bool {
        var hasEntered = false
        while !hasEntered, process.exit == nil {
            if Task.isCancelled { throw CancellationError() }
            await changes.wait(Self.recheckInterval) {
                hasEntered = state.withLock { state in
                    guard process.exit == nil, state.doomed == nil, !state.search.holds(instance)
                    else { return false }
                    state.search.start(instance, at: Clocks.monotonic)
                    state.running[instance] = stop
                    return true
                }
                return hasEntered || process.exit != nil
            }
        }
        return hasEntered
    }

    /// Records that an instance has stopped, or has lost its JVM.
    func leave(_ instance: Instance) {
        let doomed = state.withLock { state in
            state.running[instance] = nil
            return state.running.isEmpty ? state.doomed : nil
        }
        if let doomed { doomed.process.kill(because: doomed.reason) }
    }

    /// Kills the JVM of an instance that does not stop, once all others have stopped and committed
    /// their offsets, or are late too.
    func evict(_ instance: Instance, from process: JavaProcess, because reason: String) {
        let others = state.withLock { state -> [@Sendable () -> Void]? in
            guard process.exit == nil else { return nil }
            state.doomed = state.doomed ?? (process, reason)
            return state.running.filter { $0.key != instance }.map(\.value)
        }
        guard let others else { return }
        for stop in others { stop() }
        leave(instance)
    }

    /// Lets the next instances start if a trial is over. Call it while the JVM responds.
    func advance() { change { $0.search.advance(to: Clocks.monotonic) } }

    /// Records the exit of the JVM, which `publish` makes known in the same step.
    func exited(_ cause: CrashSearch.Cause, publish: () -> Void) {
        change { state in
            state.search.exited(state.doomed == nil ? cause : .unrelated, at: Clocks.monotonic)
            state.doomed = nil
            publish()
        }
    }

    private func change(_ body: (inout State) -> Void) {
        state.withLock { body(&$0) }
        changes.announce()
    }
}
