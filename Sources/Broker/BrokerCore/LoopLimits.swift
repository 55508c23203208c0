/// Bounds of one event loop.
public struct LoopLimits: Sendable {
    /// How many event loops the node has.
    public var loopCount: Int32 = 1
    /// Largest frame in bytes (`socket.request.max.bytes`).
    public var frameBytes: Int = 104_857_600
    /// Most unanswered requests of one connection; beyond it, reading stops until answers leave.
    public var outstandingPerConnection: Int = 128
    /// Bytes of unanswered requests, Produce aside, from which on reading stops until they leave.
    public var heldBytesPerConnection: Int = 1_048_576
    /// Requests of at most so many bytes are not counted in `heldBytes`.
    public var smallBytes: Int = MemoryBudget.smallBytes
    /// Connections of this loop whose clients have yet to log in.
    public var newcomers: Int = 1000
    /// Fetch sessions of this loop (`max.incremental.fetch.session.cache.slots` over the loops).
    public var fetchSessions: Int = 1000
    /// How far syncs may lag behind.
    public var flushPace = FlushPace()
    /// How long a connection may be idle, in ns (`connections.max.idle.ms`); `nil` for ever.
    public var idleNs: Int64? = 600_000_000_000
    public init() {}
}
