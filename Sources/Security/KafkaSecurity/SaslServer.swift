import KafkaText

/// What a server checks clients against.
public protocol SaslAccounts {
    /// The password of a user for PLAIN; `nil` where nobody has that name.
    func password(of user: String) -> Secret?
    /// What is kept of a user's password for SCRAM; `nil` where nobody has that name.
    func credential(of user: String, _ hash: ScramHash) -> ScramCredential?
    /// The same of a delegation token (KIP-48), with whom it lets in; `nil` where there is none.
    func credential(
        ofToken id: String, _ hash: ScramHash
    ) -> (credential: ScramCredential, owner: LoggedIn)?
}

/// Why a server does not let a client in. What clients are told is the same for each reason, so
/// that nobody learns which users there are.
public enum SaslRefusal: Error, Equatable, Sendable {
    /// The message is not one of the mechanism.
    case malformed(String)
    /// There is no such user, or the password is another.
    case wrongCredentials(user: String)
    /// The client wants to act as somebody else.
    case otherIdentity(user: String)
    /// What the client has shown is not accepted.
    case evidence(String)
}

extension SaslRefusal: CustomStringConvertible {
    public var description: String {
        switch self {
        case .malformed(let reason): "malformed message: \(reason)"
        case .wrongCredentials(let user): "wrong user name or password of \(Self.quoted(user))"
        case .otherIdentity(let user): "\(Self.quoted(user)) wants to act as another user"
        case .evidence(let reason): reason
        }
    }

    /// What a stranger has sent, fit for a line of a log: quoted, escaped and of bounded length.
    public static func quoted(_ text: String) -> String {
        text.unicodeScalars.count > 64
            ? String(text.unicodeScalars.prefix(64)).debugDescription + "…" : text.debugDescription
    }
}

/// The server's side of one authentication, without the connection: what the client says goes in,
/// what to answer comes out.
///
/// It takes messages until it is `done` or throws; after either it is of no more use.
public struct SaslServer: Sendable {
    /// What follows a message of the client.
    public enum Step: Sendable, Equatable {
        case challenge([UInt8])
        /// Others look at what the client shows; `take(_ verdict:)` goes on.
        case check(LoginEvidence)
        /// The client is in, and gets a last message.
        case done(LoggedIn, [UInt8])
    }

    private enum Exchange {
        case plain
        case scram(ScramServer)
        case bearer(BearerServer)
        case kerberos
    }

    public let mechanism: LoginMechanism
    private var exchange: Exchange

    /// - Parameter nonces: a source of what nobody can guess.
    public init(_ mechanism: LoginMechanism, _ nonces: inout Nonces) {
        self.mechanism = mechanism
        switch mechanism {
        case .plain: exchange = .plain
        case .scramSHA256: exchange = .scram(ScramServer(.sha256, &nonces))
        case .scramSHA512: exchange = .scram(ScramServer(.sha512, &nonces))
        case .oauthBearer: exchange = .bearer(BearerServer())
        case .gssapi: exchange = .kerberos
        }
    }

    /// Takes a message of the client.
    ///
    /// - Throws: why the client is not let in.
    public mutating func take(
        _ message: [UInt8], _ accounts: some SaslAccounts
    ) throws(SaslRefusal) -> Step {
        if case .kerberos = exchange { return .check(.kerberos(message)) }
        guard let text = String(validating: message, as: UTF8.self) else {
            throw .malformed("it is not UTF-8")
        }
        switch exchange {
        case .plain: return try Self.plain(text, accounts)
        case .scram(var server):
            let step = try server.take(text, accounts)
            exchange = .scram(server)
            return step
        case .bearer(let server): return try server.take(text)
        case .kerberos: preconditionFailure("its messages are no text")
        }
    }

    /// Takes what came of a `check`.
    ///
    /// - Throws: why the client is not let in.
    public mutating func take(_ verdict: LoginVerdict) throws(SaslRefusal) -> Step {
        switch verdict {
        case .challenge(let bytes): return .challenge(bytes)
        case .accepted(let client, let bytes): return .done(client, bytes)
        case .refused(let reason):
            guard case .bearer = exchange else { throw .evidence(reason) }
            // The client is told why, and says once more that it has heard it (RFC 7628).
            exchange = .bearer(BearerServer(refusal: reason))
            return .challenge(BearerServer.refusal)
        }
    }

    /// RFC 4616: whom to act as (or nothing), user and password, with zero bytes between them.
    private static func plain(
        _ text: String, _ accounts: some SaslAccounts
    ) throws(SaslRefusal) -> Step {
        let parts = text.split(separator: "\0", omittingEmptySubsequences: false)
        guard parts.count == 3, !parts[1].isEmpty, !parts[2].isEmpty else {
            throw .malformed("it has no user name and password with zero bytes between them")
        }
        let user = String(parts[1])
        let known = accounts.password(of: user)
        // As long for a user who is not there.
        let isRight = areEqual(Array(parts[2].utf8), Array((known?.text ?? "").utf8))
        guard known != nil, isRight else { throw .wrongCredentials(user: user) }
        guard parts[0].isEmpty || parts[0].hasSameBytes(as: user) else {
            throw .otherIdentity(user: user)
        }
        return .done(LoggedIn(Principal(user: user)), [])
    }
}
