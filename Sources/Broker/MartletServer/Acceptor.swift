import BrokerCore
import KafkaProtocol
import KafkaTLS
import ListeningSockets
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import NIOSSL

/// The address that a listener binds to.
public struct Binding: Sendable, Equatable {
    /// The listener's name (`PLAINTEXT`).
    public var name: String
    /// The address to bind; empty for all interfaces.
    public var host: String
    /// The port; 0 selects a free port.
    public var port: Int
    /// The APIs that the listener serves: broker or controller APIs.
    public var serves: APIListeners
    public init(name: String, host: String, port: Int, serves: APIListeners = .broker) {
        self.serves = serves
        self.name = name
        self.host = host
        self.port = port
    }

    /// Whether the listener is reachable only from this machine.
    var isLoopback: Bool { host == "localhost" || host == "::1" || host.hasPrefix("127.") }

    /// The address passed to the operating system.
    var boundHost: String { host.isEmpty ? "0.0.0.0" : host }
}

/// Binds listeners, and hands each accepted connection to the event loop that will serve it.
///
/// Connections are accepted on a dedicated thread with a lower priority than the event loops, so
/// that a connection storm does not delay connected clients.
final class Acceptor: @unchecked Sendable {
    // Sendable: `loops` is set once, by `open`, before any channel accepts; `nextID` is guarded by
    // `lock`.
    private let acceptGroup: MultiThreadedEventLoopGroup
    private let group: MultiThreadedEventLoopGroup
    private let frameLimit: Int
    private let logins: SaslOptions
    private let settings: ConnectionSettings
    private let certificates: NodeCertificates
    private let log: EventLog
    private let connections = OpenConnections()
    /// The names of the listeners for brokers and clients.
    private let brokerListeners: NIOLockedValueBox<[String]>
    private var loops: [ObjectIdentifier: LoopShell] = [:]
    private let lock = NIOLock()
    private var nextID: UInt64 = 1

    /// Limits the bytes read from a socket per wakeup, so that one busy producer does not add
    /// latency for other clients and memory pressure is noticed before more is read. A connection's
    /// buffer starts at 2 KiB and doubles whenever a read fills it.
    private static let reading = AdaptiveRecvByteBufferAllocator(
        minimum: 2048, initial: 2048, maximum: 131_072)
    /// The `nice` increment of the accepting thread.
    private static let niceness: Int32 = 5

    /// - Parameter acceptGroup: the single thread that accepts connections. It must outlive the
    ///   event loops of `group`, which serve them.
    init(
        group: MultiThreadedEventLoopGroup, acceptGroup: MultiThreadedEventLoopGroup,
        brokerListeners: [String], frameLimit: Int, logins: SaslOptions,
        settings: ConnectionSettings, certificates: NodeCertificates, log: EventLog
    ) {
        self.acceptGroup = acceptGroup
        self.brokerListeners = NIOLockedValueBox(brokerListeners)
        self.settings = settings
        self.certificates = certificates
        self.log = log
        self.group = group
        self.frameLimit = frameLimit
        self.logins = logins
        // All brokers connect to a new controller at once, and it has no clients to protect.
        guard !brokerListeners.isEmpty else { return }
        acceptGroup.next().requestScheduling(nicerBy: Self.niceness, log: log)
    }

    /// Attaches the acceptor to the node's event loops. Connections may be accepted from then on.
    func open(_ node: NodeShell) {
        for loop in node.loops { loops[ObjectIdentifier(loop.eventLoop)] = loop }
        connections.observe { [unowned node] in node.connectionAccepted() }
        connections.follow { [unowned node, brokerListeners] name in
            ConnectionLimits(
                node.view.controller, listener: name,
                brokerListeners: brokerListeners.withLockedValue { $0 })
        }
    }

    /// Binds a listener without accepting connections yet.
    func bind(_ binding: Binding) throws -> any Channel {
        try bind(binding, firstFrameLimit: logins.frameBytes[binding.name]) { _ in true }
    }

