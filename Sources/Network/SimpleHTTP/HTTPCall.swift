import KafkaTLS
import KafkaText
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Synchronization

/// One HTTP/1.1 request, sent directly with NIO. Redirects are not followed.
package struct HTTPCall: Sendable {
    private let method: String
    private let endpoint: HTTPEndpoint
    private let headers: [(String, String)]
    private let body: [UInt8]
    /// The limit on the whole call, including the connection attempt.
    package var timeout = TimeAmount.seconds(10)
    /// The limit on the connection attempt.
    package var connectTimeout = TimeAmount.seconds(10)
    /// The maximum size of the response body; a larger response fails the call.
    package var maxResponseBytes = 1 << 20
    /// The context for an `https` URL; `nil` trusts the system's certificate authorities.
    package var tls: NIOSSLContext?
    /// Whether the call shares unencrypted connections with later calls. The request must be
    /// idempotent, because it is sent again if a reused connection turns out to be closed.
    package var keepsAlive = false
    /// The HTTP proxy that forwards the request, or tunnels it for an `https` URL.
    package var proxy: HostPort?

    /// Connections that await their next request, by `host:port`.
    private static let idle = Mutex<[String: [any Channel]]>([:])
    private static let maxIdlePerServer = 8
    private static let idleTimeout = TimeAmount.seconds(60)

    package init(
        _ method: String, _ endpoint: HTTPEndpoint, headers: [(String, String)] = [],
        body: [UInt8] = []
    ) {
        self.method = method
        self.endpoint = endpoint
        self.headers = headers
        self.body = body
    }

    /// - Throws: `HTTPFailure` if the URL is not valid.
    package init(
        _ method: String, url: String, headers: [(String, String)] = [], body: [UInt8] = []
    ) throws(HTTPFailure) {
        guard let endpoint = HTTPEndpoint(url) else { throw .invalidURL }
        self.init(method, endpoint, headers: headers, body: body)
    }

    /// Sends the request and returns the response, whatever its status.
    package func send() async throws(HTTPFailure) -> HTTPReply {
        let result = start(on: MultiThreadedEventLoopGroup.singleton.next())
        do {
            return try await withTaskCancellationHandler {
                try await result.futureResult.get()
            } onCancel: {
                result.fail(CancellationError())
            }
        } catch { throw HTTPFailure(error) }
    }

    /// Sends the request and blocks the thread, which must not be an event loop's.
    package func sendAndWait() throws(HTTPFailure) -> HTTPReply {
        do { return try send(on: MultiThreadedEventLoopGroup.singleton.next()).wait() } catch {
            throw HTTPFailure(error)
        }
    }

    /// Sends the request. The future fails only with `HTTPFailure`.
    package func send(on loop: any EventLoop) -> EventLoopFuture<HTTPReply> {
        start(on: loop).futureResult.flatMapErrorThrowing { throw HTTPFailure($0) }
    }

    private var sharesConnection: Bool { keepsAlive && !endpoint.isEncrypted && proxy == nil }

    /// Starts the request and its timeout. Failing the returned promise cancels the request and
    /// closes its connection.
    private func start(on loop: any EventLoop) -> EventLoopPromise<HTTPReply> {
        let result = loop.makePromise(of: HTTPReply.self)
        let timer = loop.scheduleTask(in: timeout) {
            let milliseconds = timeout.nanoseconds / 1_000_000
            result.fail(HTTPFailure(.timeout, "no response within \(milliseconds) ms"))
        }
        result.futureResult.whenComplete { _ in timer.cancel() }
        let send: @Sendable () -> EventLoopFuture<HTTPReply> = {
            connect(on: loop, until: result.futureResult).flatMap {
                exchange(on: $0, until: result.futureResult)
            }
        }
        if sharesConnection, let channel = Self.idle.withLock({ $0[endpoint.authority]?.popLast() })
        {
            exchange(on: channel, until: result.futureResult).flatMapError { error in
                guard HTTPFailure(error).kind != .connection else { return send() }
                return loop.makeFailedFuture(error)
            }.cascade(to: result)
        } else {
            send().cascade(to: result)
        }
        return result
    }

    private func connect(
        on loop: any EventLoop, until result: EventLoopFuture<HTTPReply>
    ) -> EventLoopFuture<any Channel> {
        let bootstrap = ClientBootstrap(group: loop).connectTimeout(connectTimeout)
        guard let proxy, endpoint.isEncrypted else {
            return bootstrap.channelInitializer { addHandlers(to: $0) }
                .connect(host: proxy?.host ?? endpoint.host, port: proxy?.port ?? endpoint.port)
        }
        return bootstrap.connect(host: proxy.host, port: proxy.port).flatMap { channel in
            result.whenFailure { _ in channel.close(promise: nil) }
            return ProxyTunnel.open(to: endpoint.authority, on: channel)
                .flatMap { addHandlers(to: channel) }.map { channel }
        }
    }

    private func addHandlers(to channel: any Channel) -> EventLoopFuture<Void> {
        channel.eventLoop.makeCompletedFuture {
            let pipeline = channel.pipeline.syncOperations
            if endpoint.isEncrypted {
                let context = try tls ?? NIOSSLContext(configuration: .client())
                try pipeline.addHandler(context.clientHandler(host: endpoint.host))
            }
            if sharesConnection {
                try pipeline.addHandler(IdleStateHandler(allTimeout: Self.idleTimeout))
                channel.closeFuture.whenComplete { _ in forget(channel) }
            }
            try pipeline.addHTTPClientHandlers()
            try pipeline.addHandler(ResponseReader())
        }
    }

    private func exchange(
        on channel: any Channel, until result: EventLoopFuture<HTTPReply>
    ) -> EventLoopFuture<HTTPReply> {
        result.whenFailure { _ in channel.close(promise: nil) }
        return channel.eventLoop.flatSubmit {
            let pipeline = channel.pipeline.syncOperations
            guard channel.isActive, let reader = try? pipeline.handler(type: ResponseReader.self)
            else { return channel.eventLoop.makeFailedFuture(HTTPFailure.closed) }
            let response = reader.expect(on: channel.eventLoop, limit: maxResponseBytes)
            channel.write(HTTPClientRequestPart.head(head), promise: nil)
            if !body.isEmpty {
                let part = HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: body)))
                channel.write(part, promise: nil)
            }
            channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
            return response.map { head, body in
                if !(sharesConnection && head.isKeepAlive && keep(channel)) {
                    channel.close(promise: nil)
                }
                return HTTPReply(status: head.status, headers: head.headers, body: body)
            }
        }
    }

    private var head: HTTPRequestHead {
        var fields = HTTPHeaders([("Host", endpoint.hostHeader)] + headers)
        if !sharesConnection { fields.add(name: "Connection", value: "close") }
        if !body.isEmpty || method != "GET" {
            fields.add(name: "Content-Length", value: "\(body.count)")
        }
        return HTTPRequestHead(
            version: .http1_1, method: HTTPMethod(rawValue: method),
            uri: proxy == nil || endpoint.isEncrypted ? endpoint.path : endpoint.description,
            headers: fields)
    }

    /// Adds a connection to the idle pool for reuse. Returns `false` if the pool already has
    /// `maxIdlePerServer` connections to this server.
    private func keep(_ channel: any Channel) -> Bool {
        Self.idle.withLock { idle in
            guard idle[endpoint.authority, default: []].count < Self.maxIdlePerServer else {
                return false
            }
            idle[endpoint.authority, default: []].append(channel)
            return true
        }
    }

    private func forget(_ channel: any Channel) {
        Self.idle.withLock { idle in
            let others = idle[endpoint.authority, default: []].filter { $0 !== channel }
            idle[endpoint.authority] = others.isEmpty ? nil : others
        }
    }
}
