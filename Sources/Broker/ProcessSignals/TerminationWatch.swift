import Foundation
import Synchronization

/// Hears SIGTERM and SIGINT from the moment that it is made, for a program that ends in order.
///
/// Dispatch's signal sources begin to listen some time after `resume`, on another thread. On a busy
/// machine that is many milliseconds, and a signal that comes in between is lost.
package final class TerminationWatch: Sendable {
    private struct Watches {
        var handlers: [ObjectIdentifier: @Sendable () -> Void] = [:]
        /// What each signal did before there was a watch.
        var actions: [Int32: sigaction] = [:]
    }
    private static let watches = Mutex(Watches())

    /// Counts signals: to post it is among the few things that a signal handler may do.
    nonisolated(unsafe) private static let received = {
        let semaphore = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)
        sem_init(semaphore, 0, 0)
        return semaphore
    }()

    private static let startCalling: Void = {
        // Here, and not in a signal handler.
        _ = received
        let thread = Thread {
            while true {
                // It fails when it is interrupted.
                guard sem_wait(received) == 0 else { continue }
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
                signal(number) { _ in sem_post(TerminationWatch.received) }
            }
        }
    }

    /// After the last watch, signals do what they did before the first.
    package func cancel() {
        Self.watches.withLock { watches in
            watches.handlers[ObjectIdentifier(self)] = nil
            guard watches.handlers.isEmpty else { return }
            for (number, var action) in watches.actions { sigaction(number, &action, nil) }
            watches.actions = [:]
        }
    }
}
