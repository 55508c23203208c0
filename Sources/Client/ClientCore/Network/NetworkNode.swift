import KafkaConnection
import KafkaProtocol
import KafkaText

/// One broker as a client sees it: the connection to it and what waits for answers.
///
/// States: `idle` (nothing, or waiting for the next attempt) → `connecting` → `negotiating` (the
/// versions were asked for) → `authenticating`, where the settings ask for it → `ready` → `idle`
/// after whatever ends the connection. A session that ends goes back from `ready` to
/// `authenticating`.
struct NetworkNode<Tag> {
    enum State {
        case idle
        case connecting(ConnectionID, deadline: ClientInstant)
        case negotiating(ConnectionID)
        /// With a deadline until the credentials are there.
        case authenticating(ConnectionID, deadline: ClientInstant?)
        case ready(ConnectionID)
    }

    /// What a request is for, other than for the connection itself.
    enum Purpose {
        case metadata(asked: UTF8Set?)
        case telemetry
        case controllers
        case role(Tag)
    }

    typealias Dialogue = OutgoingConnection<Purpose>

    var address: BrokerAddress
    var state = State.idle
    /// What is said on the connection, as long as there is one.
    var dialogue: Dialogue?
    /// Connections that could not be made, or ended, in a row.
    var failures = 0
    /// Of these the last ones that ended before all had been agreed on.
    var setupFailures = 0
    /// How long each step up to `ready` may take, this time.
    var setupTimeout = Duration.zero
    /// When the connection was made, or last used.
    var lastUsed: ClientInstant?
    /// Why the last connection could not be made, or ended; until a request is answered again.
    var trouble: String?
    /// No attempt before this moment.
    var retryAt: ClientInstant?
    /// Why the last attempt came to nothing, if that was for want of trust.
    var refusal: ClientError?
    /// The broker asked for silence until then (KIP-219).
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
    /// A broker that fails each request is ready for a moment between two of them.
    var isSound: Bool { isReady && trouble == nil }
    /// Requests that wait for their answers, which come in the same order.
    var inFlight: [Dialogue.InFlight] { dialogue?.inFlight ?? [] }
    private var answerDeadline: ClientInstant? {
        inFlight.first.map { ClientInstant(nanoseconds: $0.deadline) }
    }
    /// When the connection must be authenticated again (KIP-368).
    var sessionEnd: ClientInstant? {
        isReady ? dialogue?.renewal.map { ClientInstant(nanoseconds: $0) } : nil
    }
    /// Since when nobody has used the connection; `nil` while it is in use, or is none.
    var idleSince: ClientInstant? { isReady && inFlight.isEmpty ? lastUsed : nil }

    /// When the connection must be given up unless something comes before.
    var deadline: ClientInstant? {
        switch state {
        case .connecting(_, let deadline): deadline
        case .authenticating(_, let deadline): earlier(deadline, answerDeadline)
        case .idle, .negotiating, .ready: answerDeadline
        }
    }

    /// A request was answered that is not one of the connection's own.
    mutating func answered(_ now: ClientInstant) {
        lastUsed = now
        trouble = nil
    }

    /// Forgets the connection and what belonged to it.
    mutating func disconnect() {
        state = .idle
        dialogue = nil
    }
}
