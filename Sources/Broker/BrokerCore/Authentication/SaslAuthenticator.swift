import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// The SASL authentication state of one connection.
///
/// SaslHandshake selects the mechanism, SaslAuthenticate carries its messages, and then a session
/// starts. A session with an expiry is renewed by re-authenticating with the same mechanism as the
/// same user (KIP-368). A rejected client gets no second attempt on the connection.
final class SaslAuthenticator {
    struct Session {
        let client: AuthenticatedClient
        let mechanism: SaslServerMechanism
        /// The expiry in monotonic ns; `nil` if the session does not expire.
        let end: Int64?
    }

    private enum Exchange {
        case none
        /// A SASL exchange is in progress. `isBare` is set if its messages have no Kafka request
        /// header, as after SaslHandshake version 0.
        case running(SaslServer, isBare: Bool)
        /// The credentials in this request are being verified outside the loop.
        case checking(SaslServer, isBare: Bool, RequestContext)
        case refused
    }

    let rules: SaslRules
    private(set) var session: Session?
    private var exchange = Exchange.none

    init(_ rules: SaslRules) { self.rules = rules }

    /// Returns whether the connection's SASL state permits a request of this API at `now`
    /// (monotonic ns). Without a valid session, only the next SASL request or ApiVersions is
    /// allowed.
    func admits(_ key: APIKey, at now: Int64) -> Bool {
        switch exchange {
        case .refused, .checking: return false
        case .running: return key == .saslAuthenticate || key == .apiVersions
        case .none:
            if let session, session.end.map({ now < $0 }) ?? true { return true }
            return key == .saslHandshake || key == .apiVersions
        }
    }

    /// Returns whether the session has expired by `now` (monotonic ns).
    func hasExpired(at now: Int64) -> Bool { session?.end.map { now >= $0 } ?? false }

    /// Whether the next frame is a raw SASL message without a header.
    var expectsHeaderlessMessage: Bool {
        switch exchange {
        case .running(_, let isBare), .checking(_, let isBare, _): isBare
        case .none, .refused: false
        }
    }

    /// Whether SaslHandshake is valid now: the client is unauthenticated or has a renewable
    /// session.
    var mayBegin: Bool {
        guard case .none = exchange else { return false }
        return session == nil || session?.end != nil
    }

    /// Whether SaslAuthenticate is valid now.
    var isRunning: Bool { if case .running = exchange { true } else { false } }

    /// The mechanism of the exchange in progress; `nil` if there is none.
    var currentMechanism: SaslServerMechanism? {
        switch exchange {
        case .running(let server, _), .checking(let server, _, _): server.mechanism
        case .none, .refused: nil
        }
    }

    /// Starts an exchange with the named mechanism.
    ///
    /// - Throws: `AuthenticationFailure` if the mechanism is not enabled or differs from the
    ///   session's.
    func begin(_ name: String, isBare: Bool, _ nonces: inout Nonces) throws(AuthenticationFailure) {
        guard let mechanism = SaslServerMechanism(rawValue: name),
            rules.mechanisms.contains(mechanism)
        else { throw .unknownMechanism(name) }
        if let session, session.mechanism != mechanism {
            throw .otherMechanism(name, insteadOf: session.mechanism)
        }
        exchange = .running(SaslServer(mechanism, &nonces), isBare: isBare)
    }

    /// The next step after a client message or a credential check.
    enum Progress {
        /// Respond with these bytes. Once the client is authenticated, `sessionMs` is the session
        /// lifetime in ms (0 for unlimited).
        case respond([UInt8], sessionMs: Int64?)
        case check(UnverifiedCredentials)
    }

    /// Processes a SASL message from the client.
    func take(
        _ message: [UInt8], _ accounts: ClusterAccounts, _ context: RequestContext
    ) throws(AuthenticationFailure) -> Progress {
        guard case .running(var server, let isBare) = exchange else {
            preconditionFailure("a SASL message was processed before a mechanism was negotiated")
        }
        let step: SaslServer.Step
        do throws(SaslRejection) { step = try server.take(message, accounts) } catch {
            throw .credentials(error)
        }
        if case .check(let evidence) = step {
            exchange = .checking(server, isBare: isBare, context)
            return .check(evidence)
        }
        return try follow(step, server, isBare, now: context.now)
    }

    /// The request that waits for its credentials to be verified.
    var checkedRequest: RequestContext? {
        if case .checking(_, _, let context) = exchange { context } else { nil }
    }

    /// Processes the result of the credential check.
    func take(_ verdict: VerificationResult, now: ClockReading) throws(AuthenticationFailure)
        -> Progress
    {
        guard case .checking(var server, let isBare, _) = exchange else {
            preconditionFailure("a credential check finished, but none was in progress")
        }
        let step: SaslServer.Step
        do throws(SaslRejection) { step = try server.take(verdict) } catch {
            throw .credentials(error)
        }
        return try follow(step, server, isBare, now: now)
    }

    private func follow(
        _ step: SaslServer.Step, _ server: SaslServer, _ isBare: Bool, now: ClockReading
    ) throws(AuthenticationFailure) -> Progress {
        switch step {
        case .check(let evidence): return .check(evidence)
        case .challenge(let bytes):
            exchange = .running(server, isBare: isBare)
            return .respond(bytes, sessionMs: nil)
        case .done(let client, let bytes):
            if let session, session.client.principal != client.principal {
                throw .otherUser(client.principal.name, insteadOf: session.client.principal.name)
            }
            let lasts = rules.sessionMs(of: client, by: server.mechanism, now: now.wallMs)
            session = Session(
                client: client, mechanism: server.mechanism,
                end: lasts > 0 ? now.deadline(afterMs: lasts) : nil)
            exchange = .none
            return .respond(bytes, sessionMs: lasts)
        }
    }

    /// Marks authentication as failed, so that the connection accepts no further requests.
    func reject() { exchange = .refused }
}

/// The reason why authentication failed.
enum AuthenticationFailure: Error, CustomStringConvertible {
    case unknownMechanism(String)
    case credentials(SaslRejection)
    /// Re-authentication used a different mechanism or a different user.
    case otherMechanism(String, insteadOf: SaslServerMechanism)
    case otherUser(String, insteadOf: String)

    /// The message for the node's log.
    var description: String {
        switch self {
        case .unknownMechanism(let name):
            "SASL mechanism \(SaslRejection.quoted(name)) is not enabled on this listener"
        case .credentials(let error): "\(error)"
        case .otherMechanism(let name, let first):
            "cannot re-authenticate with mechanism \(name): the session uses \(first.rawValue)"
        case .otherUser(let user, let first):
            "a session of user \(SaslRejection.quoted(first)) cannot re-authenticate as user "
                + SaslRejection.quoted(user)
        }
    }

    /// Returns the message for a client of `mechanism`. It reveals neither which users exist nor
    /// why a token or ticket was rejected.
    func clientMessage(for mechanism: SaslServerMechanism?) -> String {
        guard case .credentials = self else { return "Authentication failed: \(self)" }
        return switch mechanism {
        // Kafka repeats the error of RFC 7628, which is all that a Java client reports.
        case .oauthBearer?: #"{"status":"invalid_token"}"#
        case .gssapi?: "Authentication failed: invalid Kerberos credentials"
        default: "Authentication failed: wrong user name or password"
        }
    }
}
