import BrokerCore
import Glibc
import KafkaWire

/// The system's wall and monotonic clocks.
struct Clock: Sendable {
    var now: ClockReading {
        ClockReading(
            wallMs: Self.nanoseconds(CLOCK_REALTIME) / 1_000_000,
            monotonicNs: Self.nanoseconds(CLOCK_MONOTONIC))
    }
    var wallMs: Int64 { Self.nanoseconds(CLOCK_REALTIME) / 1_000_000 }

    var monotonicMs: Int64 { Self.nanoseconds(CLOCK_MONOTONIC) / 1_000_000 }

    /// The CPU time used by the calling thread, in ns.
    static var threadTime: Int64 { nanoseconds(CLOCK_THREAD_CPUTIME_ID) }
    var monotonicNs: Int64 { Self.nanoseconds(CLOCK_MONOTONIC) }

    private static func nanoseconds(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
