import Foundation
import Synchronization

/// Receives SIGTERM and SIGINT from the moment of its creation, so that a program can shut down
/// cleanly.
///
/// Dispatch's signal sources start listening some time after `resume`, on another thread. On a busy
/// machine that takes many milliseconds, and a signal that arrives in between is lost.
package final class TerminationWatch: Sendable {
    private struct Watches {
        var handlers: [ObjectIdentifier: @Sendable () -> Void] = [:]
        /// Each signal's disposition before the first watch.
        var actions: [Int32: sigaction] = [:]
    }
    private static let watches = Mutex(Watches())

    /// Counts signals. `signal()` is an atomic increment and a post to a system semaphore, so it is
    /// async-signal-safe. macOS has no unnamed POSIX semaphores.
    private static let received = DispatchSemaphore(value: 0)

    private static let startCalling: Void = {
        // Initialize the semaphore here rather than in a signal handler.
        _ = received
        let thread = Thread {
            while true {
                received.wait()
                for handler in watches.withLock({ Array($0.handlers.values) }) { handler() }
            }
        }
        thread.name = "martlet-signals"
        thread.start()
    }()

    /// Calls `handler` for each signal, on another thread, until `cancel`.
    package init(_ handler: @escaping @Sendable () -> Void) {
        Self.startCalling
        Self.watches.withLock { watches in
            watches.handlers[ObjectIdentifier(self)] = handler
            for number in [SIGTERM, SIGINT] where watches.actions[number] == nil {
                var before = sigaction()
                sigaction(number, nil, &before)
                watches.actions[number] = before
                signal(number) { _ in TerminationWatch.received.signal() }
            }
        }
    }

    /// Stops calling the handler. Cancelling the last watch restores the signals' original
    /// dispositions.
    package func cancel() {
        Self.watches.withLock { watches in
            watches.handlers[ObjectIdentifier(self)] = nil
            guard watches.handlers.isEmpty else { return }
            for (number, var action) in watches.actions { sigaction(number, &action, nil) }
            watches.actions = [:]
        }
    }
}
