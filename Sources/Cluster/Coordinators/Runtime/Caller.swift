/// Identifies a request that awaits a coordinator by its event loop and its number on that loop.
///
/// A caller can safely outlive its request, because a loop ignores unknown numbers.
public struct Caller: Hashable, Sendable {
    public var loop: Int32
    public var request: UInt64

    public init(loop: Int32, request: UInt64) {
        self.loop = loop
        self.request = request
    }
}

/// The time of an event, according to the shell's clocks.
public struct Moment: Equatable, Sendable {
    /// Milliseconds since 1970, which may jump. Used for timestamps in logs.
    public var wallMs: Int64
    /// Monotonic milliseconds since an arbitrary instant. Used for timers.
    public var monotonicMs: Int64

    public init(wallMs: Int64, monotonicMs: Int64) {
        self.wallMs = wallMs
        self.monotonicMs = monotonicMs
    }
}
