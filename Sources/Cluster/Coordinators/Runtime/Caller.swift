public import Replication

/// The request that awaits a coordinator's response.
public typealias Caller = WaitTicket

/// The time of an event, as both wall clock time and monotonic time.
public struct Moment: Equatable, Sendable {
    /// Milliseconds since 1970, which may jump. Used for timestamps in logs.
    public var wallMs: Int64
    /// Monotonic milliseconds since an arbitrary instant. Used for timers.
    public var monotonicMs: Int64
    /// The time by which stored state expires, if the node does not trust `wallMs` for that.
    public var expiryMs: Int64?

    public init(wallMs: Int64, monotonicMs: Int64) {
        self.wallMs = wallMs
        self.monotonicMs = monotonicMs
    }
}
