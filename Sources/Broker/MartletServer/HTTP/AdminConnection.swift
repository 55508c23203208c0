import NIOCore
import NIOHTTP1

/// Responds to the requests of one connection of the admin listener. NIO holds back the next
/// request, and the end of the input, until a response has ended.
final class AdminConnection: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart

    private enum State {
        case idle
        case receiving(HTTPRequestHead)
        /// Waiting for a slot of the `ScrapeQueue`.
        case queued(HTTPRequestHead, @Sendable () -> AdminResponse)
        /// Computing or sending the response.
        case responding
        case closed
    }

    /// How often a waiting scrape checks whether it can replace a slow one.
    private static let retryInterval = TimeAmount.milliseconds(250)

    private let channel: any Channel
    private let service: AdminService
    private var state = State.idle
    /// The responses that have started and are not sent completely. NIO passes on the next request
    /// as soon as the end of a response is queued.
    private var unsent = 0
    private var closesWhenSent = false

    init(_ channel: any Channel, _ service: AdminService) {
        self.channel = channel
        self.service = service
    }

    // MARK: Events

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch (unwrapInboundIn(data), state) {
        case (.head(let head), .idle): state = .receiving(head)
        case (.end, .receiving(let request)): start(request)
        default: break
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        state = .closed
        leaveQueue()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
        if event as? ChannelEvent == .inputClosed {
            closesWhenSent = true
            if unsent == 0 { context.close(promise: nil) }
        }
    }

    /// NIO has responded with 400 if the error is a malformed request.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    // MARK: Scheduling

    private func start(_ request: HTTPRequestHead) {
        state = .responding
        unsent += 1
        service.connections.requestStarted(on: channel)
        switch service.respond(request) {
        case .immediate(let response): send(response, to: request)
        case .probe(let work): run(on: service.probeThread, work) { self.send($0, to: request) }
        case .scrape(let work):
            state = .queued(request, work)
            service.scrapes.value.add(self)
            awaitSlot()
        }
    }

    private func awaitSlot() {
        startScrapes()
        guard case .queued = state else { return }
        channel.eventLoop.assumeIsolated().scheduleTask(in: Self.retryInterval) { self.awaitSlot() }
    }

    private func leaveQueue() {
        service.scrapes.value.remove(self)
        startScrapes()
    }

    private func startScrapes() {
        while let (started, replaced) = service.scrapes.value.next(now: .now()) {
            replaced?.channel.close(promise: nil)
            guard case .queued(let request, let work) = started.state else { continue }
            started.state = .responding
            started.run(on: service.scrapeThread, work) { started.send($0, to: request) }
        }
    }

    /// Runs `work` on another thread, unless the connection has closed by then, and passes its
    /// result to `then` on the listener's thread. A failure closes the connection.
    private func run<Value: Sendable>(
        on thread: IOThreads, _ work: @escaping @Sendable () throws -> Value,
        then: @escaping (Value) -> Void
    ) {
        thread.runIfActive(eventLoop: channel.eventLoop) { [channel] in
            Result { channel.isActive ? try work() : nil }
        }.assumeIsolated().whenComplete { [channel] result in
            guard case .success(.success(let value?)) = result, channel.isActive else {
                return channel.close(promise: nil)
            }
            then(value)
        }
    }

    // MARK: Sending

    private func send(_ response: AdminResponse, to request: HTTPRequestHead) {
        // HTTP/1.0 has no chunks, so only closing the connection ends a body of unknown length.
        let keepsAlive = request.isKeepAlive && request.version == .http1_1
        var head = HTTPResponseHead(version: request.version, status: response.status)
        if let type = response.contentType { head.headers.add(name: "Content-Type", value: type) }
        if !keepsAlive {
            head.headers.add(name: "Connection", value: "close")
            closesWhenSent = true
        }
        switch response.body {
        case .text(let text):
            head.headers.add(name: "Content-Length", value: "\(text.utf8.count)")
            channel.write(HTTPServerResponsePart.head(head), promise: nil)
            write(ByteBuffer(string: text)) { self.end() }
        case .metrics(let body):
            head.headers.add(name: "Vary", value: "Accept-Encoding")
            if body.isCompressed { head.headers.add(name: "Content-Encoding", value: "gzip") }
            channel.write(HTTPServerResponsePart.head(head), promise: nil)
            send(body)
        }
    }

    /// Renders each piece once the socket has taken the previous one, and then ends the response.
    private func send(_ body: MetricsBody) {
        run(on: service.scrapeThread) {
            var rest = body
            let piece = try rest.next()
            return (piece.map { ByteBuffer(bytes: $0) }, rest)
        } then: { [self] piece, rest in
            guard let piece else { return end() }
            write(piece) { self.send(rest) }
        }
    }

    private func write(_ bytes: ByteBuffer, then: @escaping () -> Void) {
        service.scrapes.value.setWriting(true, self, now: .now())
        let part = HTTPServerResponsePart.body(.byteBuffer(bytes))
        channel.writeAndFlush(part).assumeIsolated().whenComplete { [self] result in
            guard case .success = result else { return channel.close(promise: nil) }
            service.scrapes.value.setWriting(false, self, now: .now())
            // A new task keeps the stack flat when requests are pipelined.
            channel.eventLoop.assumeIsolated().execute(then)
        }
    }

    private func end() {
        guard case .responding = state else { return }
        state = .idle
        service.connections.requestEnded(on: channel)
        leaveQueue()
        channel.writeAndFlush(HTTPServerResponsePart.end(nil)).assumeIsolated().whenComplete {
            [self] _ in
            unsent -= 1
            if closesWhenSent, unsent == 0 { channel.close(promise: nil) }
        }
    }
}