    /// Binds a listener that is added at run time, without accepting connections yet.
    ///
    /// - Parameter admit: decides on a connection's event loop whether to serve it.
    func add(
        _ binding: Binding, firstFrameLimit: Int?, admit: @escaping @Sendable (any Channel) -> Bool
    ) throws -> any Channel {
        brokerListeners.withLockedValue { $0.append(binding.name) }
        return try bind(binding, firstFrameLimit: firstFrameLimit, admit: admit)
    }

    /// Forgets an added listener that has been closed.
    func remove(_ name: String) { brokerListeners.withLockedValue { $0.removeAll { $0 == name } } }

    private func bind(
        _ binding: Binding, firstFrameLimit: Int?, admit: @escaping @Sendable (any Channel) -> Bool
    ) throws -> any Channel {
        var bootstrap = ServerBootstrap(group: acceptGroup, childGroup: group)
            .serverChannelInitializer { [connections, log] channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        AcceptGate(binding.name, connections, log))
                }
            }
            // Accept one connection at a time, so that `max.connections` is enforced exactly.
            .serverChannelOption(.maxMessagesPerRead, value: 1)
            // The system lowers the backlog to its own limit (`net.core.somaxconn`).
            .serverChannelOption(.backlog, value: 65_535)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.autoRead, value: false)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelOption(.recvAllocator, value: Self.reading)
            .childChannelInitializer { [self] channel in
                channel.eventLoop.makeCompletedFuture {
                    // Take the TLS settings first, because a listener loses them once it admits no
                    // more.
                    let tls = certificates.serverHandler(of: binding.name)
                    guard admit(channel) else { throw ChannelError.ioOnClosedChannel }
                    try adopt(channel, binding, tls, firstFrameLimit)
                }
            }
        if let bytes = settings.sendBufferBytes {
            bootstrap = bootstrap.childChannelOption(.socketOption(.so_sndbuf), value: .init(bytes))
        }
        if let bytes = settings.receiveBufferBytes {
            bootstrap = bootstrap.childChannelOption(.socketOption(.so_rcvbuf), value: .init(bytes))
        }
        do {
            return try bootstrap.bind(host: binding.boundHost, port: binding.port).wait()
        } catch {
            throw Self.bindError(of: binding, error)
        }
    }

    /// Returns an error that explains why a listener could not be bound and how to fix it.
    static func bindError(of binding: Binding, _ error: any Error) -> NodeError {
        NodeError(
            "cannot listen on \(binding.boundHost):\(binding.port) (listener \(binding.name)): "
                + "\(error.reason); stop the process that uses the port, or set another port in "
                + "listeners")
    }

    /// Starts accepting connections on a bound listener.
    func accept(on channel: any Channel) {
        channel.setOption(ChannelOptions.autoRead, value: true).cascade(to: nil)
    }

    private func adopt(
        _ channel: any Channel, _ binding: Binding, _ tls: NIOSSLServerHandler?,
        _ firstFrameLimit: Int?
    ) throws {
        guard let loop = loops[ObjectIdentifier(channel.eventLoop)] else {
            preconditionFailure("a connection was accepted before the node was ready")
        }
        let handler = ConnectionHandler(
            id: ConnectionID(takeID()), listener: binding.name, serves: binding.serves, loop: loop,
            socket: tls == nil ? try DirectSocket(channel) : nil, frameLimit: frameLimit,
            firstFrameLimit: firstFrameLimit)
        let pipeline = channel.pipeline.syncOperations
        if let tls {
            try pipeline.addHandlers([
                tls, TLSFailureReport(binding.name, log),
                ClientIdentity(binding.name, certificates.rules(of: binding.name), log),
                FileRegionReader(),
            ])
        }
        try pipeline.addHandler(handler)
    }

    private func takeID() -> UInt64 {
        lock.withLock {
            defer { nextID += 1 }
            return nextID
        }
    }
}
