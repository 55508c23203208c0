import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization

/// An HTTP server on loopback that records requests and sends prepared responses in order.
final class ScriptedServer: Sendable {
    struct Request: Sendable {
        let head: HTTPRequestHead
        var body: [UInt8] = []
    }

    struct Response: Sendable {
        /// The bytes to send, which need not be a complete response.
        var bytes: [UInt8] = []
        var closes = false
        /// Whether it is sent before the request's body has been read.
        var isEarly = false
        /// If set, the server stops reading after the request's head, and calls it.
        var stalled: (@Sendable () -> Void)?

        static let silence = Response()
        static let close = Response(closes: true)

        static func status(_ code: Int, _ body: String = "", _ headers: String = "") -> Response {
            let head = "HTTP/1.1 \(code) X\r\n\(headers)Content-Length: \(body.utf8.count)\r\n\r\n"
            return Response(bytes: Array((head + body).utf8))
        }

        static func error(_ status: Int, _ code: String) -> Response {
            .status(status, "<Error><Code>\(code)</Code><Message>no</Message></Error>")
        }

        static func partial(_ range: String, _ body: String) -> Response {
            .status(206, body, "Content-Range: bytes \(range)\r\n")
        }

        static func listing(_ keys: [String], next: String? = nil) -> Response {
            let entries = keys.map { "<Contents><Key>\($0)</Key><Size>1</Size></Contents>" }
            let token = next.map { "<NextContinuationToken>\($0)</NextContinuationToken>" } ?? ""
            return .status(
                200,
                "<ListBucketResult><IsTruncated>\(next != nil)</IsTruncated>\(token)"
                    + "\(entries.joined())</ListBucketResult>")
        }
    }

    private final class Script: Sendable {
        let responses = Mutex<[Response]>([])
        let requests = Mutex<[Request]>([])
        let connections = Atomic(0)
    }

    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        private let script: Script
        private var request: Request?
        private var response = Response.silence

        init(_ script: Script) { self.script = script }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch unwrapInboundIn(data) {
            case .head(let head):
                request = Request(head: head)
                response = script.responses.withLock { $0.isEmpty ? .silence : $0.removeFirst() }
                if response.isEarly { respond(on: context.channel) }
                guard let stalled = response.stalled else { return }
                _ = context.channel.setOption(.autoRead, value: false)
                // The delay usually lets the client fill the socket's buffers first.
                context.eventLoop.scheduleTask(in: .milliseconds(50), stalled)
            case .body(let bytes): request?.body += bytes.readableBytesView
            case .end:
                if let request { script.requests.withLock { $0.append(request) } }
                if !response.isEarly { respond(on: context.channel) }
            }
        }

        private func respond(on channel: any Channel) {
            let closes = response.closes
            channel.writeAndFlush(ByteBuffer(bytes: response.bytes)).whenComplete { _ in
                if closes { channel.close(promise: nil) }
            }
        }
    }

    private let script: Script
    private let listener: any Channel

    init(_ responses: [Response]) async throws {
        let script = Script()
        script.responses.withLock { $0 = responses }
        self.script = script
        listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                script.connections.add(1, ordering: .relaxed)
                return channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(
                        ByteToMessageHandler(HTTPRequestDecoder()), Handler(script))
                }
            }.bind(host: "127.0.0.1", port: 0).get()
    }

    deinit { listener.close(promise: nil) }

    var port: Int { listener.localAddress?.port ?? 0 }
    var url: String { "http://127.0.0.1:\(port)" }
    /// The requests that have arrived completely.
    var requests: [Request] { script.requests.withLock { $0 } }
    var connections: Int { script.connections.load(ordering: .relaxed) }
}
