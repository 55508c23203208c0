import BrokerMetrics
import KafkaProtocol
import KafkaReplication
public import KafkaSecurity
import KafkaWire

/// Identifies a client connection on its event loop; never reused.
public struct ConnectionID: RawRepresentable, Hashable, Sendable {
    public var rawValue: UInt64
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The hashing entry point that `Set` and `Dictionary` call.
    public func _rawHashValue(seed: Int) -> Int { rawValue.quickHash(seed: seed) }
}

/// The information about a request that a handler gets in addition to its body.
public struct RequestContext: Sendable {
    public let connection: ConnectionID
    /// The listener that the client connected to (`PLAINTEXT`). It determines the advertised
    /// addresses.
    public let listener: String
    /// The APIs that the listener serves.
    public let serves: APIListeners
    /// The sender's principal and host.
    public private(set) var requester: Requester
    var clientAddress: String { requester.host }
    public private(set) var apiKey: APIKey
    public private(set) var apiVersion: Int16
    public private(set) var correlationID: Int32
    public private(set) var clientID: String?
    /// The request's position in the connection's response order.
    let slot: UInt64
    /// The request's size in bytes, counted against the connection's memory limit until it
    /// completes. 0 for a small request and for Produce, whose records are either appended before
    /// any wait or counted separately while stored.
    let heldBytes: Int
    public private(set) var now: ClockReading
    /// The timestamps of the request's phases, for metrics.
    var times: RequestTimes
    /// The throttle time imposed by the client's request time quota.
    var throttleMs: Int32 = 0
    /// The header of the Envelope request in which a broker forwarded this request (KIP-590); `nil`
    /// if it came directly from the client.
    private(set) var envelope: EnvelopeHeader?

    /// Returns the same context with the current time, for a resumed request.
    func at(_ now: ClockReading) -> RequestContext {
        var context = self
        context.now = now
        return context
    }

    // MARK: Envelopes

    /// Returns the context of the request inside this envelope, attributed to its original sender.
    func unwrapped(
        _ key: APIKey, _ version: Int16, _ header: RequestHeader, of requester: Requester
    ) -> RequestContext {
        var context = self
        context.requester = requester
        context.envelope = EnvelopeHeader(version: apiVersion, correlationID: correlationID)
        context.apiKey = key
        context.apiVersion = version
        context.correlationID = header.correlationID
        context.clientID = header.clientID
        return context
    }

    /// Returns the context of the envelope in which this request arrived.
    func wrapped(_ header: EnvelopeHeader) -> RequestContext {
        var context = withoutEnvelope
        context.apiKey = .envelope
        context.apiVersion = header.version
        context.correlationID = header.correlationID
        return context
    }

    var withoutEnvelope: RequestContext {
        var context = self
        context.envelope = nil
        return context
    }
}

/// The header fields needed to respond to an envelope.
struct EnvelopeHeader: Sendable {
    let version: Int16
    let correlationID: Int32
}
