import Dispatch
import ProcessSignals
import Synchronization

/// Waits for a signal that asks the process to stop, or for the node's own end.
final class StopSignals: Sendable {
    private let received = DispatchSemaphore(value: 0)
    private let failure = Mutex<String?>(nil)
    private let serves = Mutex(false)
    private let watch: TerminationWatch

    init() { watch = TerminationWatch { [received] in received.signal() } }

    /// The node cannot go on.
    func nodeFailed(_ reason: String) {
        failure.withLock { $0 = reason }
        received.signal()
    }

    /// Clients can connect.
    func nodeServes() {
        serves.withLock { $0 = true }
        received.signal()
    }

    /// Returns at the first signal, or with the reason why the node cannot go on; the next signal
    /// takes its usual effect. Calls `ready` once clients can connect.
    func wait(_ ready: () -> Void) -> String? {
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
