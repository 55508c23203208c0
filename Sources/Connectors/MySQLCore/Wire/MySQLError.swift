/// A failure to communicate with a MySQL or MariaDB server.
package enum MySQLError: Error, Equatable, CustomStringConvertible {
    /// The server responded with an error packet.
    case server(code: Int, message: String)
    /// The server sent bytes that violate the protocol or exceed a limit.
    case malformed(String)
    /// The client cannot authenticate, or cannot trust the server.
    case authentication(String)
    /// The server uses a feature that this client does not implement. The text has the remedy.
    case unsupported(String)
    /// The connection could not be established or was lost.
    case disconnected(String)

    /// Parses the payload of an error packet.
    package init(packet: ArraySlice<UInt8>) {
        var reader = PacketReader(packet.dropFirst())
        let code = (try? reader.count(2)) ?? 0
        var text = reader.rest()
        // The SQLSTATE is absent from errors that precede the handshake.
        if text.first == UInt8(ascii: "#") { text = text.dropFirst(6) }
        self = .server(code: code, message: String(decoding: text, as: UTF8.self))
    }

    /// The server's error number; nil for other failures.
    package var code: Int? { if case .server(let code, _) = self { code } else { nil } }

    /// Whether a new connection may succeed: the server is unreachable, overloaded or shutting
    /// down, the session was killed, or a lock could not be acquired.
    package var isRetriable: Bool {
        switch self {
        case .disconnected: true
        case .server(let code, _):
            [
                1040, 1053, 1158, 1159, 1160, 1161, 1203, 1205, 1213, 1226, 1317, 1412, 1927, 3032,
                3169, 4031,
            ].contains(code)
        case .malformed, .authentication, .unsupported: false
        }
    }

    /// Whether the server has rejected a connection: the password is wrong or has expired, the host
    /// is blocked, or the account is locked.
    package var isAuthenticationFailure: Bool {
        [1045, 1129, 1130, 1698, 1820, 1862, 3118, 3955, 4151].contains(code)
    }

    /// Whether the server has rejected the credentials, or the account lacks a privilege.
    package var isDenial: Bool {
        isAuthenticationFailure || [1044, 1142, 1143, 1227].contains(code)
    }

    package var description: String {
        switch self {
        case .server(let code, let message): "\(message) (server error \(code))"
        case .malformed(let problem): "invalid data from the database server: \(problem)"
        case .authentication(let problem): "cannot authenticate: \(problem)"
        case .unsupported(let text), .disconnected(let text): text
        }
    }
}
