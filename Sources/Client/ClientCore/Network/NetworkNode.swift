import KafkaConnection
import KafkaProtocol
import KafkaText

/// A client's state for one broker: its connection and in-flight requests.
///
/// The states are `idle` (unused, or in reconnect backoff) → `connecting` → `negotiating`
/// (ApiVersions in flight) → `authenticating` (only with SASL) → `ready`, and back to `idle` when
/// the connection closes. An expiring session moves from `ready` to `authenticating`.
struct NetworkNode<Tag> {
    enum State {
        case idle
        case connecting(ConnectionID, deadline: ClientInstant)
        case negotiating(ConnectionID)
        /// SASL authentication is in progress. `deadline` applies only until the credentials have
        /// been fetched.
        case authenticating(ConnectionID, deadline: ClientInstant?)
        case ready(ConnectionID)
    }

    /// What a request is for, which determines the handler of its response. Connection setup
    /// requests have no purpose.
    enum Purpose {
        case metadata(asked: UTF8Set?)
        case telemetry
        case controllers
        case saslProbe
        case role(Tag)
    }

    typealias ConnectionState = OutgoingConnection<Purpose>

    var address: BrokerAddress
    var state = State.idle
    /// The connection's protocol state; `nil` while there is no connection.
    var connectionState: ConnectionState?
    /// The number of consecutive failed or lost connections.
    var failures = 0
    /// The number of consecutive connections that failed before their setup completed.
    var setupFailures = 0
    /// The timeout of each setup step in the current attempt.
    var setupTimeout = Duration.zero
    /// When the connection was established or last used.
    var lastUsed: ClientInstant?
    /// Why the last connection failed or closed. Cleared by the next response.
    var lastProblem: String?
    /// The end of the reconnect backoff.
    var retryAt: ClientInstant?
    /// The error of the last attempt, if it was a security failure or the node is unusable.
    var rejection: ClientError?
    /// When the broker's throttle time ends (KIP-219).
    var throttledUntil: ClientInstant?

    var connection: ConnectionID? {
        switch state {
        case .idle: nil
        case .connecting(let id, _), .negotiating(let id), .authenticating(let id, _),
            .ready(let id):
            id
        }
    }
    var isReady: Bool { if case .ready = state { true } else { false } }
    /// Whether the node is ready and has responded since its last failure. A broker that fails
    /// every request is briefly ready between failures.
    var isHealthy: Bool { isReady && lastProblem == nil }
    /// The in-flight requests, in the order in which their responses arrive.
    var inFlight: [ConnectionState.InFlight] { connectionState?.inFlight ?? [] }
    private var responseDeadline: ClientInstant? {
        inFlight.first.map { ClientInstant(nanoseconds: $0.deadline) }
    }
    /// When the connection must be re-authenticated (KIP-368).
    var sessionEnd: ClientInstant? {
        isReady ? connectionState?.renewal.map { ClientInstant(nanoseconds: $0) } : nil
    }
    /// Since when the connection has been idle; `nil` if it is in use or not ready.
    var idleSince: ClientInstant? { isReady && inFlight.isEmpty ? lastUsed : nil }

    /// When the pending setup step or oldest request times out, which closes the connection.
    var deadline: ClientInstant? {
        switch state {
        case .connecting(_, let deadline): deadline
        case .authenticating(_, let deadline): earlier(deadline, responseDeadline)
        case .idle, .negotiating, .ready: responseDeadline
        }
    }

    /// Records that the broker responded to a request after connection setup, which marks the
    /// connection as used and healthy.
    mutating func answered(_ now: ClientInstant) {
        lastUsed = now
        lastProblem = nil
    }

    /// Clears the connection and its protocol state.
    mutating func disconnect() {
        state = .idle
        connectionState = nil
    }
}
