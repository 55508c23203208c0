import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// The state of one client connection: the client's identity and the order of its responses.
///
/// Kafka clients match responses by order, so a finished response waits for all earlier ones.
final class ConnectionCore {
    let id: ConnectionID
    let listener: String
    /// The APIs that the connection's listener serves.
    let serves: APIListeners
    /// The client's principal and host.
    private(set) var requester: Requester
    /// A cache of the operations that the ACLs have already allowed for this client.
    var grants = Grants()
    /// The SASL authentication state; `nil` if the listener does not use SASL.
    let login: SaslAuthenticator?
    /// The software name and version that the client reported (ApiVersions 3 and later).
    var software: (name: String, version: String)?
    /// The client id of the latest request.
    var clientID: String?
    /// The id and epoch of the broker that sends BrokerHeartbeat requests over this connection.
    var broker: (id: Int32, epoch: Int64)?
    /// When bytes were last received or a request was last seen in flight (monotonic, ns).
    var lastActive: Int64 = 0
    /// The time until which a quota mutes the connection (monotonic, ns).
    private(set) var mutedUntil: Int64 = 0
    /// The memory, in bytes, held by this connection's in-flight requests.
    private(set) var heldBytes = 0
    private var nextSlot: UInt64 = 0
    private var nextToSend: UInt64 = 0
    private var ready: [UInt64: OutgoingResponse?] = [:]

    init(
        id: ConnectionID, listener: String, serves: APIListeners, requester: Requester,
        login: SaslAuthenticator? = nil
    ) {
        self.id = id
        self.listener = listener
        self.serves = serves
        self.requester = requester
        self.login = login
    }

    /// Sets the client's identity from its certificate or SASL authentication.
    func identified(as client: AuthenticatedClient) {
        requester = Requester(client.principal, host: requester.host, usesToken: client.isByToken)
    }

    /// The number of in-flight requests.
    var outstanding: Int { Int(nextSlot - nextToSend) }

    /// Returns whether the client has reached the limit on the number or size of its in-flight
    /// requests.
    func isAtLimit(_ limits: LoopLimits) -> Bool {
        outstanding >= limits.outstandingPerConnection
            || heldBytes >= limits.heldBytesPerConnection
    }

    /// Adds `bytes` (negative to release) to the memory held by in-flight requests. Returns the
    /// effect that reports the connection's new total to the node's memory budget.
    func hold(_ bytes: Int) -> LoopEffect {
        heldBytes += bytes
        return .holding(id, bytes: heldBytes)
    }

    /// Extends the time for which a quota mutes the connection to `instant` (monotonic, ns).
    func mute(until instant: Int64) { mutedUntil = max(mutedUntil, instant) }

    /// Assigns a new request its position in the response order.
    func takeSlot() -> UInt64 {
        defer { nextSlot += 1 }
        return nextSlot
    }

    /// Stores the response to the request at position `slot` (`nil` if the client expects none).
    /// Passes to `leave`, in request order, every response that no earlier request still blocks.
    func complete(
        _ slot: UInt64, with response: OutgoingResponse?, _ leave: (OutgoingResponse) -> Void
    ) {
        if slot == nextToSend && ready.isEmpty || PlantedBug.hurriedAnswers.isPlanted {
            nextToSend += 1
            if let response { leave(response) }
            return
        }
        ready[slot] = .some(response)
        while let result = ready.removeValue(forKey: nextToSend) {
            nextToSend += 1
            if let result { leave(result) }
        }
    }
}
