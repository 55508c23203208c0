import KafkaTLS
import KafkaText
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import SimpleHTTP
import Synchronization

/// How a client reaches an object store.
package struct ConnectionOptions: Sendable {
    /// The time without progress after which a request fails.
    package var timeout = TimeAmount.seconds(30)
    /// The TLS configuration of `https` URLs.
    package var tls = TLSConfiguration.client()
    /// Returns the HTTP proxy for a URL, or `nil` for a direct connection.
    package var proxy: @Sendable (HTTPEndpoint) -> HostPort? = { _ in nil }

    package init() {}
}

/// The keep-alive connections to one HTTP server.
final class ConnectionPool: Sendable {
    /// The maximum number of unused connections that stay open.
    private static let maxIdle = 64
    private static let maxConnectTimeout = TimeAmount.seconds(10)
    private static let closedFailure = HTTPFailure(.cancelled, "the client is closed")
    /// The threads of all pools. They also write downloads to the page cache, so they are not
    /// shared with other clients.
    private static let loops = MultiThreadedEventLoopGroup(
        numberOfThreads: min(4, System.coreCount))

    let endpoint: HTTPEndpoint
    /// The TLS context; `nil` for an `http` URL.
    let tls: NIOSSLContext?
    private let proxy: HostPort?
    private let timeout: TimeAmount
    private let idle = Mutex<[StreamingConnection]>([])
    /// All connections, in use or not; `nil` once the pool is closed.
    private let channels = Mutex<[ObjectIdentifier: any Channel]?>([:])

    /// Creates a pool without connecting.
    ///
    /// - Throws: if the TLS configuration is invalid.
    init(_ endpoint: HTTPEndpoint, _ options: ConnectionOptions) throws {
        self.endpoint = endpoint
        tls = endpoint.isEncrypted ? try NIOSSLContext.make(options.tls) : nil
        proxy = options.proxy(endpoint)
        timeout = options.timeout
    }

    /// Sends a request, which must be idempotent: it is sent again if the server turns out to have
    /// closed a reused connection.
    ///
    /// - Throws: `HTTPFailure`, or the error of the request's body or sink.
    func send(_ request: StreamedRequest) async throws -> HTTPReply {
        var forwarded = request
        if proxy != nil, tls == nil {
            forwarded.head.uri = "http://\(authority)\(request.head.uri)"
        }
        let request = forwarded
        if let connection = idle.withLock({ $0.popLast() }) {
            do {
                return try await connection.channel.eventLoop
                    .flatSubmit { self.send(request, on: connection) }.get()
            } catch is StreamingConnection.ClosedEarly {
                // Continue on a new connection.
            }
        }
        guard channels.withLock({ $0 != nil }) else { throw Self.closedFailure }
        do {
            return try await connect().flatMapErrorThrowing { throw HTTPFailure($0) }
                .flatMap { self.send(request, on: $0) }.get()
        } catch let error as StreamingConnection.ClosedEarly { throw error.failure }
    }

    /// Closes the connections. The requests in flight and all later ones fail.
    func close() {
        let open = channels.withLock { exchange(&$0, with: nil) } ?? [:]
        idle.withLock { $0 = [] }
        for channel in open.values { channel.close(promise: nil) }
    }

    private var authority: String { HostPort(host: endpoint.host, port: endpoint.port).description }

    private func send(
        _ request: StreamedRequest, on connection: StreamingConnection
    ) -> EventLoopFuture<HTTPReply> {
        connection.send(request).map { [self] response in
            if !(response.isReusable && keep(connection)) { connection.channel.close(promise: nil) }
            return response.reply
        }
    }

    private func keep(_ connection: StreamingConnection) -> Bool {
        idle.withLock { idle in
            guard idle.count < Self.maxIdle, connection.channel.isActive else { return false }
            idle.append(connection)
            return true
        }
    }

    // MARK: Connecting

    private func connect() -> EventLoopFuture<StreamingConnection> {
        let buffers = AdaptiveRecvByteBufferAllocator(
            minimum: 2048, initial: 16_384, maximum: 262_144)
        return ClientBootstrap(group: Self.loops.next())
            .connectTimeout(min(timeout, Self.maxConnectTimeout))
            .channelOption(.recvAllocator, value: buffers)
            .channelOption(.maxMessagesPerRead, value: 2)
            .connect(host: proxy?.host ?? endpoint.host, port: proxy?.port ?? endpoint.port)
            .flatMap { [self] channel in
                let ready = channel.eventLoop.makeCompletedFuture { try register(channel) }
                    .flatMap { self.openTunnel(on: channel) }
                    .flatMapThrowing { try self.prepare(channel) }
                ready.whenFailure { _ in channel.close(promise: nil) }
                return ready
            }
    }

    private func register(_ channel: any Channel) throws {
        let id = ObjectIdentifier(channel)
        try channels.withLock { channels in
            guard channels != nil else { throw Self.closedFailure }
            channels?[id] = channel
        }
        channel.closeFuture.whenComplete { [weak self] _ in
            self?.channels.withLock { $0?[id] = nil }
            self?.idle.withLock { $0.removeAll { $0.channel === channel } }
        }
    }

    private func prepare(_ channel: any Channel) throws -> StreamingConnection {
        if let tls {
            try channel.pipeline.syncOperations.addHandler(
                tls.clientHandler(host: endpoint.host))
        }
        let connection = StreamingConnection(channel, timeout: timeout, allowsFiles: tls == nil)
        try addHandlers(of: connection)
        return connection
    }

    /// The handlers have names, so that those of a CONNECT request can be removed after it.
    private static let handlerNames = ["encoder", "decoder", "validator", "connection"]

    private func addHandlers(of connection: StreamingConnection) throws {
        let handlers: [any ChannelHandler] = [
            HTTPRequestEncoder(), ByteToMessageHandler(HTTPResponseDecoder()),
            NIOHTTPRequestHeadersValidator(), connection,
        ]
        for (handler, name) in zip(handlers, Self.handlerNames) {
            try connection.channel.pipeline.syncOperations.addHandler(handler, name: name)
        }
    }

    /// Requests a tunnel from the proxy, if an `https` URL has one.
    private func openTunnel(on channel: any Channel) -> EventLoopFuture<Void> {
        guard proxy != nil, tls != nil else { return channel.eventLoop.makeSucceededVoidFuture() }
        let connection = StreamingConnection(channel, timeout: timeout, allowsFiles: false)
        let head = HTTPRequestHead(
            version: .http1_1, method: .CONNECT, uri: authority, headers: ["Host": authority])
        return channel.eventLoop.makeCompletedFuture { try addHandlers(of: connection) }
            .flatMap { connection.send(StreamedRequest(head: head)) }
            .flatMapErrorThrowing { throw ($0 as? StreamingConnection.ClosedEarly)?.failure ?? $0 }
            .flatMap { response in
                let status = response.reply.status
                guard status < 300 else {
                    return channel.eventLoop.makeFailedFuture(
                        HTTPFailure(.status, "the proxy responded to CONNECT with \(status)"))
                }
                let removals = Self.handlerNames.map { channel.pipeline.removeHandler(name: $0) }
                return .andAllSucceed(removals, on: channel.eventLoop)
            }
    }
}
