import KafkaWire
import MetadataQuorum

/// The shell's clock readings at the time of an event. Cores have no clock of their own.
public struct ClockReading: Equatable, Sendable {
    /// Milliseconds since 1970; may jump. For timestamps, and never for the length of a timeout.
    public var wallMs: Int64
    /// Nanoseconds since an arbitrary origin; never decreases. For timeouts.
    public var monotonicNs: Int64

    public init(wallMs: Int64, monotonicNs: Int64) {
        self.wallMs = wallMs
        self.monotonicNs = monotonicNs
    }

    /// The monotonic clock in milliseconds.
    var monotonicMs: Int64 { monotonicNs / 1_000_000 }

    /// This reading in the form that the metadata quorum uses.
    var quorumTime: QuorumTime { QuorumTime(monotonic: monotonicMs, wall: wallMs) }

    /// Returns the monotonic instant `milliseconds` from now, saturating on overflow.
    func deadline(afterMs milliseconds: Int64) -> Int64 {
        monotonicNs.saturatingSum(max(0, milliseconds).saturatingProduct(1_000_000))
    }
}
