import Crypto
public import KafkaSASL
import KafkaSecurity
import KafkaText

/// The startup and authentication state machine. It takes the server's messages and returns the
/// responses to send.
public struct PostgresHandshake: Sendable {
    public enum Step: Sendable, Equatable {
        case wait
        case send([UInt8])
        /// The server is ready for queries.
        case done
    }

    private let user: String
    private let password: Secret?
    private let scramPassword: Secret?
    private let nonce: String
    /// The SCRAM exchange in progress; nil before it, and once the server has proved its identity.
    private var sasl: SaslClient?
    /// The startup message, which is sent first.
    public let startup: [UInt8]

    /// - Parameters:
    ///   - parameters: settings of the session.
    ///   - nonce: an unguessable string that has never been used before.
    ///   - scramPassword: the password as SASLprep normalizes it, if that differs.
    public init(
        user: String, password: Secret?, database: String,
        parameters: [(name: String, value: String)], nonce: String, scramPassword: Secret? = nil
    ) {
        self.user = user
        self.password = password
        self.scramPassword = scramPassword
        self.nonce = nonce
        startup = ClientMessage.startup(
            [("user", user), ("database", database), ("client_encoding", "UTF8")] + parameters)
    }

    public mutating func take(_ message: ServerMessage) throws(PostgresError) -> Step {
        switch message.kind {
        case .errorResponse: throw message.error
        case .readyForQuery:
            guard sasl == nil else { throw Self.incompleteSCRAM }
            return .done
        case .authentication: return try authenticate(message.body)
        default: return .wait
        }
    }

    private mutating func authenticate(_ body: [UInt8]) throws(PostgresError) -> Step {
        var reader = MessageReader(body)
        let kind = try reader.integer(Int32.self)
        guard sasl == nil || kind == 11 || kind == 12 else { throw Self.incompleteSCRAM }
        switch kind {
        case 0: return .wait
        case 3:
            var bytes = Array(try known().text.utf8)
            bytes.append(0)
            return .send(ClientMessage.password(bytes))
        case 5:
            let salt = reader.rest()
            let inner = md5Digits(of: Array((try known().text + user).utf8))
            var bytes = Array("md5".utf8) + md5Digits(of: inner + salt)
            bytes.append(0)
            return .send(ClientMessage.password(bytes))
        case 10:
            var offered: [String] = []
            while let name = try? reader.text(), !name.isEmpty { offered.append(name) }
            return .send(try beginSASL(offered))
        case 11, 12:
            do throws(SaslError) {
                guard case .send(let bytes)? = try sasl?.take(reader.rest()) else {
                    sasl = nil
                    return .wait
                }
                return .send(ClientMessage.password(bytes))
            } catch { throw .login("\(error)") }
        default:
            throw .login(
                "the server requires the unsupported authentication type \(kind); use "
                    + "scram-sha-256, md5 or password"
            )
        }
    }

    /// The error for a server that skips the final SCRAM message, and so may be an impostor that
    /// does not know the password.
    private static let incompleteSCRAM = PostgresError.login(
        "the server ended the SCRAM exchange without proving that it knows the password")

    private func known() throws(PostgresError) -> Secret {
        guard let password else {
            throw .login(
                "the server requires a password for the user \(user), but none is configured")
        }
        return password
    }

    private mutating func beginSASL(_ offered: [String]) throws(PostgresError) -> [UInt8] {
        let mechanism = SaslMechanism.scramSHA256.rawValue
        guard offered.contains(mechanism) else {
            throw .login(
                "the server offers the SASL mechanisms \(offered), but only \(mechanism) is "
                    + "supported"
            )
        }
        let secret = try known()
        // PostgreSQL takes the user name from the startup message, but still requires one here.
        let client = SaslClient(
            .scram(.sha256, username: user, password: scramPassword ?? secret, nonce: nonce))
        sasl = client
        do throws(SaslError) {
            return ClientMessage.saslInitial(mechanism, try client.begin())
        } catch { throw .login("\(error)") }
    }
}

private func md5Digits(of bytes: [UInt8]) -> [UInt8] {
    Array(Hex.encode(Array(Insecure.MD5.hash(data: bytes))).utf8)
}
