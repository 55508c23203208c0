import PartitionCells

/// The limits of one event loop.
public struct LoopLimits: Sendable {
    /// How many event loops the node has.
    public var loopCount: Int32 = 1
    /// Largest frame in bytes (`socket.request.max.bytes`).
    public var frameBytes: Int = 104_857_600
    /// The maximum number of in-flight requests per connection. At the limit, reading pauses until
    /// responses are sent.
    public var outstandingPerConnection: Int = 128
    /// The bytes of a connection's in-flight requests, excluding Produce, at which reading pauses
    /// until responses are sent.
    public var heldBytesPerConnection: Int = 1_048_576
    /// Requests of up to this many bytes do not count towards a connection's limit on in-flight
    /// bytes.
    public var smallBytes: Int = defaultSmallBytes
    public static let defaultSmallBytes = 65_536
    /// The maximum number of unauthenticated connections on this loop.
    public var newcomers: Int = 1000
    /// The maximum number of fetch sessions: this loop's share of
    /// `max.incremental.fetch.session.cache.slots`.
    public var fetchSessions: Int = 1000
    /// Limits on how long, and for how many bytes, appended records may stay unsynced.
    public var flushPace = FlushPace()
    /// How long a connection may be idle, in ns (`connections.max.idle.ms`); `nil` for no limit.
    public var idleNs: Int64? = 600_000_000_000
    public init() {}
}
