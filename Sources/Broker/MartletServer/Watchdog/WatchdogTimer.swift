import CThreadCalls
import Foundation
import Glibc
import NIOCore
import Synchronization

/// A timer with its own thread. Unlike a scheduled task, it is postponed without waking a thread.
final class WatchdogTimer: Sendable {
    private let descriptor: Int32
    private let isStopped = Mutex(false)

    init(expired: @escaping @Sendable () -> Void) throws(IOError) {
        let created = mt_create_timer()
        guard created >= 0 else { throw IOError(errnoCode: errno, reason: "timerfd_create") }
        descriptor = created
        Thread.detachNewThread { [self] in
            Thread.current.name = "watchdog"
            var count: UInt64 = 0
            while read(descriptor, &count, 8) == 8 || errno == EINTR {
                if isStopped.withLock({ $0 }) { return }
                expired()
            }
        }
    }

    deinit { close(descriptor) }

    /// Replaces the timer's deadline. `ms` must be positive.
    func expire(afterMs ms: Int64) {
        isStopped.withLock { if !$0 { set(ms: ms) } }
    }

    /// Ends the thread.
    func stop() {
        isStopped.withLock {
            $0 = true
            set(ms: 1)
        }
    }

    private func set(ms: Int64) {
        let result = mt_set_timer(descriptor, ms)
        precondition(result == 0, "cannot set a timer")
    }
}
