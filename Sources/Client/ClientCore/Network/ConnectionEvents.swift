public import KafkaSASL
public import KafkaWire

/// Identifies one connection attempt to a broker, successful or not. Ids are never reused.
public struct ConnectionID: Hashable, Comparable, Sendable {
    public var rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public static func < (a: ConnectionID, b: ConnectionID) -> Bool { a.rawValue < b.rawValue }
}

/// A connection event that the shell passes to a client's core.
public enum ConnectionEvent: Sendable {
    /// The connection is established, including the TLS handshake if TLS is configured.
    case connected(ConnectionID)
    /// The connection failed or closed. It is reported once, even after a `close` effect.
    case closed(ConnectionID, reason: String)
    /// Like `closed`, for a security failure that a retry is unlikely to fix.
    case securityFailed(ConnectionID, SecurityFailure)
    /// The result of `fetchCredentials`.
    case credentials(ConnectionID, Result<SaslCredentials, ClientError>)
    /// A frame has arrived, without its length prefix.
    case received(ConnectionID, [UInt8])
}

/// An action that the shell performs for a client's core, in order.
public enum ConnectionEffect: Sendable {
    case connect(ConnectionID, BrokerAddress)
    /// The shell must respond with a `credentials` event.
    case fetchCredentials(ConnectionID, SaslSettings)
    case send(ConnectionID, OutgoingFrame)
    case close(ConnectionID)
}

/// An encoded request, including its length prefix.
public struct OutgoingFrame: Sendable, Equatable {
    /// The encoded request without the payloads.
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

/// Work that the shell runs once, outside the machine but on the thread that advances it.
public protocol ClientWork: AnyObject {
    func run()
}

/// A client's protocol state machine. The shell passes in events and the time, and takes out
/// effects and outputs. It calls `advance` after events and at `nextWake`.
public protocol ClientMachine: SendableMetatype {
    /// The results and events that the machine delivers to the application.
    associatedtype Output: Sendable
    /// Handles a connection event.
    mutating func handle(_ event: ConnectionEvent, now: ClientInstant)
    /// Returns expensive work that needs no access to the machine. The shell runs it before the
    /// next `advance`, while other threads may use the machine. `advance` does any work that was
    /// not run.
    mutating func takeWork(now: ClientInstant) -> [any ClientWork]
    /// Processes everything that is due: timeouts, requests and outputs.
    mutating func advance(now: ClientInstant)
    /// Returns the effects since the last call, which must be performed in order.
    mutating func takeEffects() -> [ConnectionEffect]
    /// Returns the outputs since the last call, in order.
    mutating func takeOutputs() -> [Output]
    /// Returns the measures since the last call.
    ///
    /// - Parameter timestamp: the wall-clock time, in ms since the epoch.
    mutating func takeStatistics(now: ClientInstant, timestamp: Int64) -> ClientStatistics
    /// Returns the current metrics. Averages and maxima are tracked from the first call on.
    mutating func metrics(now: ClientInstant) -> [ClientMetric]
    /// The state of pushing metrics to the cluster (KIP-714).
    var telemetry: ClientTelemetry { get set }
    /// When `advance` must be called next, unless an event occurs first.
    var nextWake: ClientInstant? { get }
}

extension ClientMachine {
    public mutating func takeWork(now: ClientInstant) -> [any ClientWork] { [] }
}
