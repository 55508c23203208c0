import Dispatch
import MartletSignals
import Synchronization

/// Waits for a termination signal or a fatal node failure.
package final class StopSignals: Sendable {
    private let received = DispatchSemaphore(value: 0)
    private let failure = Mutex<String?>(nil)
    private let serves = Mutex(false)
    private let watch: TerminationWatch

    /// Starts to watch for SIGINT and SIGTERM.
    package init() { watch = TerminationWatch { [received] in received.signal() } }

    /// Reports that the node has failed.
    func nodeFailed(_ reason: String) {
        failure.withLock { $0 = reason }
        received.signal()
    }

    /// Reports that clients can connect.
    package func nodeIsServing() {
        serves.withLock { $0 = true }
        received.signal()
    }

    /// Blocks until the first signal and returns nil, or until the node fails and returns the
    /// reason. The next signal has its default effect. Calls `ready` once clients can connect.
    package func wait(_ ready: () -> Void) -> String? {
        received.wait()
        let begins = serves.withLock { value in
            defer { value = false }
            return value
        }
        if begins {
            ready()
            received.wait()
        }
        watch.cancel()
        return failure.withLock { $0 }
    }
}
