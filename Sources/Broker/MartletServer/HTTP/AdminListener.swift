import BrokerMetrics
import ListeningSockets
import NIOCore
import NIOHTTP1
import NIOPosix

/// A response of the admin listener.
struct AdminResponse {
    enum Body {
        case text(String)
        /// Rendered piece by piece, as the client reads it.
        case metrics(MetricsText)
    }

    let status: HTTPResponseStatus
    let contentType: String?
    let body: Body

    init(_ status: HTTPResponseStatus, contentType: String? = nil, body: Body = .text("")) {
        self.status = status
        self.contentType = contentType
        self.body = body
    }
}

/// Serves HTTP requests without bodies on a thread of its own, so that they put no load on the
/// event loops that serve Kafka clients.
final class AdminListener: Sendable {
    /// Returns the response to a request. It must not block.
    typealias Respond = @Sendable (HTTPRequestHead) -> AdminResponse

    /// The time without any traffic after which a connection is closed.
    private static let idleTimeout = TimeAmount.minutes(5)

    private let group: MultiThreadedEventLoopGroup
    private let channel: any Channel

    /// Binds the port and listens on it.
    init(_ settings: HTTPSettings, respond: @escaping Respond) throws {
        let socket = try BoundSocket(host: settings.host, port: settings.port)
        try socket.listen()
        group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let bootstrap = ServerBootstrap(group: group)
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelInitializer { channel in
                guard ConnectionBudget.shared.admit(channel) else { return channel.close() }
                return channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.addHandler(IdleStateHandler(allTimeout: Self.idleTimeout))
                    try pipeline.configureHTTPServerPipeline()
                    try pipeline.addHandler(AdminConnection(channel, respond))
                }
            }
        do { channel = try bootstrap.withBoundSocket(try socket.duplicate()).wait() } catch {
            try group.syncShutdownGracefully()
            throw error
        }
    }

    /// The port that it listens on.
    var port: Int { channel.localAddress?.port ?? 0 }

    /// Closes the connections and stops the thread.
    func close() throws {
        try channel.close().wait()
        try group.awaitPendingAccepts(of: channel.eventLoop)
        try group.syncShutdownGracefully()
    }
}

/// Responds to the requests of one connection. NIO holds back the next request, and the end of the
/// input, until a response has ended.
private final class AdminConnection: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart

    private let channel: any Channel
    private let respond: AdminListener.Respond
    private var request: HTTPRequestHead?
    /// Completes when the last response has been sent.
    private var sent: EventLoopFuture<Void>

    init(_ channel: any Channel, _ respond: @escaping AdminListener.Respond) {
        self.channel = channel
        self.respond = respond
        sent = channel.eventLoop.makeSucceededVoidFuture()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): request = head
        case .body: break
        case .end: if let request = request.take() { send(respond(request), to: request) }
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
        if event as? ChannelEvent == .inputClosed { closeWhenSent() }
    }

    /// NIO has responded with 400 if the error is a malformed request.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    private func send(_ response: AdminResponse, to request: HTTPRequestHead) {
        // HTTP/1.0 has no chunks, so only closing the connection ends a body of unknown length.
        let keepsAlive = request.isKeepAlive && request.version == .http1_1
        var head = HTTPResponseHead(version: request.version, status: response.status)
        if let type = response.contentType { head.headers.add(name: "Content-Type", value: type) }
        if !keepsAlive { head.headers.add(name: "Connection", value: "close") }
        let done = channel.eventLoop.makePromise(of: Void.self)
        sent = done.futureResult
        if !keepsAlive { closeWhenSent() }
        switch response.body {
        case .text(let text):
            head.headers.add(name: "Content-Length", value: "\(text.utf8.count)")
            channel.write(HTTPServerResponsePart.head(head), promise: nil)
            Self.send(CollectionOfOne(Array(text.utf8)).makeIterator(), on: channel, done)
        case .metrics(let text):
            channel.write(HTTPServerResponsePart.head(head), promise: nil)
            Self.send(text, on: channel, done)
        }
    }

    /// Sends each piece once the socket has taken the previous one, and then ends the response.
    private static func send(
        _ pieces: some IteratorProtocol<[UInt8]> & Sendable, on channel: any Channel,
        _ done: EventLoopPromise<Void>
    ) {
        var rest = pieces
        guard let piece = rest.next() else {
            return channel.writeAndFlush(HTTPServerResponsePart.end(nil), promise: done)
        }
        let part = HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(bytes: piece)))
        channel.writeAndFlush(part).whenComplete { [rest] result in
            guard case .success = result else { return done.completeWith(result) }
            // A new task lets the loop serve other connections, and keeps the stack flat.
            channel.eventLoop.execute { send(rest, on: channel, done) }
        }
    }

    private func closeWhenSent() {
        sent.whenComplete { [channel] _ in channel.close(promise: nil) }
    }
}
