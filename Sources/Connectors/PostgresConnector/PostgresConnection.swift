import ConnectorNetwork
import KafkaSecurity
import KafkaText
import MartletConnect
import PostgresWire
import Synchronization

/// A connection to a PostgreSQL server, for one task at a time. It closes when its last reference
/// is released.
final class PostgresConnection: Sendable {
    private struct Input {
        var splitter = MessageSplitter()
        /// Set once a read has failed or was cancelled. Later responses could then no longer be
        /// matched to their requests.
        var failure: (any Error)?
    }

    private let socket: ByteConnection
    private let input = Mutex(Input())
    private let reportsErrorDetail: Bool
    /// The maximum wait for each response to a statement.
    private let statementTimeout: Duration?

    /// The interval at which `receive` returns even if no message has arrived.
    private static let wakeInterval = Duration.seconds(5)
    /// The number of unread bytes at which socket reads pause.
    private static let readAhead = 4 << 20
    /// Session settings that make the server send values in the text formats that `ColumnType`
    /// parses.
    private static let session = [
        ("DateStyle", "ISO, YMD"), ("IntervalStyle", "iso_8601"), ("TimeZone", "UTC"),
        ("extra_float_digits", "3"), ("bytea_output", "hex"), ("lc_monetary", "C"),
        // `asText` does not escape backslashes.
        ("standard_conforming_strings", "on"),
    ]

    private init(_ socket: ByteConnection, _ address: PostgresAddress) {
        self.socket = socket
        reportsErrorDetail = address.reportsErrorDetail
        statementTimeout = address.socketTimeoutSeconds.map { .seconds($0) }
        socket.wakeReader(every: Self.wakeInterval)
    }

    deinit {
        socket.write(ClientMessage.terminate)
        socket.close()
    }

    /// Connects to one server and authenticates. `open` chooses among an address's servers.
    ///
    /// - Throws: `PostgresError`.
    static func open(
        _ server: HostPort, of address: PostgresAddress, isReplication: Bool
    ) async throws -> PostgresConnection {
        let connection = PostgresConnection(try await connect(server, address), address)
        do { try await connection.authenticate(address, isReplication) } catch let error
            as PostgresError where error.code == "28000" && address.encryption == .allow
        {
            // `sslmode=allow` tries TLS once `pg_hba.conf` has rejected a plaintext connection.
            var encrypted = address
            encrypted.encryption = .prefer
            return try await open(server, of: encrypted, isReplication: isReplication)
        } catch let error as PostgresError where error.code == "55000" {
            // The database has `ALLOW_CONNECTIONS false`, as during maintenance.
            throw PostgresError.disconnected(error.description)
        }
        // Disable the read timeout, because the connection may be idle for any length of time.
        connection.socket.keepAlive(idleTimeout: nil)
        return connection
    }

    private static func connect(
        _ server: HostPort, _ address: PostgresAddress
    ) async throws -> ByteConnection {
        let socket: ByteConnection
        do throws(ConnectionFailure) {
            socket = try await ByteConnection.open(
                ServerAddress(host: server.host, port: server.port), tls: nil,
                timeout: .seconds(address.connectTimeoutSeconds), readAhead: readAhead)
        } catch { throw PostgresError(error) }
        socket.keepAlive(idleTimeout: address.loginTimeoutSeconds.map { .seconds($0) })
        do {
            if address.encryption.isRequested { try await negotiateTLS(socket, address) }
            return socket
        } catch {
            socket.close()
            throw (error as? ConnectionFailure).map(PostgresError.init) ?? error
        }
    }

    private static func negotiateTLS(_ socket: ByteConnection, _ address: PostgresAddress)
        async throws
    {
        socket.write(ClientMessage.tlsRequest)
        let response = try await socket.read()
        // Bytes after the one-byte response could only be injected by an attacker posing as the
        // encrypted server.
        guard response.count == 1 else {
            throw PostgresError.malformed("the response to SSLRequest is longer than one byte")
        }
        if response[0] == UInt8(ascii: "S") {
            try await socket.startTLS(try address.tls())
        } else if address.encryption.isRequired {
            throw PostgresError.login(
                "the server does not support TLS, which sslmode=\(address.encryption.rawValue) "
                    + "requires"
            )
        }
    }

    private func authenticate(_ address: PostgresAddress, _ isReplication: Bool) async throws {
        var random = SystemRandomNumberGenerator()
        let secret = (0..<24).map { _ in UInt8.random(in: .min ... .max, using: &random) }
        var nonces = Nonces(secret: secret)
        var parameters =
            address.parameters + Self.session + [("application_name", address.applicationName)]
        if isReplication { parameters.append(("replication", "database")) }
        var login = PostgresHandshake(
            user: address.user, password: address.password, database: address.database,
            parameters: parameters, nonce: nonces.next(),
            scramPassword: address.password.map { Secret(SASLPrep.prepared($0.text)) })
        send(login.startup)
        while true {
            for message in try await receive() {
                switch try login.take(message) {
                case .wait: break
                case .send(let bytes): send(bytes)
                case .done: return
                }
            }
        }
    }

