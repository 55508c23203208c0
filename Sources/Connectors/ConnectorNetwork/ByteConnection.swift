import KafkaTLS
import NIOCore
import NIOPosix
import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// A TCP connection to a connector's server, optionally with TLS. One task reads; any thread may
/// write.
public final class ByteConnection: Sendable {
    private struct ConnectionState {
        /// Bytes written but not yet passed to the socket.
        var outgoing = ByteBuffer()
        var lastWrite = NIODeadline.now()
        /// The heartbeat to send after this interval without writes.
        var heartbeat: (bytes: [UInt8], every: TimeAmount)?
        /// The maximum time without data from the server.
        var idleTimeout: TimeAmount?
        /// The interval at which a waiting `read` returns, and the next time that it does.
        var wake: (every: TimeAmount, next: NIODeadline)?
    }
    private static let clock = TimeAmount.milliseconds(250)

    /// The TCP options that detect a lost server within a minute. With Linux's defaults, a wait for
    /// the response to a statement would last over two hours.
    private static var keepAliveProbes: [(option: NIOBSDSocket.Option, value: Int32)] {
        #if canImport(Darwin)
            let idleTime = TCP_KEEPALIVE
        #else
            let idleTime = TCP_KEEPIDLE
        #endif
        return [(idleTime, 30), (TCP_KEEPINTVL, 10), (TCP_KEEPCNT, 3)].map {
            (NIOBSDSocket.Option(rawValue: $0), $1)
        }
    }

    private let address: ServerAddress
    private let channel: any Channel
    private let inbox: Inbox
    private let state = Mutex(ConnectionState())

