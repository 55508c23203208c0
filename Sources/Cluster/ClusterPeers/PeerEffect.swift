public import KafkaSecurity
import NodeStatus

/// Identifies one attempt to connect to another node; never reused.
public struct PeerConnectionID: Hashable, Sendable {
    /// Identifies the remote endpoint and the class of requests (lane); the same across reconnects.
    let slot: UInt64
    let attempt: UInt64
}

/// An action that peer connections request from their shell, which must perform them in order.
public enum PeerEffect: Sendable {
    /// Open a connection to the endpoint, and report the result through `connected` or `closed`.
    case connect(PeerConnectionID, PeerEndpoint)
    /// Obtain the credentials for a host, and report the result through `credentialsFetched`.
    case fetchCredentials(PeerConnectionID, host: String, CredentialSource)
    /// Write an encoded request to the connection to another node.
    case send(PeerConnectionID, [UInt8])
    /// Close the connection; any further events for it are ignored.
    case close(PeerConnectionID)
    /// Pass the response or failure of the request with this id to its sender.
    case outcome(UInt64, PeerOutcome)
}

/// The settings of connections to other nodes.
public struct PeerSettings: Sendable {
    /// The maximum response size in bytes (`socket.request.max.bytes`).
    public var frameBytes = 104_857_600
    /// The client id that this node sends to other nodes.
    public var clientID = "martlet"
    /// The timeout from the start of connecting to the ApiVersions response. SASL authentication
    /// then gets the same time again.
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
    /// Returns the SASL credentials for a link's source, which never receives those above.
    public var linkCredentials: (@Sendable (LinkConnection) -> CredentialSource)?
    /// Random bytes, unique to one owner of connections, from which authentication nonces are
    /// derived.
    public var secret: [UInt8] = []
    /// The cluster to which the other nodes must belong; with `nil`, their identity is not checked.
    public var clusterID: String?
    /// Receives the id and endpoint of a node whenever that endpoint leads to another process.
    public var misrouted: @Sendable (Int32, PeerEndpoint) -> Void = { _, _ in }
    /// Receives each failure of a connection to a node of this cluster, and its first response.
    public var contacted: @Sendable (PeerContact) -> Void = { _ in }
    public init() {}
}
