import KafkaWire
import BrokerCore
import Glibc
import KafkaSecurity
import KafkaTLS
import NIOCore
import NIOPosix

/// Performs the socket I/O for a set of connections to other nodes: those of one event loop, or
/// those of the controller. It runs on one event loop and contains no protocol logic.
final class PeerShell: @unchecked Sendable {
    // Sendable: the methods that other threads may call hop to the event loop before they access
    // mutable state.
    private let eventLoop: any EventLoop
    private let clock: Clock
    private let certificates: NodeCertificates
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

    /// The maximum number of bytes per socket read.
    private static let readBytes = 131_072

    init(
        eventLoop: any EventLoop, clock: Clock, settings: PeerSettings,
        certificates: NodeCertificates
    ) {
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
        core.received(bytes, on: id, now: clock.now)
        drain()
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
        ClientBootstrap(group: eventLoop)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(
                .recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: Self.readBytes)
            )
            .channelInitializer { [self] channel in
                channel.eventLoop.makeCompletedFuture {
                    if let tls = try certificates.clientHandler(for: endpoint) {
                        try channel.pipeline.syncOperations.addHandler(tls)
                    }
                    try channel.pipeline.syncOperations.addHandler(PeerHandler(id, self))
                }
            }
            .connect(host: endpoint.host, port: Int(endpoint.port))
            .assumeIsolated().whenComplete { [self] result in
                switch result {
                case .success(let channel): connected(id, channel)
                case .failure(let error):
                    closed(id, error.reason, wasRefused: Self.isRejection(error))
                }
            }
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
    private var reason = "the other node closed the connection"
    private var wasActive = false

    init(_ id: PeerConnectionID, _ shell: PeerShell) {
        self.id = id
        self.shell = shell
    }

    func channelActive(context: ChannelHandlerContext) { wasActive = true }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        unwrapInboundIn(data).withUnsafeReadableBytes { shell.received($0.bytes, on: id) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        // If the connection never became active, the connect attempt reports the failure.
        if wasActive { shell.closed(id, reason) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        reason = error.reason
        context.close(promise: nil)
    }
}
