/// The shell's clock readings at the time of an event. Cores have no clock of their own.
public struct ClockReading: Equatable, Sendable {
    /// Milliseconds since 1970; may jump. For timestamps, and never for the length of a timeout.
    public var wallMs: Int64
    /// Nanoseconds since an arbitrary origin; never decreases. For timeouts.
    public var monotonicNs: Int64

    @inlinable public init(wallMs: Int64, monotonicNs: Int64) {
        self.wallMs = wallMs
        self.monotonicNs = monotonicNs
    }

    /// Creates a reading from a monotonic time in milliseconds.
    package init(wallMs: Int64, monotonicMs: Int64) {
        self.init(wallMs: wallMs, monotonicNs: monotonicMs * 1_000_000)
    }

    /// The monotonic clock in milliseconds.
    @inlinable package var monotonicMs: Int64 { monotonicNs / 1_000_000 }

    /// Returns the monotonic instant `milliseconds` from now, saturating on overflow.
    @inlinable package func deadline(afterMs milliseconds: Int64) -> Int64 {
        monotonicNs.saturatingSum(max(0, milliseconds).saturatingProduct(1_000_000))
    }
}
