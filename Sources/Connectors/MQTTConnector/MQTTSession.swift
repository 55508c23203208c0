import ConnectorNetwork
import KafkaTLS
import KafkaWire
import Logging
import MartletConnect
import MessagingWire
import Synchronization

/// An MQTT connection that is subscribed to the connector's topics. One task reads; any thread may
/// acknowledge.
final class MQTTSession: Sendable {
    private let connection: ByteConnection
    private let parser = Mutex(MQTTParser())
    private let acknowledgements: Mutex<PendingAcknowledgements>
    /// The topic filters that the server has not accepted yet.
    private let pendingFilters: Mutex<PendingFilters>
    private let qos: Int32
    private let task: TaskContext

    private struct PendingFilters {
        var filters: [String]
        /// The time of the next SUBSCRIBE packet; nil while one is in flight, or none is needed.
        var due: ContinuousClock.Instant? = .now
        var delays = Backoff(first: 1000, longest: 60_000)
    }

    private init(
        _ connection: ByteConnection, _ acknowledgements: PendingAcknowledgements,
        _ settings: MQTTSettings, _ task: TaskContext
    ) {
        self.connection = connection
        pendingFilters = Mutex(PendingFilters(filters: settings.topics))
        qos = settings.qos
        self.task = task
        self.acknowledgements = Mutex(acknowledgements)
    }

    /// Connects to the first server that responds, and subscribes.
    ///
    /// - Parameter previous: the session that this one resumes.
    /// - Throws: `RetriableError` for transient failures, `AccessDenied` for a wrong password,
    ///   `RunFailure` for a wrong protocol version or client id.
    static func open(
        _ settings: MQTTSettings, clientID: String, after previous: MQTTSession?,
        task: TaskContext
    ) async throws -> MQTTSession {
        let acknowledgements =
            previous?.acknowledgements.withLock { $0 } ?? PendingAcknowledgements()
        let addresses = settings.addresses
        let needsTLS = addresses.contains(where: MQTTSettings.usesTLS)
        let tls = try needsTLS ? settings.tlsContext() : nil
        var failures: [String] = []
        for address in addresses {
            do {
                let connection = try await ByteConnection.open(
                    address, tls: MQTTSettings.usesTLS(address) ? tls : nil,
                    timeout: .seconds(settings.connectSeconds))
                let session = MQTTSession(connection, acknowledgements, settings, task)
                do { try await session.begin(settings, clientID) } catch {
                    connection.close()
                    throw error
                }
                return session
            } catch let error as ConnectionFailure {
                failures.append(error.description)
            } catch let error as RetriableError {
                failures.append(error.description)
            }
        }
        throw RetriableError(failures.joined(separator: "; "))
    }

    private func begin(_ settings: MQTTSettings, _ clientID: String) async throws {
        let login = ClientPacket.ConnectRequest(
            clientID: clientID, isCleanSession: settings.isCleanSession,
            keepAlive: UInt16(settings.keepAliveSeconds), username: settings.username,
            password: settings.password.text)
        connection.write(ClientPacket.connect(login).encoded)
        guard case .connectAck(let hasSession, let code) = try await nextPacket() else {
            throw MQTTError("the server did not respond to the MQTT CONNECT packet with CONNACK")
        }
        if code != 0 { throw Self.rejection(code, settings) }
        acknowledgements.withLock { $0.begin(hasSession: hasSession) }
        subscribeIfDue()
        let interval = Duration.seconds(settings.keepAliveSeconds)
        connection.keepAlive(
            heartbeat: ClientPacket.ping.encoded, every: interval * 3 / 4, idleTimeout: interval * 2
        )
    }

    private func subscribeIfDue() {
        pendingFilters.withLock { pending in
            guard let due = pending.due, due <= .now else { return }
            pending.due = nil
            connection.write(
                ClientPacket.subscribe(id: 1, filters: pending.filters, qos: UInt8(qos)).encoded)
        }
    }

