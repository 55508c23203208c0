package import ClientCore
import CoreMetrics
import KafkaTLS
import KafkaWire
package import Logging
package import NIOCore
import NIOPosix
import Synchronization

/// The I/O layer of a client, which runs the client's protocol state machine (its core). One event
/// loop owns the sockets and the timer, and one lock guards the core.
///
/// Application threads take the lock only to submit work; the event loop performs the effects. The
/// lock is never held while waiting or while outputs are delivered.
package final class ClientLoop<Machine: ClientMachine>: @unchecked Sendable {
    // Sendable: `machine` and `isPumpDue` are accessed only under `lock`, which guarantees
    // exclusive access. The properties marked below are accessed only on the event loop.
    private let lock = Mutex(())
    @exclusivity(unchecked) private var machine: Machine
    @exclusivity(unchecked) private var isPumpDue = false

    private let eventLoop: any EventLoop
    let log: Logger
    private let network: NetworkSettings
    private let tls: ClientTLS?
    private let credentials: ClientCredentials?
    private let prepare: (@Sendable (inout Machine) -> Void)?
    private let emit: @Sendable ([Machine.Output]) -> Void
    private let hasBegunStop = Atomic(false)
    // Accessed only on the event loop.
    private var channels: [ConnectionID: any Channel] = [:]
    /// The host of each open connection, for which Kerberos requests a ticket.
    private var hosts: [ConnectionID: String] = [:]
    /// The connection attempts in progress that the client has not abandoned.
    private var connecting: Set<ConnectionID> = []
    /// The connection events that wait for the end of the event loop's current iteration.
    private var queuedEvents: [ConnectionEvent] = []
    private var timer: Scheduled<Void>?
    private var timerAt: ClientInstant?
    private var isStopped = false
    private let metrics: ClientMetrics
    /// The tasks that are waiting for the client instance id.
    private var instanceWaits: [UInt64: PendingCall<KafkaUUID>] = [:]
    private var nextInstanceWait: UInt64 = 1
    /// The promise that `stop` awaits while the final metrics push is in flight.
    private var finalPush: EventLoopPromise<Void>?
    /// When the next metrics report is due.
    private var reportAt = ClientInstant(nanoseconds: 0)
    private var obstacles = ObstacleLog()

    /// - Parameters:
    ///   - prepare: runs under the lock before the state machine handles events and advances.
    ///   - emit: receives the outputs in order, on the event loop.
    /// - Throws: `invalidSetting` if a key, a certificate or the credentials cannot be read.
    package init(
        _ machine: sending Machine, kind: ClientKind, network: NetworkSettings, log: Logger,
        metrics: any MetricsFactory = MetricsSystem.factory,
        group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
        prepare: (@Sendable (inout Machine) -> Void)? = nil,
        emit: @escaping @Sendable ([Machine.Output]) -> Void
    ) throws(ClientError) {
        tls = if let settings = network.tls { try settings.makeContext() } else { nil }
        if network.sasl?.isIAM == true, network.tls == nil {
            throw .invalidSetting(
                key: "security.protocol", value: "SASL_PLAINTEXT", reason: "IAM requires SASL_SSL")
        }
        credentials =
            if let sasl = network.sasl { try ClientCredentials(sasl, log: log) } else { nil }
        self.machine = machine
        eventLoop = group.next()
        self.log = log
        self.network = network
        self.metrics = ClientMetrics(kind, clientID: network.clientID, factory: metrics)
        self.prepare = prepare
        self.emit = emit
        for (name, reason) in network.unusedProperties.sorted(by: { $0.key < $1.key }) {
            log.warning(
                "ignoring a client property that has no effect",
                metadata: ["property": "\(name)", "reason": "\(reason)"])
        }
    }

    package static var now: ClientInstant {
        ClientInstant(nanoseconds: Int64(NIODeadline.now().uptimeNanoseconds))
    }

    /// See `NetworkSettings.cancellationGrace`.
    var cancellationGrace: Duration? { network.cancellationGrace }

    /// Whether `stop` has been called.
    var isStopping: Bool { hasBegunStop.load(ordering: .acquiring) }

    /// Runs `body` on the client's state machine under the lock. If `body` returns `wakes`, the
    /// event loop advances the state machine soon afterwards.
    @inline(__always)
    package func enter<Result>(
        _ body: (inout Machine, ClientInstant) -> (result: Result, wakes: Bool)
    ) -> Result {
        let now = Self.now
        return enterUntimed { machine in body(&machine, now) }
    }

    /// Runs `body` on the client's state machine under the lock, like `enter`, but does not read
    /// the clock.
    @inline(__always)
    func enterUntimed<Result>(
        _ body: (inout Machine) -> (result: Result, wakes: Bool)
    ) -> Result {
        var mustPump = false
        let result = lock.withLock { _ in
            let (result, wakes) = body(&machine)
            if wakes, !isPumpDue {
                isPumpDue = true
                mustPump = true
            }
            return UncheckedBox(result)
        }
        if mustPump { eventLoop.execute { self.pump() } }
        return result.value
    }

    // MARK: On the event loop

    /// Passes connection events to the state machine. Advancing it visits every node, so a client
    /// with many connections advances once for all events of an iteration.
    private func deliver(_ events: [ConnectionEvent]) {
        guard channels.count + connecting.count > 32 else { return pump(events) }
        if queuedEvents.isEmpty { eventLoop.execute { self.pump() } }
        queuedEvents += events
    }

    /// Passes `events` to the client's state machine, advances it, and performs the resulting I/O.
    private func pump(_ events: [ConnectionEvent] = []) {
        guard !isStopped else { return deliverLateOutputs() }
        let now = Self.now
        let queued = queuedEvents
        queuedEvents = []
        let work = lock.withLock { _ in
            isPumpDue = false
            prepare?(&machine)
            for event in queued { machine.handle(event, now: now) }
            for event in events { machine.handle(event, now: now) }
            return UncheckedBox(machine.takeWork(now: now))
        }.value
        for item in work { item.run() }
        let reports = reportAt <= now
        let done = lock.withLock { _ in
            machine.advance(now: now)
            return UncheckedBox(
                Advance(
                    effects: machine.takeEffects(), outputs: machine.takeOutputs(),
                    instanceIDs: machine.telemetry.takeFinishedWaits(),
                    statistics: reports ? takeStatistics(now) : nil, wake: machine.nextWake,
                    isFinishing: machine.telemetry.isFinishing, warnings: machine.takeWarnings(),
                    obstacle: reports ? machine.obstacle : nil))
        }.value
        for warning in done.warnings { log.warning("\(warning)") }
        if reports { obstacles.update(done.obstacle, now: now, log) }
        for effect in done.effects { perform(effect) }
        schedule(
            report(
                done.statistics, now,
                or: earlier(done.wake, obstacles.warnAt.map { max($0, reportAt) })), now)
        if !done.outputs.isEmpty { emit(done.outputs) }
        endInstanceWaits(done.instanceIDs)
        if !done.isFinishing { finalPush.take()?.succeed() }
    }

    /// The values that are taken out of the client's state machine, under the lock, after advancing
    /// it.
    private struct Advance {
        var effects: [ConnectionEffect]
        var outputs: [Machine.Output]
        var instanceIDs: [(id: UInt64, result: Result<KafkaUUID, ClientError>)]
        var statistics: ClientStatistics?
        var wake: ClientInstant?
        var isFinishing: Bool
        var warnings: [String]
        /// Read only together with the statistics.
        var obstacle: String?
    }

    private func takeStatistics(_ now: ClientInstant) -> ClientStatistics {
        machine.takeStatistics(now: now, timestamp: WallClock.milliseconds)
    }

    /// Reports `statistics` if a report was due. Returns the next time to wake up.
    private func report(
        _ statistics: ClientStatistics?, _ now: ClientInstant, or wake: ClientInstant?
    ) -> ClientInstant? {
        guard let statistics else {
            // Wake up for the next report, so that recent activity is reported even if the client
            // becomes idle.
            return wake.map { min($0, reportAt) } ?? reportAt
        }
        metrics.report(statistics)
        reportAt = now + ClientMetrics.interval
        return wake
    }

    /// Delivers the results of calls that were made after the client was closed.
    private func deliverLateOutputs() {
        let outputs = lock.withLock { _ in
            isPumpDue = false
            return UncheckedBox(machine.takeOutputs())
        }.value
        if !outputs.isEmpty { emit(outputs) }
    }

    private func perform(_ effect: ConnectionEffect) {
        switch effect {
        case .connect(let id, let address): connect(id, address)
        case .fetchCredentials(let id, _):
            guard let host = hosts[id] else { return }
            credentials?.fetch(for: host) { credentials in
                self.eventLoop.execute { self.pump([.credentials(id, credentials)]) }
            }
        case .send(let id, let frame): channels[id]?.send(frame)
        case .close(let id):
            connecting.remove(id)
            channels.removeValue(forKey: id)?.close(promise: nil)
        }
    }

    private func connect(_ id: ConnectionID, _ address: BrokerAddress) {
        log.debug("connecting", metadata: ["broker": "\(address)"])
        connecting.insert(id)
        let maxFrameBytes = network.maxResponseBytes
        let tls = tls
        let longest = min(network.connectTimeoutMax, .seconds(86_400))
        var bootstrap = ClientBootstrap(group: eventLoop)
            // Set NIO's connect timeout above the client's own, so that the client's expires first.
            .connectTimeout(.seconds(1) + .nanoseconds(longest.wholeNanoseconds))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(
                    minimum: 4096, initial: 4096, maximum: 1 << 20)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try tls?.addHandlers(to: channel, host: address.host)
                    try channel.pipeline.syncOperations.addHandler(
                        FrameHandler(limit: maxFrameBytes) { event in
                            self.received(event, on: id)
                        })
                }
            }
        if let bytes = network.sendBufferBytes {
            bootstrap = bootstrap.channelOption(
                .socketOption(.so_sndbuf), value: .init(clamping: bytes))
        }
        if let bytes = network.receiveBufferBytes {
            bootstrap = bootstrap.channelOption(
                .socketOption(.so_rcvbuf), value: .init(clamping: bytes))
        }
        bootstrap.connect(host: address.host, port: Int(address.port)).whenComplete { result in
            switch result {
            case .success(let channel): self.connected(id, channel, to: address.host)
            case .failure(let error):
                self.connecting.remove(id)
                self.deliver([.closed(id, reason: "cannot connect to \(address): \(error.reason)")])
            }
        }
    }

    private func connected(_ id: ConnectionID, _ channel: any Channel, to host: String) {
        // Close the new connection if the client has stopped or abandoned the attempt in the
        // meantime.
        guard !isStopped, connecting.remove(id) != nil else { return channel.close(promise: nil) }
        channels[id] = channel
        hosts[id] = host
        channel.closeFuture.whenComplete { _ in self.hosts[id] = nil }
        if tls == nil { deliver([.connected(id)]) }
    }

    private func received(_ event: FrameHandler.Event, on id: ConnectionID) {
        switch event {
        case .frames(let frames): deliver(frames.map { .received(id, $0) })
        case .encrypted: deliver([.connected(id)])
        case .closed(let reason):
            channels[id] = nil
            log.debug("connection closed", metadata: ["reason": "\(reason)"])
            pump([.closed(id, reason: reason)])
        case .securityFailed(let failure):
            channels[id] = nil
            log.warning("cannot establish a secure connection", metadata: ["reason": "\(failure)"])
            pump([.securityFailed(id, failure)])
        }
    }

    /// Schedules the client's state machine to advance at `wake`. A timer that is already set for
    /// an earlier time is kept, because firing early is cheaper than a new timer for each request.
    private func schedule(_ wake: ClientInstant?, _ now: ClientInstant) {
        guard let wake else { return }
        if let timerAt, timerAt <= wake { return }
        timer?.cancel()
        timerAt = wake
        timer = eventLoop.scheduleTask(
            in: .nanoseconds(max(0, (wake - now).wholeNanoseconds))
        ) {
            self.timerAt = nil
            self.pump()
        }
    }

    /// Calls `body` on the event loop at `moment`, or soon after.
    package func at(_ moment: ClientInstant, _ body: @escaping @Sendable () -> Void) {
        let delay = max(0, (moment - Self.now).wholeNanoseconds)
        eventLoop.scheduleTask(in: .nanoseconds(delay), body)
    }

    // MARK: Telemetry

    /// Returns the client instance id that the cluster assigned (KIP-714).
    func clientInstanceID(timeout: Duration) async throws(ClientError) -> KafkaUUID {
        let call = PendingCall<KafkaUUID>()
        eventLoop.execute {
            guard !self.isStopped else { return call.end(.failure(.closed)) }
            let id = self.nextInstanceWait
            self.nextInstanceWait += 1
            self.instanceWaits[id] = call
            let deadline = Self.now + timeout
            self.lock.withLock { _ in self.machine.telemetry.waitForInstanceID(id, until: deadline)
            }
            self.pump()
        }
        return try await call.value(on: self)
    }

    private func endInstanceWaits(
        _ ends: [(id: UInt64, result: Result<KafkaUUID, ClientError>)]
    ) {
        for (id, result) in ends {
            instanceWaits.removeValue(forKey: id)?.end(result)
        }
    }

    // MARK: Shutdown

    /// Stops the client: pushes final metrics if the cluster has subscribed to them, applies `last`
    /// to the state machine, performs the resulting I/O and closes all connections.
    ///
    /// - Parameter deadline: shortens the wait for the final metrics.
    package func stop(
        by deadline: ClientInstant? = nil,
        _ last: @escaping @Sendable (inout Machine, ClientInstant) -> Void
    ) async {
        hasBegunStop.store(true, ordering: .releasing)
        do {
            try await eventLoop.flatSubmit { self.pushLast(by: deadline) }.get()
            try await eventLoop.submit { self.end(last) }.get()
        } catch {
            log.debug(
                "the event loop shut down before the client closed", metadata: ["error": "\(error)"]
            )
        }
    }

    private func pushLast(by deadline: ClientInstant?) -> EventLoopFuture<Void> {
        guard !isStopped else { return eventLoop.makeSucceededVoidFuture() }
        let (statistics, mustWait) = lock.withLock { _ in
            UncheckedBox((takeStatistics(Self.now), machine.telemetry.finish(now: Self.now)))
        }.value
        metrics.report(statistics)
        guard mustWait else { return eventLoop.makeSucceededVoidFuture() }
        let promise = finalPush ?? eventLoop.makePromise()
        finalPush = promise
        // Bound the wait for the final push.
        let limit = Self.now + .seconds(5)
        at(min(limit, deadline ?? limit)) { [weak self] in self?.finalPush.take()?.succeed() }
        pump()
        return promise.futureResult
    }

    private func end(_ last: (inout Machine, ClientInstant) -> Void) {
        guard !isStopped else { return }
        lock.withLock { _ in last(&machine, Self.now) }
        pump()
        isStopped = true
        metrics.report(lock.withLock { _ in UncheckedBox(takeStatistics(Self.now)) }.value)
        timer?.cancel()
        for channel in channels.values { channel.close(promise: nil) }
        channels = [:]
        endInstanceWaits(instanceWaits.keys.map { ($0, .failure(.closed)) })
    }
}

/// Transfers a value out of the lock. The guarded state must hold no reference to it.
struct UncheckedBox<Value>: @unchecked Sendable {
    // Sendable: created under the lock, and read once by the thread that held it.
    let value: Value
    init(_ value: Value) { self.value = value }
}

extension Channel {
    /// Writes a request, splicing each payload between its fields.
    fileprivate func send(_ frame: OutgoingFrame) {
        var buffer = allocator.buffer(capacity: frame.byteCount)
        var position = 0
        for splice in frame.splices {
            buffer.writeBytes(frame.fields[position..<splice.position])
            buffer.writeBytes(frame.payloads[splice.token])
            position = splice.position
        }
        buffer.writeBytes(frame.fields[position...])
        writeAndFlush(buffer, promise: nil)
    }
}

extension NetworkSettings {
    /// Creates the default settings for a comma-separated list of `host:port`.
    init(servers: String) throws(ClientError) {
        self.init(bootstrap: try BrokerAddress.list(servers))
    }
}
