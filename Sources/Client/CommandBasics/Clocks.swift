#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// The wall clock and the monotonic clock, in milliseconds.
package enum Clocks {
    /// Milliseconds since 1970.
    package static var wall: Int64 { milliseconds(CLOCK_REALTIME) }
    /// The monotonic clock, in milliseconds.
    package static var monotonic: Int64 { milliseconds(CLOCK_MONOTONIC) }

    /// Suspends the calling thread for the given time.
    package static func pause(milliseconds: Int) { usleep(UInt32(clamping: milliseconds * 1000)) }

    private static func milliseconds(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }
}

/// A point in time by which something must be done.
package struct Deadline {
    private let at: Int64

    /// Creates a deadline `milliseconds` from now.
    package init(milliseconds: Int) { at = Clocks.monotonic + Int64(milliseconds) }

    /// Whether the deadline has been reached.
    package var hasPassed: Bool { Clocks.monotonic >= at }
}

/// Tracks whether the user has requested a stop (Ctrl-C, SIGTERM), for tools that shut down
/// gracefully.
package enum Interruption {
    nonisolated(unsafe) private static var flag: sig_atomic_t = 0

    /// True once a signal has been received.
    package static var isRequested: Bool { flag != 0 }

    /// Installs handlers that set the flag on SIGINT and SIGTERM. A repeated signal terminates the
    /// process immediately.
    package static func watch() {
        for number in [SIGINT, SIGTERM] {
            signal(number) { number in
                Interruption.flag = 1
                signal(number, SIG_DFL)
            }
        }
    }
}
