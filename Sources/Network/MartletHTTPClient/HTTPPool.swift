import KafkaTLS
import KafkaText
import NIOCore
import NIOHTTP1
import NIOPosix

/// An HTTP/1.1 client that keeps its connections. It follows no redirects and does not retry.
package final class HTTPPool: Sendable {
    /// The maximum number of unused connections to one server that stay open.
    private static let maxIdlePerServer = 32
    /// The limit on a whole request, in read timeouts.
    private static let timeoutsPerRequest = 10

    private let connections: ConnectionPool
    private let connectTimeout: TimeAmount
    private let readTimeout: TimeAmount
    private let tls: ClientTLS?
    private let proxy: ProxyServer?

    /// Creates a client without connecting.
    ///
    /// - Parameters:
    ///   - readTimeout: the maximum time in which a request or its response makes no progress.
    ///   - tls: `nil` trusts the system's certificate authorities.
    package init(
        connectTimeout: TimeAmount, readTimeout: TimeAmount, idleTimeout: TimeAmount,
        tls: ClientTLS?, proxy: ProxyServer?
    ) {
        connections = ConnectionPool(
            maxIdlePerServer: Self.maxIdlePerServer, idleTimeout: idleTimeout, resends: false)
        self.connectTimeout = connectTimeout
        self.readTimeout = readTimeout
        self.tls = tls
        self.proxy = proxy
    }

    deinit { connections.close() }

    /// Sends a request and returns the complete response, whatever its status.
    package func send(
        _ method: String, _ url: String, headers: [(String, String)] = [], body: [UInt8] = []
    ) async throws(HTTPFailure) -> HTTPReply {
        guard let endpoint = HTTPEndpoint(lenient: url) else { throw .invalidURL }
        var fields = HTTPHeaders(headers)
        if !fields.contains(name: "Host") { fields.add(name: "Host", value: endpoint.hostHeader) }
        fields.remove(name: "Transfer-Encoding")
        fields.remove(name: "Content-Length")
        if !body.isEmpty || ["POST", "PUT", "PATCH"].contains(method) {
            fields.add(name: "Content-Length", value: "\(body.count)")
        }
        let head = HTTPRequestHead(
            version: .http1_1, method: HTTPMethod(rawValue: method), uri: endpoint.path,
            headers: fields)
        let request =
            body.count > ChunkedBytes.chunkBytes
            ? StreamedRequest(head, upload: ChunkedBytes(bytes: body), timeout: readTimeout)
            : StreamedRequest(head, body: body, timeout: readTimeout)
        let route = HTTPRoute(to: endpoint, tls: tls, proxy: proxy, connectTimeout: connectTimeout)
        let reply = try await connections.start(
            request, via: route, within: readTimeout * Self.timeoutsPerRequest,
            on: MultiThreadedEventLoopGroup.singleton.next()
        ).reply()
        guard proxy == nil || reply.status != ProxyServer.denialStatus else { throw .proxyDenial }
        return reply
    }

    /// Closes all connections. The requests in flight and all later ones fail.
    package func close() { connections.close() }
}

/// A large body in memory. Each chunk that is sent counts as progress.
private struct ChunkedBytes: RequestBody {
    static let chunkBytes = 256 << 10

    let bytes: [UInt8]
    var count: Int { bytes.count }

    func chunk(
        at position: Int, allowsFile: Bool, on loop: any EventLoop
    ) -> EventLoopFuture<BodyChunk> {
        let chunk = ByteBuffer(bytes: bytes[position...].prefix(Self.chunkBytes))
        return loop.makeSucceededFuture(.bytes(chunk))
    }

    func checkFiles() {}
}

extension HTTPEndpoint {
    /// Parses a URL as users write it: drops its user and its fragment, and percent-encodes the
    /// characters that a request line must not have.
    init?(lenient url: String) {
        let parts = /(?<scheme>[A-Za-z]+:\/\/)(?:[^\/?#]*@)?(?<server>[^\/?#]*)(?<target>[^#]*)/
        guard let match = url.prefixMatch(of: parts) else { return nil }
        let kept = PercentEncoding.pathCharacters + "?%[]"
        self.init(match.scheme + match.server + PercentEncoding.encode(match.target, keeping: kept))
    }
}
