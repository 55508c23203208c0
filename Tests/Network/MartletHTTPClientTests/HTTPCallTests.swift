import KafkaText
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import TestSupport
import Testing

@testable import MartletHTTPClient

/// A loopback server whose behavior each request selects by its path.
private final class Server: Sendable {
    let connections = Atomic(0)
    let requests = Atomic(0)

    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        let server: Server
        var path = ""
        var body = ""
        var served = 0
        var credentials: String?

        init(_ server: Server) { self.server = server }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch unwrapInboundIn(data) {
            case .head(let head):
                path = head.uri
                body = ""
                credentials = head.headers.first(name: "Proxy-Authorization")
            case .body(let bytes): body += String(buffer: bytes)
            case .end:
                server.requests.add(1, ordering: .relaxed)
                served += 1
                switch path {
                case "/silent", "localhost:1": break
                case "localhost:2": send("HTTP/1.0 407 No\r\n\r\n", context)
                case "http://localhost:3/a?b": send("HTTP/1.1 204 No Content\r\n\r\n", context)
                case "http://localhost:4/", "localhost:4":
                    let status = credentials == "Basic YTpi" ? "502 No" : "407 No"
                    send("HTTP/1.1 \(status)\r\nContent-Length: 0\r\n\r\n", context)
                case "/close": context.close(promise: nil)
                case "/once" where served > 1: context.close(promise: nil)
                case "/garbage": send("SSH-2.0\r\n\r\n", context)
                default:
                    let status = path == "/missing" ? "404 Not Found" : "200 OK"
                    let length = "Content-Length: \(body.utf8.count)"
                    send("HTTP/1.1 \(status)\r\n\(length)\r\n\r\n\(body)", context)
                }
            }
        }

        private func send(_ text: String, _ context: ChannelHandlerContext) {
            context.writeAndFlush(NIOAny(ByteBuffer(string: text)), promise: nil)
        }
    }

    /// Runs the server during `body`, which receives its base URL.
    func run(_ body: (String) async throws -> Void) async throws {
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                self.connections.add(1, ordering: .relaxed)
                return channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(
                        ByteToMessageHandler(HTTPRequestDecoder()), Handler(self))
                }
            }.bind(host: "127.0.0.1", port: 0).get()
        defer { channel.close(promise: nil) }
        try await body("http://127.0.0.1:\(try #require(channel.localAddress?.port))")
    }
}

@Suite struct HTTPCallTests {
    private let server = Server()

    private func post(_ url: String) throws -> HTTPCall {
        var call = try HTTPCall("POST", url: url, body: Array("hello".utf8))
        call.timeout = .minutes(2)
        call.connectTimeout = .minutes(2)
        return call
    }

    private func failure(of call: HTTPCall) async -> HTTPFailure.Kind? {
        await #expect(throws: HTTPFailure.self) { try await call.send() }?.kind
    }

