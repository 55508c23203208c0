import KafkaText

/// The credentials against which a server authenticates clients.
public protocol SaslAccounts {
    /// Returns a user's PLAIN password, or `nil` if the user does not exist.
    func password(of user: String) -> Secret?
    /// Returns a user's stored SCRAM credential, or `nil` if the user does not exist.
    func credential(of user: String, _ hash: ScramHash) -> ScramCredential?
    /// Returns the SCRAM credential and owner of a delegation token (KIP-48), or `nil` if the token
    /// does not exist.
    func credential(
        ofToken id: String, _ hash: ScramHash
    ) -> (credential: ScramCredential, owner: AuthenticatedClient)?
}

/// The reason why a server rejects a client. Clients get the same message for every reason, so that
/// they cannot discover which users exist.
public enum SaslRejection: Error, Equatable, Sendable {
    /// The message is not valid for the mechanism.
    case malformed(String)
    /// The user does not exist or the password is wrong.
    case wrongCredentials(user: String)
    /// The client requested a different authorization identity.
    case otherIdentity(user: String)
    /// The client's OAuth token or Kerberos message failed verification, for the given reason.
    case evidence(String)
}

extension SaslRejection: CustomStringConvertible {
    public var description: String {
        switch self {
        case .malformed(let reason): "malformed SASL message: \(reason)"
        case .wrongCredentials(let user): "unknown user or wrong password for \(Self.quoted(user))"
        case .otherIdentity(let user):
            "\(Self.quoted(user)) requested the authorization ID of another user"
        case .evidence(let reason): reason
        }
    }

    /// Makes untrusted input safe for a log line: quoted, escaped and limited in length.
    public static func quoted(_ text: String) -> String {
        text.unicodeScalars.count > 64
            ? String(text.unicodeScalars.prefix(64)).debugDescription + "…" : text.debugDescription
    }
}

/// The server side of one authentication, without I/O: it consumes client messages and produces the
/// responses.
///
/// It accepts messages until it returns `done` or throws, and cannot be used after that.
public struct SaslServer: Sendable {
    /// The next step after a client message.
    public enum Step: Sendable, Equatable {
        case challenge([UInt8])
        /// The caller must verify the OAuth token or Kerberos message, and pass the result to
        /// `take`.
        case check(UnverifiedCredentials)
        /// The client is authenticated and receives a final message.
        case done(AuthenticatedClient, [UInt8])
    }

    private enum Exchange {
        case plain
        case scram(ScramServer)
        case bearer(BearerServer)
        case kerberos
    }

    public let mechanism: SaslServerMechanism
    private var exchange: Exchange

    /// - Parameter nonces: a source of unpredictable nonces.
    public init(_ mechanism: SaslServerMechanism, _ nonces: inout Nonces) {
        self.mechanism = mechanism
        switch mechanism {
        case .plain: exchange = .plain
        case .scramSHA256: exchange = .scram(ScramServer(.sha256, &nonces))
        case .scramSHA512: exchange = .scram(ScramServer(.sha512, &nonces))
        case .oauthBearer: exchange = .bearer(BearerServer())
        case .gssapi: exchange = .kerberos
        }
    }

    /// Processes a client message.
    ///
    /// - Throws: `SaslRejection` if the client is rejected.
    public mutating func take(
        _ message: [UInt8], _ accounts: some SaslAccounts
    ) throws(SaslRejection) -> Step {
        if case .kerberos = exchange { return .check(.kerberos(message)) }
        guard let text = String(validating: message, as: UTF8.self) else {
            throw .malformed("it is not valid UTF-8")
        }
        switch exchange {
        case .plain: return try Self.plain(text, accounts)
        case .scram(var server):
            let step = try server.take(text, accounts)
            exchange = .scram(server)
            return step
        case .bearer(let server): return try server.take(text)
        case .kerberos:
            preconditionFailure("GSSAPI messages are binary and must not be decoded as text")
        }
    }

    /// Continues the authentication with the result of verifying an OAuth token or Kerberos
    /// message.
    ///
    /// - Throws: `SaslRejection` if the client is rejected.
    public mutating func take(_ verdict: VerificationResult) throws(SaslRejection) -> Step {
        switch verdict {
        case .challenge(let bytes): return .challenge(bytes)
        case .accepted(let client, let bytes): return .done(client, bytes)
        case .refused(let reason):
            guard case .bearer = exchange else { throw .evidence(reason) }
            // Send the client the error, which it acknowledges with one more message (RFC 7628).
            exchange = .bearer(BearerServer(refusal: reason))
            return .challenge(BearerServer.refusal)
        }
    }

    /// Authenticates a SASL/PLAIN message (RFC 4616): the authorization identity (may be empty),
    /// user name and password, separated by zero bytes.
    private static func plain(
        _ text: String, _ accounts: some SaslAccounts
    ) throws(SaslRejection) -> Step {
        let parts = text.split(separator: "\0", omittingEmptySubsequences: false)
        guard parts.count == 3, !parts[1].isEmpty, !parts[2].isEmpty else {
            throw .malformed("PLAIN requires a user name and a password, separated by NUL bytes")
        }
        let user = String(parts[1])
        let known = accounts.password(of: user)
        // Compare even for an unknown user, so that the timing is the same.
        let isCorrect = areEqual(Array(parts[2].utf8), Array((known?.text ?? "").utf8))
        guard known != nil, isCorrect else { throw .wrongCredentials(user: user) }
        guard parts[0].isEmpty || parts[0].hasSameBytes(as: user) else {
            throw .otherIdentity(user: user)
        }
        return .done(AuthenticatedClient(Principal(user: user)), [])
    }
}
