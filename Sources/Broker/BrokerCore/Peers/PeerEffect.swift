/// Identifies one attempt to connect to another node; never reused.
public struct PeerConnectionID: Hashable, Sendable {
    /// The endpoint and lane.
    let slot: UInt64
    let attempt: UInt64
}

/// An action that peer connections request from their shell, which must perform them in order.
public enum PeerEffect: Sendable {
    /// Connect; `connected` or `closed` follows.
    case connect(PeerConnectionID, PeerEndpoint)
    /// Send these bytes.
    case send(PeerConnectionID, [UInt8])
    /// Close the connection; any further events for it are ignored.
    case close(PeerConnectionID)
    /// Deliver a request's outcome.
    case outcome(UInt64, PeerOutcome)
}

/// The settings of connections to other nodes.
public struct PeerSettings: Sendable {
    /// The maximum response size in bytes (`socket.request.max.bytes`).
    public var frameBytes = 104_857_600
    /// The client id that this node sends to other nodes.
    public var clientID = "martlet"
    /// The timeout from the start of connecting to the ApiVersions response.
    public var setupTimeoutMs: Int64 = 10_000
    /// The backoff after a failure; it doubles with each consecutive failure.
    public var backoffMs: Int64 = 50
    public var backoffMaxMs: Int64 = 1000
    /// The maximum number of in-flight requests per connection.
    public var maxInFlight = 64
    /// The maximum number of unsent requests; further ones fail immediately.
    public var maxWaiting = 4096
    /// This node's SASL credentials for brokers and for controllers; `nil` if SASL is not required.
    public var brokerCredentials: PeerCredentials?
    public var controllerCredentials: PeerCredentials?
    /// Random bytes, unique to one owner of connections, from which authentication nonces are
    /// derived.
    public var secret: [UInt8] = []
    public init() {}
}
