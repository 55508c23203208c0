import Foundation
import Glibc
import NIOCore
import Synchronization

/// A timer with its own thread. Unlike a scheduled task, it is postponed without waking a thread.
final class WatchdogTimer: Sendable {
    private typealias Create = @convention(c) (Int32, Int32) -> Int32
    private typealias SetTime =
        @convention(c) @Sendable (Int32, Int32, UnsafeRawPointer, UnsafeRawPointer?) -> Int32

    private let descriptor: Int32
    private let setTime: SetTime
    private let isStopped = Mutex(false)

    init(expired: @escaping @Sendable () -> Void) throws(IOError) {
        // The Glibc module omits sys/timerfd.h.
        guard let create = dlsym(nil, "timerfd_create"), let set = dlsym(nil, "timerfd_settime")
        else { throw IOError(errnoCode: ENOSYS, reason: "timerfd_create") }
        let created = unsafeBitCast(create, to: Create.self)(CLOCK_MONOTONIC, O_CLOEXEC)
        guard created >= 0 else { throw IOError(errnoCode: errno, reason: "timerfd_create") }
        descriptor = created
        setTime = unsafeBitCast(set, to: SetTime.self)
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
        isStopped.withLock { if !$0 { set(ms: Int(ms)) } }
    }

    /// Ends the thread.
    func stop() {
        isStopped.withLock {
            $0 = true
            set(ms: 1)
        }
    }

    private func set(ms: Int) {
        var time = itimerspec()
        time.it_value = timespec(tv_sec: ms / 1000, tv_nsec: ms % 1000 * 1_000_000)
        let result = setTime(descriptor, 0, &time, nil)
        precondition(result == 0, "cannot set a timer")
    }
}
