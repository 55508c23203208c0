/// A SASL mechanism with which a client authenticates. The raw values are those of
/// `sasl.mechanism`.
public enum SaslMechanism: String, Sendable, CaseIterable {
    case plain = "PLAIN"
    case scramSHA256 = "SCRAM-SHA-256"
    case scramSHA512 = "SCRAM-SHA-512"
    case oauthBearer = "OAUTHBEARER"
    case gssapi = "GSSAPI"
}

/// The credentials for one authentication.
public enum SaslCredentials: Sendable, Equatable {
    /// RFC 4616.
    case plain(username: String, password: Secret)
    /// RFC 5802. The nonce must be fresh, unpredictable, and printable ASCII without a comma.
    case scram(ScramProver, username: String, password: Secret, nonce: String)
    /// SCRAM with a delegation token (KIP-48), whose HMAC is in Base64.
    case delegationToken(ScramProver, id: String, hmac: Secret, nonce: String)
    /// RFC 7628.
    case oauthBearer(OAuthToken)
    /// RFC 4752.
    case kerberos(KerberosContext)

    public var mechanism: SaslMechanism {
        switch self {
        case .plain: .plain
        case .scram(let prover, _, _, _), .delegationToken(let prover, _, _, _):
            prover.hash == .sha256 ? .scramSHA256 : .scramSHA512
        case .oauthBearer: .oauthBearer
        case .kerberos: .gssapi
        }
    }
}

/// The reason why an authentication failed.
public enum SaslError: Error, Equatable, Sendable {
    /// The credentials cannot be sent as they are.
    case unusableCredentials(String)
    /// The server rejected the credentials.
    case refused(String)
    /// The server's message is malformed or demands unacceptable parameters.
    case unacceptableChallenge(String)
    /// The server failed to prove that it knows the password, so it is not the expected server.
    case serverNotProven
}

extension SaslError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .unusableCredentials(let reason): "invalid SASL credentials: \(reason)"
        case .refused(let reason): "the server rejected the credentials: \(reason)"
        case .unacceptableChallenge(let reason): "invalid SASL challenge from the server: \(reason)"
        case .serverNotProven:
            "the server's SCRAM signature is wrong, so it does not know the password"
        }
    }
}

/// The client side of one authentication, without I/O: it consumes server messages and produces the
/// responses.
///
/// Call `begin`, then `take` once for each server message until it returns `done` or throws. The
/// value cannot be used after that.
public struct SaslClient: Sendable {
    /// The next step after a server message.
    public enum Step: Sendable, Equatable {
        case send([UInt8])
        /// The server has accepted the client and, if the mechanism supports it, authenticated
        /// itself.
        case done
    }

    private enum Exchange {
        case plain(username: String, password: Secret)
        case scram(ScramClient)
        case oauthBearer(OAuthBearerClient)
        case kerberos(KerberosClient)
        case iam(message: Secret)
    }

    /// The maximum size of a server message in bytes.
    public static let challengeLimit = 65_536

    public let mechanism: SaslMechanism
    private var exchange: Exchange

    /// The mechanism's name in SaslHandshake.
    package var mechanismName: String {
        if case .iam = exchange { IAMSettings.mechanism } else { mechanism.rawValue }
    }

    public init(_ credentials: SaslCredentials) {
        mechanism = credentials.mechanism
        switch credentials {
        case .plain(let username, let password):
            exchange = .plain(username: username, password: password)
        case .scram(let prover, let username, let password, let nonce):
            exchange = .scram(
                ScramClient(prover, username: username, password: password, nonce: nonce))
        case .delegationToken(let prover, let id, let hmac, let nonce):
            exchange = .scram(
                ScramClient(prover, username: id, password: hmac, nonce: nonce, isToken: true))
        case .oauthBearer(let token) where token.isIAMMessage: exchange = .iam(message: token.token)
        case .oauthBearer(let token): exchange = .oauthBearer(OAuthBearerClient(token))
        case .kerberos(let context): exchange = .kerberos(KerberosClient(context))
        }
    }

    /// Returns the first message.
    ///
    /// - Throws: `unusableCredentials`.
    public func begin() throws(SaslError) -> [UInt8] {
        switch exchange {
        case .plain(let username, let password):
            guard !username.isEmpty, !(username + password.text).utf8.contains(0) else {
                throw .unusableCredentials(
                    "the username must not be empty, and neither it nor the password may contain "
                        + "a NUL byte")
            }
            return Array("\0\(username)\0\(password.text)".utf8)
        case .scram(let client): return try client.first()
        case .oauthBearer(let client): return try client.first()
        case .kerberos(let client): return client.context.request
        case .iam(let message): return Array(message.text.utf8)
        }
    }

    /// Processes a server message.
    ///
    /// - Throws: `SaslError` if the authentication fails; no further message is sent.
    public mutating func take(_ challenge: [UInt8]) throws(SaslError) -> Step {
        guard challenge.count <= Self.challengeLimit else {
            throw .unacceptableChallenge(
                "its size of \(challenge.count) bytes exceeds the limit of \(Self.challengeLimit)")
        }
        switch exchange {
        case .plain:
            // The server's message should be empty; any content is ignored.
            return .done
        case .iam:
            // The content only names the request for AWS's support.
            guard !challenge.isEmpty else { throw .unacceptableChallenge("it is empty") }
            return .done
        case .scram(var client):
            let step = try client.take(challenge)
            exchange = .scram(client)
            return step
        case .oauthBearer(var client):
            let step = try client.take(challenge)
            exchange = .oauthBearer(client)
            return step
        case .kerberos(var client):
            let step = try client.take(challenge)
            exchange = .kerberos(client)
            return step
        }
    }
}
