import ConnectorNetwork
import MartletConnect
import MessagingWire
import Synchronization

/// An authenticated connection with a single session. One task reads; any thread may send.
final class AMQPSession: Sendable {
    /// The handle of the connection's only link.
    static let handle: UInt32 = 0
    /// The idle timeout advertised to the server, in milliseconds. The client waits twice as long,
    /// to allow for network delay.
    private static let idleLimit: UInt32 = 15_000

    let server: JMSServer
    /// The server's `open` performative.
    let peer: Performative.Open
    private let connection: ByteConnection
    private let parser: Mutex<AMQPParser>

    /// Authenticates and opens the connection.
    ///
    /// - Parameter clientID: identifies a durable subscription to the server across connections.
    /// - Throws: `RetriableError` for transient failures, `AccessDenied` for a wrong password,
    ///   `RunFailure` for a wrong port.
    init(
        _ connection: ByteConnection, to address: ServerAddress, of server: JMSServer,
        clientID: String? = nil
    ) async throws {
        var login = AMQPHandshake(connection: connection, address: address, server: server)
        try await login.authenticate()
        peer = try await login.open(as: clientID ?? "martlet-\(UInt64.random(in: 0 ... .max))") {
            $0.idleLimit = Self.idleLimit
            $0.frameLimit = UInt32(AMQPParser.frameLimit)
        }
        self.server = server
        self.connection = connection
        parser = Mutex(login.parser)
        connection.keepAlive(
            heartbeat: AMQPFrame.heartBeat.encoded,
            every: peer.idleLimit == 0 ? nil : .milliseconds(peer.idleLimit) / 2,
            idleTimeout: .milliseconds(2 * Self.idleLimit))
    }

    var isOpen: Bool { connection.isOpen }

    func send(_ performative: Performative, payload: [UInt8] = []) {
        connection.write(AMQPFrame(performative, payload: payload).encoded)
    }

    /// Begins the session and attaches a link to a queue or a topic.
    ///
    /// - Returns: the server's responses to both frames.
    func attach(
        _ attach: Performative.Attach, _ destination: JMSDestination
    ) async throws -> (begin: Performative.Begin, attach: Performative.Attach) {
        send(.begin(.init(nextOutgoing: 0, incomingWindow: IncomingLink.window)))
        send(.attach(attach))
        var begin: Performative.Begin?
        while true {
            switch try await next(destination).performative {
            case .begin(let response): begin = response
            case .attach(let response):
                let end = attach.isReceiver ? response.source : response.target
                // A response without a source or target means that the server rejected the link.
                // Keep reading: the `detach` with the reason follows.
                if let begin, end != nil { return (begin, response) }
            default: break
            }
        }
    }

    /// Waits for and returns the next frame, skipping heartbeats.
    func next(_ destination: JMSDestination) async throws -> AMQPFrame {
        while true {
            if let frame = try nextBuffered(destination) { return frame }
            do {
                let bytes = try await connection.read()
                parser.withLock { $0.append(bytes) }
            } catch let error as ConnectionFailure {
                throw RetriableError(error.description)
            }
        }
    }

    /// Returns the next frame if one is already buffered, skipping heartbeats.
    func nextBuffered(_ destination: JMSDestination) throws -> AMQPFrame? {
        while let piece = try parser.withLock({ try $0.next() }) {
            guard case .frame(let frame) = piece else { continue }
            switch frame.performative {
            case .detach(_, _, let failure), .end(let failure), .close(let failure):
                throw rejection(failure, destination)
            case nil: continue
            default: return frame
            }
        }
        return nil
    }

    /// Returns the error to throw when the server ends the link, the session or the connection.
    private func rejection(_ failure: Failure?, _ destination: JMSDestination) -> any Error {
        guard let failure else { return RetriableError("the AMQP server closed the connection") }
        let reason = "the server reported an error: \(failure.description) (\(failure.condition))"
        let place = "jms.destination.name=\(destination.name)"
        if failure.description.lowercased().contains("selector") {
            return RunFailure("jms.message.selector: \(reason)")
        }
        switch failure.condition {
        case "amqp:not-found":
            return RunFailure("\(place): the \(destination.kind) does not exist: \(reason)")
        case "amqp:unauthorized-access":
            let user = "\(server.keys.username)=\(server.username)"
            return AccessDenied(
                "\(place): \(user) is not authorized to access this \(destination.kind): \(reason)")
        case "amqp:invalid-field", "amqp:not-allowed", "amqp:not-implemented",
            "amqp:precondition-failed":
            return RunFailure("\(place): \(reason)")
        default: return RetriableError(reason)
        }
    }

    /// Closes the connection immediately.
    func abandon() { connection.close() }

    /// Closes the connection after the server has processed everything sent, or after a timeout.
    func close() async {
        connection.keepAlive(idleTimeout: .seconds(5))
        send(.close(nil))
        // Read until the server closes the connection. After a timeout, messages may be
        // redelivered, but none is lost.
        while (try? await connection.read()) != nil {}
        connection.close()
    }
}