    // MARK: Messages

    private func error(in message: ServerMessage) -> PostgresError {
        guard !reportsErrorDetail, case .server(let code, let text, _, _) = message.error else {
            return message.error
        }
        return .server(code: code, message: text, detail: nil, hint: nil)
    }

    func send(_ bytes: [UInt8]) { socket.write(bytes) }

    /// Lets `receive` return at this interval even if no message has arrived.
    func wake(every interval: Duration) { socket.wakeReader(every: interval) }

    /// Returns the received messages, or none after a few idle seconds.
    func receive() async throws -> [ServerMessage] {
        if let failure = input.withLock({ $0.failure }) { throw failure }
        do {
            while true {
                let bytes = try await socket.read()
                let messages = try input.withLock { try $0.splitter.take(bytes) }
                if !messages.isEmpty || bytes.isEmpty { return messages }
            }
        } catch {
            let failure = (error as? ConnectionFailure).map(PostgresError.init) ?? error
            input.withLock { $0.failure = failure }
            throw failure
        }
    }

    // MARK: Queries

    /// Starts or ends the wait for a statement's responses, to which `socketTimeout` applies.
    private func setWaiting(_ isWaiting: Bool) {
        guard let statementTimeout else { return }
        socket.keepAlive(idleTimeout: isWaiting ? statementTimeout : nil)
    }

    /// Runs one or more statements and returns all their rows.
    @discardableResult
    func query(_ text: String) async throws -> [RowText] { try await select(text).rows }

    /// Runs a statement and returns its column descriptions and rows.
    func select(_ text: String) async throws -> (columns: [ResultColumn], rows: [RowText]) {
        setWaiting(true)
        defer { setWaiting(false) }
        send(ClientMessage.query(text))
        var columns: [ResultColumn] = []
        var rows: [RowText] = []
        var failure: PostgresError?
        while true {
            for message in try await receive() {
                switch message.kind {
                case .rowDescription:
                    columns = try ResultColumn.columns(rowDescription: message.body)
                case .dataRow:
                    rows.append(try RowText(dataRow: message.body))
                    if rows.last?.count != columns.count {
                        failure = .malformed("a row does not have the columns of its result")
                    }
                case .errorResponse: failure = error(in: message)
                case .readyForQuery:
                    if let failure { throw failure }
                    return (columns, rows)
                default: break
                }
            }
        }
    }

    /// Ends the `parse` and `execute` messages sent so far, and waits for their results. Outside a
    /// transaction block, they run as one transaction. Returns nil if all succeeded.
    func sync() async throws -> StatementFailure? {
        setWaiting(true)
        defer { setWaiting(false) }
        send(ClientMessage.sync)
        var done = 0
        var failure: StatementFailure?
        while true {
            for message in try await receive() {
                switch message.kind {
                case .commandComplete: done += 1
                case .errorResponse:
                    failure = StatementFailure(
                        index: done, error: error(in: message), origin: ErrorOrigin(message.body))
                case .readyForQuery: return failure
                default: break
                }
            }
        }
    }

    /// Starts streaming the WAL, which `receive` returns from then on. Returns the stream messages
    /// that have already arrived.
    func stream(_ statement: String) async throws -> [ServerMessage] {
        send(ClientMessage.query(statement))
        while true {
            let messages = try await receive()
            for (index, message) in messages.enumerated() {
                switch message.kind {
                case .errorResponse: throw message.error
                case .copyBothResponse: return Array(messages[(index + 1)...])
                default: break
                }
            }
        }
    }
}

/// The error that ended a sequence of statements.
struct StatementFailure: Sendable {
    /// The position of the failed statement, or the number of statements if the commit failed.
    let index: Int
    let error: PostgresError
    let origin: ErrorOrigin
}

extension PostgresError {
    /// The error as a `RetriableError` or an `AccessDenied`, or else unchanged.
    var taskError: any Error {
        if isRetriable { return RetriableError(description) }
        return isDenial ? AccessDenied(description) : self
    }

    /// Converts a connection failure. An untrusted certificate is fatal; other failures are
    /// retriable.
    fileprivate init(_ failure: ConnectionFailure) {
        self =
            failure.isUntrusted
            ? .login(
                "cannot verify the server's certificate; check sslrootcert and the host: \(failure)"
            )
            : .disconnected(failure.description)
    }
}

extension RowText {
    /// Whether a boolean column is true.
    func isTrue(_ index: Int) -> Bool { self[index].string == "t" }
}

extension String {
    /// The string as a quoted SQL identifier.
    var asName: String { enclosed(in: UInt8(ascii: "\"")) }
    /// The string as an SQL string literal.
    var asText: String { enclosed(in: UInt8(ascii: "'")) }

    /// Quotes the string and doubles the quotes within it. It scans bytes, because a quote followed
    /// by a combining mark would not match as a `Character`.
    private func enclosed(in quote: UInt8) -> String {
        var bytes = [quote]
        for byte in utf8 {
            if byte == quote { bytes.append(quote) }
            bytes.append(byte)
        }
        bytes.append(quote)
        return String(decoding: bytes, as: UTF8.self)
    }
}
