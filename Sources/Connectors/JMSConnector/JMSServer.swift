import ConnectorNetwork
import KafkaTLS
import MartletConnect

/// A JMS server's addresses, protocol and credentials.
struct JMSServer: Sendable {
    /// The addresses, in the order in which they are tried.
    let addresses: [ServerAddress]
    let wire: JMSURL.Wire
    let username: String
    let password: HiddenText
    /// The TLS context; nil if no address uses TLS.
    let tls: ClientTLS?
    /// The config key names of these settings, for error messages.
    let keys: Keys

    struct Keys: Sendable {
        let url: String
        let username: String
        let password: String
    }

    /// The response timeout that applies until heartbeats are negotiated.
    private static let timeout = Duration.seconds(15)

    /// Subscribes to a queue or a topic.
    ///
    /// - Throws: `RetriableError` for transient failures, `AccessDenied` for a denial, `RunFailure`
    ///   for configuration errors.
    func read(_ subscription: Subscription) async throws -> any JMSReader {
        switch wire {
        case .stomp:
            StompReader(
                try await connect { connection, address in
                    try await StompSession(
                        connection, to: address, of: self, clientID: subscription.clientID)
                }, subscription)
        case .amqp: try await readByAMQP(subscription)
        }
    }

    private func readByAMQP(_ subscription: Subscription) async throws -> AMQPReader {
        try await connect { connection, address in
            try await AMQPReader(
                try await AMQPSession(
                    connection, to: address, of: self, clientID: subscription.clientID),
                subscription)
        }
    }

    /// Connects a writer to a queue or a topic. Throws the same errors as `read`.
    func write(to destination: JMSDestination) async throws -> any JMSWriter {
        switch wire {
        case .stomp:
            StompWriter(
                try await connect { connection, address in
                    try await StompSession(connection, to: address, of: self)
                }, destination)
        case .amqp: try await writeByAMQP(to: destination)
        }
    }

    private func writeByAMQP(to destination: JMSDestination) async throws -> AMQPWriter {
        let writer = try await connect { connection, address in
            try await AMQPWriter(
                try await AMQPSession(connection, to: address, of: self), destination)
        }
        if writer.mayLoseMessages {
            // Check that the queue exists by briefly attaching a receiver: RabbitMQ 3 reports a
            // missing queue only to receivers.
            do { await (try await readByAMQP(Subscription(looking: destination))).close() } catch {
                writer.abandon()
                throw error
            }
        }
        return writer
    }

    /// Returns an error if the server's greeting belongs to a different protocol than the URL
    /// specifies, otherwise nil.
    func wrongPort(_ address: ServerAddress, greeting: [UInt8]) -> RunFailure? {
        let found: String
        // An OpenWire greeting starts with a length, a frame type and the magic string.
        if greeting.dropFirst(5).starts(with: "ActiveMQ".utf8) {
            found = "OpenWire"
        } else if greeting.starts(with: "AMQP".utf8), wire == .stomp {
            found = "AMQP"
        } else if greeting.starts(with: "ERROR\n".utf8), wire == .amqp {
            found = "STOMP"
        } else {
            return nil
        }
        return RunFailure(
            "\(keys.url): port \(address.port) of \(address.host) uses the protocol \(found). Use "
                + "the port for AMQP 1.0 (amqp://\(address.host):5672) or for STOMP "
                + "(tcp://\(address.host):61613)"
        )
    }

    /// Connects to the first server that responds and accepts the credentials.
    private func connect<Session>(
        _ begin: (ByteConnection, ServerAddress) async throws -> Session
    ) async throws -> Session {
        var failures: [String] = []
        for address in addresses {
            do {
                let connection = try await ByteConnection.open(
                    address, tls: JMSURL.usesTLS(address) ? tls : nil, timeout: Self.timeout)
                do { return try await begin(connection, address) } catch {
                    connection.close()
                    throw error
                }
            } catch let error as ConnectionFailure {
                failures.append(error.description)
            } catch let error as RetriableError {
                failures.append(error.description)
            }
        }
        throw RetriableError(failures.joined(separator: "; "))
    }
}

/// The destination that a source reads, and its subscription options.
struct Subscription: Sendable {
    let destination: JMSDestination
    /// The JMS selector; empty to receive all messages.
    let selector: String
    /// The name under which a topic retains messages while the subscriber is offline; nil if not
    /// durable.
    let durableName: String?
    /// Identifies a durable subscriber to the server across connections.
    let clientID: String?
    /// The maximum number of unacknowledged messages that the server may send.
    let pendingLimit: Int
}

extension Subscription {
    /// Creates a subscription that receives no messages, to check whether a queue exists.
    init(looking destination: JMSDestination) {
        self.init(
            destination: destination, selector: "", durableName: nil, clientID: nil,
            pendingLimit: 0)
    }
}

/// A connection that reads a queue or a topic. One task reads; any thread may acknowledge.
protocol JMSReader: Sendable {
    /// Waits for and returns the next message.
    func next() async throws -> ReceivedMessage
    /// Returns the next message if one is already buffered.
    func nextBuffered() throws -> ReceivedMessage?
    /// Disconnects. The server redelivers unacknowledged messages.
    func close() async
}

/// A message and the callback that acknowledges it.
struct ReceivedMessage: Sendable {
    let message: JMSMessage
    let acknowledge: @Sendable () -> Void
}

/// A connection that writes to a queue or a topic, for one task.
protocol JMSWriter: Sendable {
    /// False once the connection has ended.
    var isOpen: Bool { get }
    /// Sends the messages and waits for the server's acknowledgement.
    ///
    /// - Returns: the reasons for permanently rejected messages, by index.
    func write(_ messages: [OutgoingMessage]) async throws -> [Int: String]
    /// Closes the connection immediately.
    func abandon()
    /// Disconnects gracefully.
    func close() async
}