    /// Applies the return codes of a SUBACK packet. Rejected filters are reported and retried,
    /// while the messages of the others continue.
    private func subscribed(_ codes: [UInt8]) {
        let (outcomes, rejected) = pendingFilters.withLock { pending in
            let outcomes = Array(zip(pending.filters, codes))
            pending.filters = outcomes.filter { $0.1 == 0x80 }.map(\.0)
            if !pending.filters.isEmpty {
                pending.due = .now + .milliseconds(pending.delays.next())
            }
            return (outcomes, pending.filters.joined(separator: ","))
        }
        if !rejected.isEmpty { connection.wakeReader(every: .seconds(1)) }
        task.report(
            rejected.isEmpty
                ? nil : "mqtt.topics=\(rejected): the server rejected the subscription",
            of: "its subscriptions")
        for (filter, granted) in outcomes where granted < qos {
            task.log.warning(
                """
                task \(task.id): the MQTT server granted QoS \(granted) instead of \
                mqtt.qos=\(qos) for \(filter), so messages can be \
                \(granted == 0 ? "lost" : "duplicated")
                """)
        }
    }

    private static func rejection(_ code: UInt8, _ settings: MQTTSettings) -> any Error {
        switch code {
        case 1: RunFailure("mqtt.server.uri: the server does not support MQTT 3.1.1")
        case 2: RunFailure("name: the server rejected the task's MQTT client id")
        case 4, 5:
            AccessDenied(
                "mqtt.username=\(settings.username): the server rejected the username or "
                    + "mqtt.password"
            )
        default:
            RetriableError("the MQTT server is not accepting connections (return code \(code))")
        }
    }

    /// Waits for and returns the next message that is not already in Kafka.
    func next() async throws -> MQTTMessage {
        while true {
            subscribeIfDue()
            if let message = try nextBuffered() { return message }
            try await receive()
        }
    }

    /// Returns the next new message if one is already buffered.
    func nextBuffered() throws -> MQTTMessage? {
        while let packet = try parser.withLock({ try $0.next() }) {
            if let message = try handle(packet) { return message }
        }
        return nil
    }

    private func nextPacket() async throws -> ServerPacket {
        while true {
            if let packet = try parser.withLock({ try $0.next() }) { return packet }
            try await receive()
        }
    }

    private func receive() async throws {
        do {
            let bytes = try await connection.read()
            parser.withLock { $0.append(bytes) }
        } catch let error as ConnectionFailure {
            throw RetriableError(error.description)
        }
    }

    /// Handles a packet and responds if needed. Returns the packet's message if it is new.
    private func handle(_ packet: ServerPacket) throws -> MQTTMessage? {
        switch packet {
        case .publish(let message):
            switch acknowledgements.withLock({ $0.receive(message) }) {
            case .deliver: return message
            case .send(let response): connection.write(response)
            case .ignore: break
            }
        case .release(let id): connection.write(acknowledgements.withLock { $0.release(id) })
        case .subscribeAck(let codes): subscribed(codes)
        case .connectAck, .pong: break
        }
        return nil
    }

    /// Acknowledges a message that is stored in Kafka.
    func acknowledge(_ id: UInt16) {
        let response = acknowledgements.withLock { $0.store(id) }
        if !response.isEmpty { connection.write(response) }
    }

    /// Disconnects. Returns after a timeout, or once the server has closed the connection and has
    /// therefore read everything sent.
    func close() async {
        connection.keepAlive(idleTimeout: .seconds(2))
        connection.write(ClientPacket.disconnect.encoded)
        do { while true { _ = try await connection.read() } } catch { connection.close() }
    }
}

extension MQTTSettings {
    fileprivate func tlsContext() throws -> ClientTLS {
        do { return try stores.context() } catch {
            throw RunFailure(
                "cannot load mqtt.ssl.trust.store.path or mqtt.ssl.key.store.path: \(error.reason)")
        }
    }
}
