import KafkaTLS
import KafkaText
import NIOCore
import NIOHTTP1
import NIOPosix

/// One HTTP/1.1 request with both bodies in memory. Redirects are not followed.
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
    package var tls: ClientTLS?
    /// Whether the call shares unencrypted connections with later calls. The request must be
    /// idempotent, because it is sent again if a reused connection turns out to be closed.
    package var keepsAlive = false
    /// The HTTP proxy that forwards the request, or tunnels it for an `https` URL.
    package var proxy: HostPort?

    private static let keepAlivePool = ConnectionPool(maxIdlePerServer: 8, idleTimeout: .minutes(1))
    private static let singleUsePool = ConnectionPool(maxIdlePerServer: 0, idleTimeout: .zero)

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
        try await start(on: MultiThreadedEventLoopGroup.singleton.next()).reply()
    }

    /// Sends the request. The future fails only with `HTTPFailure`.
    package func send(on loop: any EventLoop) -> EventLoopFuture<HTTPReply> {
        start(on: loop).futureResult.flatMapErrorThrowing { throw HTTPFailure($0) }
    }

    private var sharesConnection: Bool { keepsAlive && !endpoint.isEncrypted && proxy == nil }

    private func start(on loop: any EventLoop) -> EventLoopPromise<HTTPReply> {
        var request = StreamedRequest(head, body: body, timeout: timeout)
        request.maxResponseBytes = maxResponseBytes
        let route = HTTPRoute(
            to: endpoint, tls: tls, proxy: proxy.map { ProxyServer($0) },
            connectTimeout: connectTimeout)
        let pool = sharesConnection ? Self.keepAlivePool : Self.singleUsePool
        return pool.start(request, via: route, within: timeout, on: loop)
    }

    private var head: HTTPRequestHead {
        var fields = HTTPHeaders([("Host", endpoint.hostHeader)] + headers)
        if !sharesConnection { fields.add(name: "Connection", value: "close") }
        if !body.isEmpty || method != "GET" {
            fields.add(name: "Content-Length", value: "\(body.count)")
        }
        return HTTPRequestHead(
            version: .http1_1, method: HTTPMethod(rawValue: method), uri: endpoint.path,
            headers: fields)
    }
}
