import BrokerCore
import ClusterPeers
import Glibc
import KafkaSecurity
import KafkaTLS
import KafkaWire
import NIOCore
import NIOPosix
import NIOSSL

/// Performs the socket I/O for a set of connections to other nodes: those of one event loop, or
/// those of the controller. It runs on one event loop and contains no protocol logic.
final class PeerShell: @unchecked Sendable {
    // Sendable: the methods that other threads may call hop to the event loop before they access
    // mutable state.
    private let eventLoop: any EventLoop
    private let clock: Clock
    private let certificates: NodeCertificates
    /// `nil` for an owner that runs no links.
    private let links: LinkSecurity?
    private var core: PeerConnections
    private var connecting: Set<PeerConnectionID> = []
    private var channels: [PeerConnectionID: any Channel] = [:]
    private var unflushed: [any Channel] = []
    private var timer: Scheduled<Void>?
    private var timerInstant = Int64.max
    private var isDraining = false
    /// Called on the event loop with the outcome of every request. Must be set before the first
    /// request.
    var answered: (UInt64, PeerOutcome) -> Void = { _, _ in }
    /// Runs the handling of received bytes, so that the event loop can measure it as one step.
    var inStep: (() -> Void) -> Void = { $0() }

    /// A connection's read buffer starts at 2 KiB and doubles whenever a read fills it, so a quiet
    /// connection needs little memory.
    private static let reading = AdaptiveRecvByteBufferAllocator(
        minimum: 2048, initial: 2048, maximum: 131_072)

    /// TCP keepalive starts after this idle time. It keeps the connection in the tables of NAT
    /// gateways and firewalls, and detects a dropped one during a long poll.
    private static let keepAliveSeconds: SocketOptionValue = 5
    /// The connection fails if the other host acknowledges neither data nor keepalives for so long.
    private static let unacknowledgedMs: SocketOptionValue = 8000

    init(
        eventLoop: any EventLoop, clock: Clock, settings: PeerSettings,
        certificates: NodeCertificates, links: LinkSecurity? = nil
    ) {
        self.links = links
        self.eventLoop = eventLoop
        self.clock = clock
        self.certificates = certificates
        var seeds = SystemRandomNumberGenerator()
        var settings = settings
        settings.secret = .random()
        core = PeerConnections(settings: settings, random: SplitMix64(seed: seeds.next()))
    }

    // MARK: Requests

    /// Sends a request. Must be called on the event loop.
    func submit(_ request: PeerRequest) {
        core.submit(request, now: clock.now)
        drain()
    }

    /// Sends requests. May be called from any thread.
    func send(_ requests: [PeerRequest]) {
        eventLoop.execute { [self] in
            for request in requests { core.submit(request, now: clock.now) }
            drain()
        }
    }

    /// Sets the SASL credentials for new connections to other nodes. May be called from any thread.
    func use(_ logins: SaslOptions) {
        eventLoop.execute { [self] in
            core.setCredentials(broker: logins.broker, controller: logins.controller)
        }
    }

    /// Reports the traffic counters of the quorum's connections. May be called from any thread.
    func report(to fold: MetricsAggregator) {
        eventLoop.execute { [self] in fold.take(core.quorumTraffic) }
    }

    // MARK: Connection events

    private func connected(_ id: PeerConnectionID, _ channel: any Channel) {
        guard connecting.remove(id) != nil else { return channel.close(promise: nil) }
        channels[id] = channel
        core.connected(id, now: clock.now)
        drain()
    }

    fileprivate func closed(
        _ id: PeerConnectionID, _ reason: String, wasRefused: Bool = false
    ) {
        connecting.remove(id)
        channels[id] = nil
        core.closed(id, reason: reason, wasRefused: wasRefused, now: clock.now)
        drain()
    }

    fileprivate func received(_ bytes: RawSpan, on id: PeerConnectionID) {
        inStep {
            core.received(bytes, on: id, now: clock.now)
            drain()
        }
    }

    fileprivate func receive(
        on id: PeerConnectionID, ifMissing count: Int,
        by write: (UnsafeMutableRawBufferPointer) -> Int
    ) -> Bool {
        core.receive(on: id, ifMissing: count, by: write)
    }

    // MARK: Effects

    private func drain() {
        guard !isDraining else { return }
        isDraining = true
        while true {
            let effects = core.takeEffects()
            if effects.isEmpty { break }
            for effect in effects { carryOut(effect) }
        }
        for channel in unflushed { channel.flush() }
        unflushed.removeAll(keepingCapacity: true)
        isDraining = false
        scheduleTimer()
    }

    private func carryOut(_ effect: PeerEffect) {
        switch effect {
        case .connect(let id, let endpoint): connect(id, endpoint)
        case .fetchCredentials(let id, let host, let source):
            source.fetch(host) { [self] result in
                eventLoop.execute { [self] in
                    core.credentialsFetched(result, for: id, now: clock.now)
                    drain()
                }
            }
        case .send(let id, let bytes):
            guard let channel = channels[id] else { return }
            var buffer = channel.allocator.buffer(capacity: bytes.count)
            buffer.writeBytes(bytes)
            channel.write(buffer, promise: nil)
            unflushed.append(channel)
        case .close(let id):
            connecting.remove(id)
            channels.removeValue(forKey: id)?.close(promise: nil)
        case .outcome(let id, let outcome): answered(id, outcome)
        }
    }

