public import KafkaSASL
public import KafkaWire

/// Identifies one connection attempt to a broker, successful or not. Ids are never reused.
public struct ConnectionID: Hashable, Comparable, Sendable {
    public var rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public static func < (a: ConnectionID, b: ConnectionID) -> Bool { a.rawValue < b.rawValue }
}

/// A connection event that the I/O layer passes to a client's state machine.
public enum ConnectionEvent: Sendable {
    /// The connection is established, including the TLS handshake if TLS is configured.
    case connected(ConnectionID)
    /// The connection failed or closed. It is reported once, even after a `close` effect.
    case closed(ConnectionID, reason: String)
    /// The connection was closed because of a security failure that a retry is unlikely to fix.
    case securityFailed(ConnectionID, SecurityFailure)
    /// The SASL credentials that a `fetchCredentials` effect requested, or the error.
    case credentials(ConnectionID, Result<SaslCredentials, ClientError>)
    /// A frame has arrived, without its length prefix.
    case received(ConnectionID, [UInt8])
}

/// An action that the I/O layer performs for a client's state machine, in order.
public enum ConnectionEffect: Sendable {
    case connect(ConnectionID, BrokerAddress)
    /// Obtains the SASL credentials for a connection. The I/O layer must respond with a
    /// `credentials` event.
    case fetchCredentials(ConnectionID, SaslSettings)
    case send(ConnectionID, OutgoingFrame)
    case close(ConnectionID)
}

/// An encoded request, including its length prefix.
public struct OutgoingFrame: Sendable, Equatable {
    /// The encoded request without its record batches, which are in `payloads`.
    public var fields: [UInt8]
    /// Where in `fields` each payload belongs; its `token` is the payload's index.
    public var splices: [Splice]
    /// Record batches, not copied into the fields.
    public var payloads: [[UInt8]]

    public var byteCount: Int { payloads.reduce(fields.count) { $0 + $1.count } }

    /// The frame as one contiguous array.
    public var bytes: [UInt8] {
        var all: [UInt8] = []
        var position = 0
        for splice in splices {
            all += fields[position..<splice.position]
            all += payloads[splice.token]
            position = splice.position
        }
        all += fields[position...]
        return all
    }
}

/// Expensive work, such as compressing a batch, that the I/O layer runs once without holding the
/// state machine's lock, on the thread that advances the state machine.
public protocol ClientWork: AnyObject {
    func run()
}

/// A client's protocol state machine. The I/O layer passes in events and the time, and takes out
/// effects and outputs. It calls `advance` after events and at `nextWake`.
public protocol ClientMachine: SendableMetatype {
    /// The results and events that the machine delivers to the application.
    associatedtype Output: Sendable
    /// Handles a connection event.
    mutating func handle(_ event: ConnectionEvent, now: ClientInstant)
    /// Returns expensive work, such as compression, that needs no access to the state machine. The
    /// I/O layer runs it before the next `advance`, while other threads may use the state machine.
    /// `advance` does any work that was not run.
    mutating func takeWork(now: ClientInstant) -> [any ClientWork]
    /// Processes everything that is due: timeouts, requests and outputs.
    mutating func advance(now: ClientInstant)
    /// Returns the effects since the last call, which must be performed in order.
    mutating func takeEffects() -> [ConnectionEffect]
    /// Returns the outputs since the last call, in order.
    mutating func takeOutputs() -> [Output]
    /// Returns the client's statistics since the last call.
    ///
    /// - Parameter timestamp: the wall-clock time, in ms since the epoch.
    mutating func takeStatistics(now: ClientInstant, timestamp: Int64) -> ClientStatistics
    /// Returns the current metrics. Averages and maxima are tracked from the first call on.
    mutating func metrics(now: ClientInstant) -> [ClientMetric]
    /// The state of pushing metrics to the cluster (KIP-714).
    var telemetry: ClientTelemetry { get set }
    /// When `advance` must be called next, unless an event occurs first.
    var nextWake: ClientInstant? { get }
    /// Returns the events since the last call that an operator must be able to see.
    mutating func takeWarnings() -> [String]
    /// Why the client makes no progress at the moment, if it knows a reason.
    var obstacle: String? { get }
}

extension ClientMachine {
    public mutating func takeWork(now: ClientInstant) -> [any ClientWork] { [] }
    public mutating func takeWarnings() -> [String] { [] }
    public var obstacle: String? { nil }
}
