import ConnectorNetwork
import MartletConnect
import MessagingWire
import Synchronization

/// An authenticated STOMP connection. One task reads; any thread may send.
final class StompSession: Sendable {
    /// The heartbeat interval in milliseconds that the client offers and requests.
    private static let beat = 10_000

    private let connection: ByteConnection
    private let parser = Mutex(StompParser())
    private let server: JMSServer

    /// Connects and authenticates.
    ///
    /// - Parameter clientID: identifies a durable subscription to the server across connections.
    /// - Throws: `RetriableError` for transient failures, `AccessDenied` for a wrong password,
    ///   `RunFailure` for a wrong port.
    init(
        _ connection: ByteConnection, to address: ServerAddress, of server: JMSServer,
        clientID: String? = nil
    ) async throws {
        self.connection = connection
        self.server = server
        var login = StompFrame(
            "CONNECT",
            [
                "accept-version": "1.2", "host": address.path.isEmpty ? "/" : address.path,
                "heart-beat": "\(Self.beat),\(Self.beat)",
            ])
        if !server.username.isEmpty {
            login.headers.append(.init("login", server.username))
            login.headers.append(.init("passcode", server.password.text))
        }
        if let clientID { login.headers.append(.init("client-id", clientID)) }
        send(login)
        let first = try await connection.read()
        if let wrong = server.wrongPort(address, greeting: first) { throw wrong }
        parser.withLock { $0.append(first) }
        let response = try await next()
        guard response.command == "CONNECTED" else {
            throw RetriableError(
                "\(address) responded to the STOMP CONNECT frame with an unexpected "
                    + "\(response.command) frame"
            )
        }
        keepAlive(response["heart-beat"] ?? "0,0")
    }

    /// Negotiates heartbeat intervals from the server's `heart-beat` header.
    private func keepAlive(_ offer: String) {
        let times = offer.split(separator: ",").map { Int(Int32(clamping: Int($0) ?? 0)) }
        let (sends, wants) = times.count == 2 ? (times[0], times[1]) : (0, 0)
        // Time out after twice the server's heartbeat interval, to allow for network delay.
        let limit = sends == 0 ? nil : Duration.milliseconds(2 * max(sends, Self.beat))
        let every = wants == 0 ? nil : Duration.milliseconds(max(wants, Self.beat))
        connection.keepAlive(
            heartbeat: [UInt8(ascii: "\n")], every: every.map { $0 / 2 }, idleTimeout: limit)
    }

    var isOpen: Bool { connection.isOpen }

    func send(_ frame: StompFrame) { connection.write(frame.encoded) }

    /// Waits for and returns the next frame.
    func next() async throws -> StompFrame {
        while true {
            if let frame = try nextBuffered() { return frame }
            do {
                let bytes = try await connection.read()
                parser.withLock { $0.append(bytes) }
            } catch let error as ConnectionFailure {
                throw RetriableError(error.description)
            }
        }
    }

    /// Returns the next frame if one is already buffered.
    func nextBuffered() throws -> StompFrame? {
        guard let frame = try parser.withLock({ try $0.next() }) else { return nil }
        guard frame.command != "ERROR" else { throw failure(frame) }
        return frame
    }

    /// Converts an ERROR frame to an error. The server closes the connection after sending it.
    private func failure(_ frame: StompFrame) -> any Error {
        let text = frame["message"] ?? ""
        let body = String(decoding: frame.body.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        let reason = body.isEmpty || body == text ? text : "\(text): \(body)"
        let lowercased = reason.lowercased()
        if lowercased.contains("selector") {
            return RunFailure("jms.message.selector: the server reported an error: \(reason)")
        }
        let rejectionPhrases = ["password", "access refused", "not authorized", "denied"]
        guard rejectionPhrases.contains(where: lowercased.contains) else {
            return RetriableError("the server reported an error: \(reason)")
        }
        return AccessDenied(
            "\(server.keys.username)=\(server.username): the server reported an error: \(reason)")
    }

    /// Sends a frame and waits for its receipt, which confirms that the server has processed
    /// everything sent so far.
    func confirm(_ frame: StompFrame, receipt: String) async throws {
        var frame = frame
        frame.headers.append(.init("receipt", receipt))
        send(frame)
        while true {
            let response = try await next()
            if response.command == "RECEIPT", response["receipt-id"] == receipt { return }
        }
    }

    /// Closes the connection immediately. The server rolls back uncommitted transactions.
    func abandon() { connection.close() }

    /// Disconnects after the server has processed everything sent, or after a timeout.
    func close() async {
        connection.keepAlive(idleTimeout: .seconds(5))
        // Ignore a failed DISCONNECT: messages may then be redelivered, but none is lost.
        _ = try? await confirm(StompFrame("DISCONNECT", []), receipt: "bye")
        connection.close()
    }
}
