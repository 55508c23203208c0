import KafkaTLS
import KafkaText
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

/// How to connect to an HTTP server: directly or through a proxy, with or without TLS.
package struct HTTPRoute: Sendable {
    /// The server. Its path is not used.
    package let endpoint: HTTPEndpoint
    /// The context for an `https` URL; `nil` trusts the system's certificate authorities.
    package let tls: ClientTLS?
    private let proxy: ProxyServer?
    private let connectTimeout: TimeAmount

    /// Creates a route without connecting.
    package init(
        to endpoint: HTTPEndpoint, tls: ClientTLS?, proxy: ProxyServer?, connectTimeout: TimeAmount
    ) {
        self.endpoint = endpoint
        self.tls = tls
        self.proxy = proxy
        self.connectTimeout = connectTimeout
    }

    /// Returns the request with the absolute URL if a proxy forwards it.
    func addressed(_ request: StreamedRequest) -> StreamedRequest {
        guard let proxy, !endpoint.isEncrypted else { return request }
        var forwarded = request
        forwarded.head.uri = "http://\(endpoint.authority)\(request.head.uri)"
        forwarded.head.headers.add(contentsOf: proxy.headers)
        return forwarded
    }

    /// Opens a connection. The future fails only with `HTTPFailure`.
    ///
    /// - Parameters:
    ///   - tunnelTimeout: the limit on the proxy's response to CONNECT.
    ///   - opened: receives the channel before anything is sent. An error closes it.
    func connect(
        on loop: any EventLoop, tunnelTimeout: TimeAmount,
        opened: @escaping @Sendable (any Channel) throws -> Void
    ) -> EventLoopFuture<HTTPConnection> {
        let buffers = AdaptiveRecvByteBufferAllocator(
            minimum: 2048, initial: 16_384, maximum: 262_144)
        return ClientBootstrap(group: loop)
            .connectTimeout(connectTimeout)
            .channelOption(.recvAllocator, value: buffers)
            .channelOption(.maxMessagesPerRead, value: 2)
            .connect(
                host: proxy?.address.host ?? endpoint.host,
                port: proxy?.address.port ?? endpoint.port
            )
            .flatMap { channel in
                let ready = loop.makeCompletedFuture { try opened(channel) }
                    .flatMap { openTunnel(on: channel, timeout: tunnelTimeout) }
                    .flatMapThrowing { try prepare(channel) }
                ready.whenFailure { _ in channel.close(promise: nil) }
                return ready
            }
            .flatMapErrorThrowing { throw HTTPFailure($0) }
    }

    private func prepare(_ channel: any Channel) throws -> HTTPConnection {
        if endpoint.isEncrypted {
            let context = try tls ?? ClientTLS(.client())
            try context.addHandlers(to: channel, host: endpoint.host)
        }
        return try addHandlers(to: channel)
    }

    /// The handlers have names, so that those of a CONNECT request can be removed after it.
    private static let handlerNames = ["encoder", "decoder", "validator", "connection"]

    private func addHandlers(to channel: any Channel) throws -> HTTPConnection {
        let connection = HTTPConnection(channel, allowsFiles: !endpoint.isEncrypted)
        let handlers: [any ChannelHandler] = [
            HTTPRequestEncoder(), ByteToMessageHandler(HTTPResponseDecoder()),
            NIOHTTPRequestHeadersValidator(), connection,
        ]
        for (handler, name) in zip(handlers, Self.handlerNames) {
            try channel.pipeline.syncOperations.addHandler(handler, name: name)
        }
        return connection
    }

    /// Requests a tunnel from the proxy, if an `https` URL has one (RFC 9110, section 9.3.6).
    private func openTunnel(on channel: any Channel, timeout: TimeAmount) -> EventLoopFuture<Void> {
        let loop = channel.eventLoop
        let authority = endpoint.authority
        guard let proxy, endpoint.isEncrypted else { return loop.makeSucceededVoidFuture() }
        let head = HTTPRequestHead(
            version: .http1_1, method: .CONNECT, uri: authority,
            headers: HTTPHeaders([("Host", authority)] + proxy.headers))
        return loop.makeCompletedFuture { try addHandlers(to: channel) }
            .flatMap { $0.send(StreamedRequest(head, timeout: timeout)) }
            .flatMap { response in
                let status = HTTPResponseStatus(statusCode: response.reply.status)
                guard response.reply.status != ProxyServer.denialStatus else {
                    return loop.makeFailedFuture(HTTPFailure.proxyDenial)
                }
                guard (200..<300).contains(status.code) else {
                    return loop.makeFailedFuture(
                        HTTPFailure(.status, "the proxy responded to CONNECT with \(status)"))
                }
                let removals = Self.handlerNames.map { channel.pipeline.removeHandler(name: $0) }
                return .andAllSucceed(removals, on: loop)
            }
    }
}