    /// Opens a connection. The TLS handshake continues in the background; if it fails, `read`
    /// throws the error.
    ///
    /// - Parameters:
    ///   - timeout: the connect timeout, and the read timeout until `keepAlive` changes it.
    ///   - readAhead: the number of unread bytes at which socket reads pause.
    /// - Throws: `ConnectionFailure`.
    public static func open(
        _ address: ServerAddress, tls: ClientTLS?, timeout: Duration, readAhead: Int = 1 << 20
    ) async throws(ConnectionFailure) -> ByteConnection {
        let inbox = Inbox(address, readAhead: readAhead)
        var bootstrap = ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .connectTimeout(TimeAmount(timeout))
            .channelOption(.socketOption(.so_keepalive), value: 1)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try tls?.addHandlers(to: channel, host: address.host)
                    try channel.pipeline.syncOperations.addHandler(InboxHandler(inbox))
                }
            }
        for (option, value) in keepAliveProbes {
            bootstrap = bootstrap.channelOption(.tcpOption(option), value: .init(value))
        }
        do {
            let channel = try await bootstrap.connect(host: address.host, port: address.port).get()
            return ByteConnection(address, channel, inbox, timeout)
        } catch {
            throw ConnectionFailure("cannot connect to \(address): \(error.reason)")
        }
    }

    private init(
        _ address: ServerAddress, _ channel: any Channel, _ inbox: Inbox, _ timeout: Duration
    ) {
        self.address = address
        self.channel = channel
        self.inbox = inbox
        state.withLock { $0.idleTimeout = TimeAmount(timeout) }
        let clock = channel.eventLoop.scheduleRepeatedTask(
            initialDelay: Self.clock, delay: Self.clock
        ) { [weak self] _ in self?.tick() }
        channel.closeFuture.whenComplete { _ in clock.cancel() }
    }

    /// Whether the connection is still open. Received bytes may remain to be read after it ends.
    public var isOpen: Bool { inbox.isOpen }

    /// Switches a plaintext connection to TLS. The handshake continues in the background; if it
    /// fails, `read` throws the error.
    ///
    /// - Throws: `ConnectionFailure`, also if unread plaintext remains: an attacker could have
    ///   injected it, and the caller would take it for encrypted data.
    public func startTLS(_ tls: ClientTLS) async throws(ConnectionFailure) {
        do {
            try await channel.eventLoop.submit { [self] in
                guard inbox.isEmpty else {
                    throw ConnectionFailure("the server sent unencrypted data")
                }
                try tls.addHandlers(to: channel, host: address.host, position: .first)
            }.get()
        } catch { throw ConnectionFailure("cannot start TLS with \(address): \(error.reason)") }
    }

    /// Makes a waiting `read` return an empty array once per `interval`, so that the reader can do
    /// periodic work on an idle connection.
    public func wakeReader(every interval: Duration) {
        state.withLock { $0.wake = (TimeAmount(interval), .now() + TimeAmount(interval)) }
    }

    /// Makes a `read` that is waiting now return an empty array.
    public func wakeReader() { inbox.wake() }

    /// Waits for data and returns all bytes that are available. See also `wakeReader`.
    ///
    /// - Throws: `ConnectionFailure` when the connection has ended, `CancellationError`.
    public func read() async throws -> [UInt8] {
        let outcome = await withTaskCancellationHandler {
            await withCheckedContinuation { inbox.give(to: $0) }
        } onCancel: {
            inbox.cancel()
        }
        if inbox.releaseRead() { channel.read() }
        switch outcome {
        case .bytes(let buffer): return Array(buffer.readableBytesView)
        case .cancelled: throw CancellationError()
        case .ended(let failure): throw failure
        }
    }

    /// Queues bytes for sending, in order. A write failure is reported by `read`.
    public func write(_ bytes: [UInt8]) {
        let isFirst = state.withLock { state in
            defer { state.outgoing.writeBytes(bytes) }
            return state.outgoing.readableBytes == 0
        }
        // Writes from all threads are coalesced until the event loop flushes them.
        if isFirst { channel.eventLoop.execute { self.flush() } }
    }

    private func flush() {
        let bytes = state.withLock { state in
            defer { state.outgoing = ByteBuffer() }
            state.lastWrite = .now()
            return state.outgoing
        }
        channel.writeAndFlush(bytes, promise: nil)
    }

    /// Configures heartbeats, and the timeout after which a silent server is disconnected.
    ///
    /// - Parameters:
    ///   - heartbeat: the bytes sent after `every` without writes; none is sent if `every` is nil.
    ///   - idleTimeout: the maximum time without a byte from the server; nil for no limit.
    public func keepAlive(
        heartbeat: [UInt8] = [], every: Duration? = nil, idleTimeout: Duration?
    ) {
        inbox.resetIdleTimer()
        state.withLock { state in
            state.heartbeat = every.map { (heartbeat, TimeAmount($0)) }
            state.idleTimeout = idleTimeout.map { TimeAmount($0) }
        }
    }

    private func tick() {
        let now = NIODeadline.now()
        let (heartbeat, limit) = state.withLock { state -> ([UInt8]?, TimeAmount?) in
            guard let heartbeat = state.heartbeat,
                now - state.lastWrite + Self.clock >= heartbeat.every
            else {
                return (nil, state.idleTimeout)
            }
            return (heartbeat.bytes, state.idleTimeout)
        }
        if let heartbeat { write(heartbeat) }
        let isWakeDue = state.withLock { state in
            guard let wake = state.wake, wake.next <= now else { return false }
            state.wake?.next = now + wake.every
            return true
        }
        if isWakeDue { inbox.wake() }
        if let limit, inbox.isIdle(since: now - limit) {
            inbox.end("no response for \(limit.nanoseconds / 1_000_000) ms")
            close()
        }
    }

    /// Closes the connection. Bytes that the socket does not accept at once are lost.
    public func close() { channel.close(promise: nil) }
}

/// The connection could not be established or was lost.
public struct ConnectionFailure: Error, CustomStringConvertible {
    public let description: String
    /// Whether the server's certificate failed verification, which a retry does not fix.
    public let isUntrusted: Bool

    init(_ description: String, isUntrusted: Bool = false) {
        self.description = description
        self.isUntrusted = isUntrusted
    }
}
