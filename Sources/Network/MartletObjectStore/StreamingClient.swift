import DequeModule
import KafkaTLS
import KafkaText
import MartletHTTPClient
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import ObjectStoreCore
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

/// A client for one bucket that streams bodies in bounded memory over keep-alive connections. It
/// sends fewer requests in parallel after the store reports overload, and does not retry.
package final class StreamingClient: Sendable {
    private static let maxIdleConnections = 64
    private static let maxConnectTimeout = TimeAmount.seconds(10)
    /// The threads of all streaming clients. They also write downloads to the page cache, so they
    /// are not shared with other clients.
    private static let loops = MultiThreadedEventLoopGroup(
        numberOfThreads: min(4, System.coreCount))

    private let signer: BucketSigner
    private let route: HTTPRoute
    private let timeout: TimeAmount
    private let pool: ConnectionPool
    // S3 limits the rates of reads and writes separately, and reads must not wait for uploads.
    private let reads = RequestQueue(maxInFlight: 128)
    private let writes = RequestQueue(maxInFlight: 64)

    /// Creates a client without connecting.
    ///
    /// - Parameters:
    ///   - environment: the variables that configure the sources of credentials.
    ///   - warn: receives the failures that do not fail a request.
    package init(
        _ options: BucketOptions, _ connections: ConnectionOptions, environment: [String: String],
        warn: @escaping @Sendable (String) -> Void
    ) throws(ObjectStoreError) {
        let address = options.endpoint.bucket(options.name, usesPathStyle: options.usesPathStyle)
        let origin = "\(address.scheme)://\(address.host)"
        guard let endpoint = HTTPEndpoint(origin) else {
            throw ObjectStoreError(.invalidURL, url: origin)
        }
        let tls: ClientTLS?
        do { tls = endpoint.isEncrypted ? try ClientTLS(connections.tls) : nil } catch {
            throw ObjectStoreError(.rejected, "cannot set up TLS for \(origin): \(error)")
        }
        timeout = connections.timeout
        route = HTTPRoute(
            to: endpoint, tls: tls, proxy: connections.proxy(endpoint).map { ProxyServer($0) },
            connectTimeout: min(timeout, Self.maxConnectTimeout))
        // By default this precedes Amazon S3, which closes an unused connection after 20 seconds.
        let idleTimeout = TimeAmount.nanoseconds(timeout.nanoseconds / 2)
        pool = ConnectionPool(maxIdlePerServer: Self.maxIdleConnections, idleTimeout: idleTimeout)
        let sts = TokenServiceTransport(store: route, proxy: connections.proxy)
        signer = BucketSigner(options, sts: sts, environment: environment, warn: warn)
    }

    /// Sends a request and returns the response, whatever its status.
    ///
    /// - Throws: `ObjectStoreError`, or the error of the request's body or of `sink`.
    package func send(
        _ request: BucketRequest, to sink: (any ResponseSink)? = nil
    ) async throws -> HTTPReply {
        let queue = request.method == "GET" ? reads : writes
        let started = await queue.enter()
        var outcome = RequestWindow.Outcome.failed
        defer { queue.leave(started, outcome) }
        // Sign only now, because a signature expires while its request waits.
        let signed = try await signer.sign(request)
        var head = HTTPRequestHead(
            version: .http1_1, method: HTTPMethod(rawValue: request.method), uri: signed.target,
            headers: HTTPHeaders(signed.headers))
        if head.method == .PUT || head.method == .POST {
            let count = request.upload?.count ?? request.body.count
            head.headers.add(name: "content-length", value: String(count))
        }
        let streamed = StreamedRequest(
            head, body: request.body, upload: request.upload, sink: sink, timeout: timeout)
        let response: HTTPReply
        do {
            response = try await pool.send(streamed, via: route, on: Self.loops).get()
        } catch let failure as HTTPFailure { throw ObjectStoreError(failure, url: signer.origin) }
        outcome = response.status == 503 || response.status == 429 ? .throttled : .served
        await signer.received(response, to: signed)
        return response
    }

    /// Closes the connections. The requests in flight and all later ones fail.
    package func close() { pool.close() }
}

/// Makes requests wait, in order, until a `RequestWindow` admits them.
private final class RequestQueue: Sendable {
    private struct State {
        var window: RequestWindow
        var waiting = Deque<CheckedContinuation<Int, Never>>()
    }

    private let state: Mutex<State>

    init(maxInFlight: Int) { state = Mutex(State(window: RequestWindow(maxLimit: maxInFlight))) }

    func enter() async -> Int {
        await withCheckedContinuation { continuation in
            admit { $0.waiting.append(continuation) }
        }
    }

    func leave(_ started: Int, _ outcome: RequestWindow.Outcome) {
        admit { $0.window.end(started, outcome) }
    }

    private func admit(after change: (inout State) -> Void) {
        let admitted = state.withLock { state in
            change(&state)
            var admitted: [(CheckedContinuation<Int, Never>, Int)] = []
            while !state.waiting.isEmpty, let started = state.window.start() {
                admitted.append((state.waiting.removeFirst(), started))
            }
            return admitted
        }
        for (continuation, started) in admitted { continuation.resume(returning: started) }
    }
}

/// Sends the requests for temporary credentials. A store that also issues them, as MinIO does, is
/// verified with its own certificate authorities.
struct TokenServiceTransport: HTTPTransport {
    /// The object store, whose TLS settings apply on its host; nil if there is none.
    let store: HTTPRoute?
    let proxy: @Sendable (HTTPEndpoint) -> HostPort?

    func send(
        _ method: String, _ url: String, headers: [(String, String)], body: [UInt8]
    ) async throws(HTTPFailure) -> HTTPReply {
        guard let endpoint = HTTPEndpoint(url) else { throw .invalidURL }
        // `HTTPCall` adds the Host header itself.
        var call = HTTPCall(
            method, endpoint, headers: headers.filter { $0.0 != "host" }, body: body)
        call.proxy = proxy(endpoint)
        if let store, endpoint.host == store.endpoint.host { call.tls = store.tls }
        return try await call.send()
    }
}