    private func connect(_ id: PeerConnectionID, _ endpoint: PeerEndpoint) {
        connecting.insert(id)
        guard let link = endpoint.link, let links else { return connect(id, endpoint, tls: nil) }
        let promise = eventLoop.makePromise(of: LinkSecurity.Profile.self)
        links.profile(of: link) { promise.completeWith($0.mapError { $0 }) }
        promise.futureResult.assumeIsolated().whenComplete { [self] result in
            guard connecting.contains(id) else { return }
            switch result {
            case .success(let profile): connect(id, endpoint, tls: profile.tls)
            case .failure(let error): closed(id, "\(error)")
            }
        }
    }

    /// - Parameter tls: the context of a link that uses TLS.
    private func connect(_ id: PeerConnectionID, _ endpoint: PeerEndpoint, tls: ClientTLS?) {
        var bootstrap = ClientBootstrap(group: eventLoop)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.socketOption(.so_keepalive), value: 1)
            .channelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: Self.keepAliveSeconds)
            .channelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: 1)
            .channelOption(
                .tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: Self.unacknowledgedMs
            )
            .channelOption(.maxMessagesPerRead, value: 1)
            .channelOption(.recvAllocator, value: Self.reading)
            .channelInitializer { [self] channel in
                channel.eventLoop.makeCompletedFuture { try adopt(channel, id, endpoint, tls) }
            }
        // Any fixed size turns the kernel's tuning off, which is better on most long paths.
        let buffers: [(String, NIOBSDSocket.Option)] = [
            ("receive.buffer.bytes", .so_rcvbuf), ("send.buffer.bytes", .so_sndbuf),
        ]
        for (key, option) in buffers {
            guard let size = endpoint.link?.values[key].flatMap({ SocketOptionValue($0) }), size > 0
            else { continue }
            bootstrap = bootstrap.channelOption(.socketOption(option), value: size)
        }
        let port = Int(endpoint.port)
        // Resolving a host starts a thread, even if it is an IP address.
        let address = try? SocketAddress(ipAddress: endpoint.host, port: port)
        let attempt =
            address.map { bootstrap.connect(to: $0) }
            ?? bootstrap.connect(host: endpoint.host, port: port)
        attempt.assumeIsolated().whenComplete { [self] result in
            switch result {
            case .success(let channel): connected(id, channel)
            case .failure(let error):
                closed(id, error.reason, wasRefused: Self.isRejection(error))
            }
        }
    }

    private func adopt(
        _ channel: any Channel, _ id: PeerConnectionID, _ endpoint: PeerEndpoint,
        _ linkTLS: ClientTLS?
    ) throws {
        try linkTLS?.addHandlers(to: channel, host: endpoint.host)
        let tls = endpoint.link == nil ? try certificates.clientHandler(for: endpoint) : nil
        let socket = tls == nil && linkTLS == nil ? try DirectSocket(channel) : nil
        let pipeline = channel.pipeline.syncOperations
        if let tls { try pipeline.addHandler(tls) }
        try pipeline.addHandler(PeerHandler(id, self, socket: socket))
    }

    /// Returns whether connecting failed with `ECONNREFUSED` on every address of the host.
    private static func isRejection(_ error: any Error) -> Bool {
        guard let failure = error as? NIOConnectionError else {
            return (error as? IOError)?.errnoCode == ECONNREFUSED
        }
        return !failure.connectionErrors.isEmpty
            && failure.connectionErrors.allSatisfy {
                ($0.error as? IOError)?.errnoCode == ECONNREFUSED
            }
    }

    private func scheduleTimer() {
        guard let next = core.nextDeadline, next < timerInstant else { return }
        timer?.cancel()
        timerInstant = next
        let delay = max(0, next - clock.now.monotonicNs)
        timer = eventLoop.scheduleTask(in: .nanoseconds(delay)) { [self] in
            timer = nil
            timerInstant = .max
            core.timersDue(now: clock.now)
            drain()
        }
    }
}

/// One connection to another node.
private final class PeerHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let id: PeerConnectionID
    private let shell: PeerShell
    /// The socket for reads that bypass NIO's pipeline; `nil` under TLS.
    private let socket: DirectSocket?
    private var reason = "the other node closed the connection"
    private var wasActive = false

    /// The minimum number of bytes for which a separate read into the response saves work, and the
    /// maximum for such a read, so that other connections do not wait long.
    private static let minDirectBytes = 16_384
    private static let maxDirectBytes = 1 << 20

    init(_ id: PeerConnectionID, _ shell: PeerShell, socket: DirectSocket?) {
        self.socket = socket
        self.id = id
        self.shell = shell
    }

    func channelActive(context: ChannelHandlerContext) { wasActive = true }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        bytes.withUnsafeReadableBytes { shell.received($0.bytes, on: id) }
        // A read that filled its buffer probably left more of the response in the socket.
        guard let socket, bytes.writableBytes == 0 else { return }
        let hasRead = shell.receive(on: id, ifMissing: Self.minDirectBytes) {
            socket.read(into: .init(rebasing: $0.prefix(Self.maxDirectBytes)))
        }
        if hasRead { shell.received(UnsafeRawBufferPointer(start: nil, count: 0).bytes, on: id) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        // If the connection never became active, the connect attempt reports the failure.
        if wasActive { shell.closed(id, reason) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // NIOSSL reports a missing `close_notify` after any other cause.
        if error as? NIOSSLError != .uncleanShutdown { reason = error.reason }
        context.close(promise: nil)
    }
}