    @Test func returnsResponseWhateverItsStatus() async throws {
        try await server.run { url in
            let reply = try await post(url + "/missing").send()
            #expect(reply.status == 404 && reply.text == "hello")
            #expect(reply.header("content-length") == "5")
            #expect(throws: HTTPFailure(.status, "the server responded with 404 Not Found")) {
                try reply.successfulBody()
            }
        }
    }

    @Test func limitsResponseSize() async throws {
        try await server.run { url in
            var call = try post(url)
            call.maxResponseBytes = 5
            #expect(try await call.send().text == "hello")
            call.maxResponseBytes = 4
            #expect(await failure(of: call) == .invalidResponse)
        }
    }

    @Test func reportsMissingAndInvalidResponses() async throws {
        try await server.run { url in
            #expect(await failure(of: try post(url + "/close")) == .connection)
            #expect(await failure(of: try post(url + "/garbage")) == .invalidResponse)
            var call = try post(url + "/silent")
            call.timeout = .milliseconds(20)
            #expect(await failure(of: call) == .timeout)
        }
    }

    @Test func cancellationEndsTheCall() async throws {
        try await server.run { url in
            let call = try post(url + "/silent")
            let task = Task { try await call.send() }
            try await eventually { server.requests.load(ordering: .relaxed) == 1 }
            task.cancel()
            let error = await #expect(throws: HTTPFailure.self) { try await task.value }
            #expect(error?.kind == .cancelled)
        }
    }

    @Test(arguments: [("/", 1), ("/once", 3)])
    func reusesConnectionUntilServerClosesIt(path: String, connections: Int) async throws {
        try await server.run { url in
            var call = try post(url + path)
            call.keepsAlive = true
            for _ in 0..<3 { #expect(try await call.send().text == "hello") }
            let accepted = server.connections.load(ordering: .relaxed)
            #expect(accepted == connections)
        }
    }

    private func pool(proxy: ProxyServer? = nil) -> HTTPPool {
        HTTPPool(
            connectTimeout: .minutes(2), readTimeout: .minutes(2), idleTimeout: .minutes(2),
            tls: nil, proxy: proxy)
    }

    @Test(arguments: [0, 5, 256 << 10, (1 << 20) + 1])
    func poolSendsWholeBodiesOnOneConnection(size: Int) async throws {
        try await server.run { url in
            let pool = pool()
            let body = (0..<size).map { UInt8(65 + $0 % 26) }
            for _ in 0..<2 {
                let reply = try await pool.send("POST", url, body: body)
                #expect(reply.body == body)
            }
            let accepted = server.connections.load(ordering: .relaxed)
            #expect(accepted == 1)
        }
    }

    @Test func poolNeverRepeatsARequest() async throws {
        try await server.run { url in
            let pool = pool()
            _ = try await pool.send("POST", url + "/once")
            await #expect(throws: HTTPFailure.closed) { try await pool.send("POST", url + "/once") }
            let requests = server.requests.load(ordering: .relaxed)
            #expect(requests == 2)
        }
    }

    /// The proxy responds with 502 once it has accepted the credentials.
    @Test func poolAuthenticatesToTheProxy() async throws {
        try await server.run { url in
            let endpoint = try #require(HTTPEndpoint(url))
            let address = HostPort(host: endpoint.host, port: endpoint.port)
            let right = pool(proxy: ProxyServer(address, user: "a", password: "b"))
            #expect(try await right.send("GET", "http://localhost:4").status == 502)
            let tunnel = await #expect(throws: HTTPFailure.self) {
                try await right.send("GET", "https://localhost:4")
            }
            #expect(tunnel?.kind == .status)
            let wrong = pool(proxy: ProxyServer(address, user: "a", password: "c"))
            for url in ["http://localhost:4", "https://localhost:4"] {
                await #expect(throws: HTTPFailure.proxyDenial) { try await wrong.send("GET", url) }
            }
        }
    }

    @Test func poolAcceptsURLsAsUsersWriteThem() {
        let endpoint = HTTPEndpoint(lenient: "http://user:secret@host:81/a b/%2F?q=é#part")
        #expect(endpoint?.description == "http://host:81/a%20b/%2F?q=%C3%A9")
    }

    /// The server acts as the proxy, and selects its behavior by the port of the URL.
    @Test func sendsRequestsToTheProxy() async throws {
        try await server.run { url in
            let proxy = try #require(HTTPEndpoint(url))
            func proxied(_ url: String) throws -> HTTPCall {
                var call = try post(url)
                call.proxy = HostPort(host: proxy.host, port: proxy.port)
                return call
            }
            var silent = try proxied("https://localhost:1")
            silent.timeout = .milliseconds(20)
            #expect(await failure(of: silent) == .timeout)
            let denied = "the proxy requires a valid user name and password"
            await #expect(throws: HTTPFailure(.invalidRequest, denied)) {
                try await proxied("https://localhost:2").send()
            }
            #expect(try await proxied("http://localhost:3/a?b").send().status == 204)
        }
    }

    @Test(
        arguments: [
            ("http://a", "http://a:80/"), ("HTTPS://a/b?c", "https://a:443/b?c"),
            ("http://[::1]:8?x", "http://[::1]:8/?x"), ("ftp://a", nil), ("http://:1", nil),
            ("http://a:0", nil), ("http://a:65536", nil), ("http://u:p@a", nil),
        ] as [(String, String?)])
    func parsesURLs(text: String, expected: String?) {
        #expect(HTTPEndpoint(text)?.description == expected)
    }
}
