import ConnectorNetwork
import CryptoExtras
import Foundation
import KafkaText
import MySQLCore
import Synchronization

/// A connection to a MySQL or MariaDB server, for one task at a time. It closes when its last
/// reference is released.
final class MySQLConnection: Sendable {
    /// The number of unread bytes at which socket reads pause, which bounds the size of batches.
    private static let readAhead = 128 << 10

    /// Overrides the server's defaults that would truncate, abort or pad the result of a snapshot.
    /// Each server ignores the other's comment.
    private static let sessionSettings = """
        SET NAMES utf8mb4, autocommit = 1, sql_select_limit = \(UInt64.max), sql_big_selects = 1, \
        sql_mode = REPLACE(@@sql_mode, 'PAD_CHAR_TO_FULL_LENGTH', '') \
        /*!50708 , max_execution_time = 0 */ /*M! , max_statement_time = 0 */
        """

    let socket: ByteConnection
    private let splitter = Mutex(PacketSplitter())

    private init(_ socket: ByteConnection) { self.socket = socket }

    deinit {
        socket.write(ClientPacket.quit)
        socket.close()
    }

    /// Connects and authenticates.
    ///
    /// - Parameter isForBinlog: whether to skip `database.initial.statements`.
    /// - Throws: `MySQLError`, or the error of a key store.
    static func open(_ address: MySQLAddress, isForBinlog: Bool = false) async throws
        -> MySQLConnection
    {
        let connection: MySQLConnection
        do {
            connection = MySQLConnection(
                try await ByteConnection.open(
                    ServerAddress(host: address.host, port: address.port), tls: nil,
                    timeout: address.timeout, readAhead: readAhead))
            try await connection.authenticate(address)
        } catch let failure as ConnectionFailure { throw MySQLError(failure) }
        // Disable the read timeout, because a statement may run for any length of time.
        connection.socket.keepAlive(idleTimeout: nil)
        try await connection.query(sessionSettings)
        for statement in address.initialStatements where !isForBinlog {
            try await connection.query(statement)
        }
        return connection
    }

    private func authenticate(_ address: MySQLAddress) async throws {
        let mode = address.encryption
        var handshake = MySQLHandshake(
            user: address.user, password: address.password.text,
            encryption: mode == .disabled ? .disabled : mode == .preferred ? .preferred : .required,
            retrievesPublicKey: address.retrievesPublicKey)
        while true {
            let payloads = try await receive()
            let sequence = splitter.withLock { $0.sequence } &+ 1
            for payload in payloads {
                switch try handshake.take(payload) {
                case .wait: break
                case .done: return
                case .send(let bytes): socket.write(ClientPacket.framed(bytes, sequence: sequence))
                case .encrypt(let secret, let pem):
                    let key = try _RSA.Encryption.PublicKey(pemRepresentation: pem)
                    let bytes = Array(try key.encrypt(secret, padding: .PKCS1_OAEP))
                    socket.write(ClientPacket.framed(bytes, sequence: sequence))
                case .startTLS(let request, let response):
                    // Bytes after the greeting would be taken for bytes from the encrypted server.
                    guard payloads.count == 1 else {
                        throw MySQLError.malformed("data precedes TLS")
                    }
                    splitter.withLock { $0 = PacketSplitter() }
                    let context = try address.tls()
                    socket.write(ClientPacket.framed(request, sequence: sequence))
                    try await socket.startTLS(context)
                    socket.write(ClientPacket.framed(response, sequence: sequence &+ 1))
                }
            }
        }
    }

    /// Returns the payloads that the next bytes complete, which may be none.
    func receive() async throws -> [ArraySlice<UInt8>] {
        do {
            let bytes = try await socket.read()
            return try splitter.withLock { try $0.take(bytes) }
        } catch {
            // Later responses could no longer be matched to their requests.
            socket.close()
            throw (error as? ConnectionFailure).map { MySQLError($0) } ?? error
        }
    }

    /// Sends a statement. Call `rows` until the response is done.
    func send(_ statement: String) -> QueryResponse {
        socket.write(ClientPacket.query(statement))
        return QueryResponse()
    }

    /// Returns the next rows of a response, which may be none.
    func rows(of response: inout QueryResponse) async throws -> [TextRow] {
        var rows: [TextRow] = []
        for payload in try await receive() {
            if let row = try response.take(payload) { rows.append(row) }
        }
        return rows
    }

    /// Runs a statement and returns all its rows.
    @discardableResult
    func query(_ statement: String) async throws -> [TextRow] {
        var response = send(statement)
        var all: [TextRow] = []
        while !response.isDone { all += try await rows(of: &response) }
        return all
    }
}

/// A connection that is opened when it is needed, and again after the server has closed it.
final class OnDemandConnection: Sendable {
    private let address: MySQLAddress
    private let current = Mutex<MySQLConnection?>(nil)

    init(_ address: MySQLAddress) { self.address = address }

    /// Returns an open connection.
    func get() async throws -> MySQLConnection {
        if let open = current.withLock({ $0 }), open.socket.isOpen { return open }
        let connection = try await MySQLConnection.open(address)
        current.withLock { $0 = connection }
        return connection
    }
}

extension MySQLError {
    /// Converts a connection failure. An untrusted certificate is fatal; others are retriable.
    fileprivate init(_ failure: ConnectionFailure) {
        self =
            failure.isUntrusted
            ? .authentication(
                "the server's certificate is not trusted; check database.ssl.truststore and "
                    + "database.hostname: \(failure)")
            : .disconnected(failure.description)
    }
}

extension String {
    /// The string as an SQL literal whose meaning does not depend on `sql_mode`.
    var sqlLiteral: String { "_utf8mb4 X'\(Hex.encode(utf8))'" }
}
