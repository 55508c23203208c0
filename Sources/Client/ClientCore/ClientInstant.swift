import KafkaWire

/// An instant on a monotonic clock. Only the client's I/O layer reads the clock; its state machines
/// just compare and add instants.
public struct ClientInstant: Comparable, Hashable, Sendable {
    /// Nanoseconds since some moment before the client started.
    public var nanoseconds: Int64

    public init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    public static func < (a: ClientInstant, b: ClientInstant) -> Bool {
        a.nanoseconds < b.nanoseconds
    }
    /// Returns the instant `duration` later, saturating on overflow.
    public static func + (a: ClientInstant, duration: Duration) -> ClientInstant {
        ClientInstant(nanoseconds: a.nanoseconds.saturatingSum(duration.wholeNanoseconds))
    }
    public static func - (a: ClientInstant, b: ClientInstant) -> Duration {
        .nanoseconds(a.nanoseconds &- b.nanoseconds)
    }
}

extension Duration {
    /// The duration in nanoseconds, at most `Int64.max`.
    public var wholeNanoseconds: Int64 {
        let (seconds, attoseconds) = components
        return seconds.saturatingProduct(1_000_000_000)
            .saturatingSum(attoseconds / 1_000_000_000)
    }
    /// The duration in whole milliseconds, clamped for the protocol's 32-bit fields.
    public var wholeMilliseconds: Int32 {
        Int32(clamping: wholeNanoseconds / 1_000_000)
    }
}

/// Returns the earlier of two optional instants.
package func earlier(_ a: ClientInstant?, _ b: ClientInstant?) -> ClientInstant? {
    guard let a else { return b }
    guard let b else { return a }
    return min(a, b)
}
