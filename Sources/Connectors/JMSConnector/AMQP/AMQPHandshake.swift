import ConnectorNetwork
import MartletConnect
import MessagingWire

/// Performs the connection handshake: protocol headers, SASL authentication and the exchange of
/// `open` frames.
struct AMQPHandshake {
    let connection: ByteConnection
    let address: ServerAddress
    let server: JMSServer
    private(set) var parser = AMQPParser()

    /// Authenticates with SASL: PLAIN if a user is configured, otherwise ANONYMOUS or EXTERNAL (the
    /// TLS certificate).
    mutating func authenticate() async throws {
        do { try await negotiate(on: .login) } catch let error as ConnectionFailure {
            // Suggest checking the port: a server for another protocol may never respond to the
            // AMQP header, which causes a timeout.
            throw RetriableError(
                "\(server.keys.url): \(error); check that port \(address.port) is the server's "
                    + "AMQP 1.0 port, which is usually 5672"
            )
        }
        guard case .mechanisms(let offered)? = try await next() else { throw unexpected }
        let name = server.username
        let wanted = name.isEmpty ? ["ANONYMOUS", "EXTERNAL"] : ["PLAIN"]
        guard let mechanism = wanted.first(where: offered.contains) else {
            throw RunFailure(
                "\(server.keys.username)=\(name): the server supports the SASL mechanisms "
                    + "\(offered.joined(separator: ", ")), but not "
                    + wanted.joined(separator: " or ")
                    + (name.isEmpty ? "; it may require a username" : ""))
        }
        let response = name.isEmpty ? "" : "\0\(name)\0\(server.password.text)"
        send(.login(mechanism: mechanism, response: Array(response.utf8), host: address.host))
        guard case .outcome(let code)? = try await next() else { throw unexpected }
        guard code == 0 else {
            guard code == 1 else {
                throw RetriableError(
                    "authentication at \(address) failed with a server error (SASL code \(code))")
            }
            throw AccessDenied(
                "\(server.keys.username)=\(name): the server rejected the username or "
                    + server.keys.password)
        }
        try await negotiate(on: .messages)
    }

    /// Opens the connection.
    ///
    /// - Returns: the server's `open` performative.
    mutating func open(
        as container: String, _ fill: (inout Performative.Open) -> Void
    ) async throws -> Performative.Open {
        var open = Performative.Open(container: container)
        open.host = address.options["amqp.vhost"] ?? address.host
        fill(&open)
        send(.open(open))
        switch try await next() {
        case .open(let response)?: return response
        case .close(let failure)?:
            throw Self.rejection(
                failure?.condition,
                "\(server.keys.url): \(address) rejected the connection: "
                    + "\(failure?.description ?? "")")
        default: throw unexpected
        }
    }

    /// Returns the error for a server that responds to `open` with `close`, which it also does
    /// while it is starting, shutting down or at its connection limit.
    static func rejection(_ condition: String?, _ reason: String) -> any Error {
        switch condition {
        case "amqp:unauthorized-access", "amqp:not-allowed": AccessDenied(reason)
        case "amqp:not-found", "amqp:invalid-field", "amqp:not-implemented", "amqp:decode-error",
            "amqp:connection:redirect":
            RunFailure(reason)
        default: RetriableError(reason)
        }
    }

    private var unexpected: RetriableError {
        RetriableError("\(address) did not respond to the AMQP handshake as expected")
    }

    private func send(_ performative: Performative) {
        connection.write(AMQPFrame(performative).encoded)
    }

    /// Sends a protocol header and waits for the server to echo it.
    private mutating func negotiate(on header: ProtocolHeader) async throws {
        connection.write(header.encoded)
        let response = try await piece()
        guard response != .header(header) else { return }
        guard case .header(.other(let version)) = response else { throw unexpected }
        throw RunFailure(
            "\(server.keys.url): port \(address.port) of \(address.host) uses AMQP \(version), not "
                + "AMQP 1.0; on RabbitMQ, enable the plugin rabbitmq_amqp1_0"
        )
    }

    private mutating func next() async throws -> Performative? {
        while true {
            // Heartbeat frames have no performative.
            if case .frame(let frame) = try await piece(), let found = frame.performative {
                return found
            }
        }
    }

    private mutating func piece() async throws -> AMQPParser.Piece {
        while true {
            do {
                if let piece = try parser.next() { return piece }
            } catch {
                throw RunFailure("\(server.keys.url): \(address): \(error)")
            }
            let bytes = try await connection.read()
            if let wrong = server.wrongPort(address, greeting: bytes) { throw wrong }
            parser.append(bytes)
        }
    }
}
