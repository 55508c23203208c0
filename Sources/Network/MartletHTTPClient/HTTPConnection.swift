import NIOCore
import NIOHTTP1
import NIOSSL

/// Sends one request at a time on a connection, and closes the connection when a request makes no
/// progress or none follows.
final class HTTPConnection: ChannelInboundHandler, RemovableChannelHandler, @unchecked Sendable {
    // Sendable: all mutable state is accessed only on the channel's event loop.
    typealias InboundIn = HTTPClientResponsePart

    /// A response, and whether the connection can send another request.
    typealias Response = (reply: HTTPReply, isReusable: Bool)

    /// The connection closed before the first byte of the response.
    struct ClosedEarly: Error {
        let failure: HTTPFailure
    }

    private struct Exchange {
        let request: StreamedRequest
        let promise: EventLoopPromise<Response>
        /// Whether the whole request has been passed to the channel.
        var isSent = false
        var head: HTTPResponseHead?
        /// The sink, once it has accepted the response.
        var sink: (any ResponseSink)?
        var received = 0
        var collected: [UInt8] = []
    }

    /// The interval at which the files of an upload are checked.
    private static let fileCheckInterval = TimeAmount.milliseconds(100)

    let channel: any Channel
    private let allowsFiles: Bool
    private var exchange: Exchange?
    /// The time without progress after which the connection is closed.
    private var timeout = TimeAmount.zero
    private var deadline = NIODeadline.distantFuture
    private var timer: Scheduled<Void>?

    /// - Parameter allowsFiles: whether the channel can use `sendfile`, which TLS cannot.
    init(_ channel: any Channel, allowsFiles: Bool) {
        self.channel = channel
        self.allowsFiles = allowsFiles
    }

    /// Closes the connection unless a request is sent within this time. Must be called on the
    /// channel's event loop, between requests.
    func closeIfUnused(for time: TimeAmount) { restartTimer(time) }

    // MARK: Sending

    /// Sends a request. Must be called on the channel's event loop.
    ///
    /// The future fails with `ClosedEarly`, `HTTPFailure`, or the error of the body or the sink.
    func send(_ request: StreamedRequest) -> EventLoopFuture<Response> {
        guard channel.isActive else {
            return channel.eventLoop.makeFailedFuture(ClosedEarly(failure: .closed))
        }
        let promise = channel.eventLoop.makePromise(of: Response.self)
        exchange = Exchange(request: request, promise: promise)
        restartTimer(request.timeout)
        channel.write(HTTPClientRequestPart.head(request.head), promise: nil)
        if !request.body.isEmpty {
            let body = IOData.byteBuffer(ByteBuffer(bytes: request.body))
            channel.write(HTTPClientRequestPart.body(body), promise: nil)
        }
        sendBody(from: 0)
        return promise.futureResult
    }

    /// Whether the upload must continue. A server may respond with an error before it ends.
    private var isUploading: Bool { exchange?.isSent == false && exchange?.head == nil }

    private func sendBody(from position: Int) {
        guard isUploading else { return }
        guard let upload = exchange?.request.upload, position < upload.count else {
            exchange?.isSent = true
            return channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
        }
        upload.chunk(at: position, allowsFile: allowsFiles, on: channel.eventLoop)
            .whenComplete { [self] result in
                switch result {
                case .success(let chunk): write(chunk, at: position, of: upload.count)
                case .failure(let error): fail(error)
                }
            }
    }

    private func write(_ chunk: BodyChunk, at position: Int, of total: Int) {
        let written = channel.eventLoop.makePromise(of: Void.self)
        let data: IOData
        switch chunk {
        case .bytes(let bytes): data = .byteBuffer(bytes)
        case .file(let descriptor, let range):
            let handle = NIOFileHandle(_deprecatedTakingOwnershipOfDescriptor: descriptor)
            data = .fileRegion(
                FileRegion(
                    fileHandle: handle, readerIndex: range.lowerBound, endIndex: range.upperBound))
            // Closing a descriptor that was only read loses nothing, even if it fails.
            written.futureResult.whenComplete { _ in try? handle.close() }
        }
        guard isUploading else { return written.fail(HTTPFailure.closed) }
        let end = position + data.readableBytes
        written.futureResult.whenComplete { [self] result in
            if case .failure(let error) = result { return connectionFailed(HTTPFailure(error)) }
            guard exchange != nil else { return }
            deadline = .now() + timeout
            // Continue in a new task, so that the loop also reads and serves other connections.
            if end < total { channel.eventLoop.execute { [self] in sendBody(from: end) } }
        }
        channel.write(HTTPClientRequestPart.body(data), promise: written)
        if end < total { channel.flush() } else { sendBody(from: end) }
    }

    // MARK: Receiving

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard exchange != nil else { return context.close(promise: nil) }
        do {
            switch unwrapInboundIn(data) {
            case .head(let head): try received(head)
            case .body(let bytes): try received(bytes)
            case .end: return finish()
            }
            deadline = .now() + timeout
        } catch { fail(error) }
    }

    private func received(_ head: HTTPResponseHead) throws {
        exchange?.head = head
        guard exchange?.isSent == true || head.status.code >= 300 else {
            throw HTTPFailure(.connection, "the server responded before it had the whole request")
        }
        let reply = HTTPReply(status: head.status, headers: head.headers, body: [])
        if let sink = exchange?.request.sink, try sink.accepts(reply) { exchange?.sink = sink }
    }

    private func received(_ bytes: ByteBuffer) throws {
        let position = exchange?.received ?? 0
        exchange?.received = position + bytes.readableBytes
        if let sink = exchange?.sink { return try sink.write(bytes, at: position) }
        if let limit = exchange?.request.maxResponseBytes, position + bytes.readableBytes > limit {
            throw HTTPFailure.tooLarge(limit: limit)
        }
        exchange?.collected.append(contentsOf: bytes.readableBytesView)
    }

    private func finish() {
        guard let head = exchange?.head, let done = exchange.take() else { return }
        let reply = HTTPReply(status: head.status, headers: head.headers, body: done.collected)
        // After an error, the server may not have read the rest of the request's body.
        let hasBody = done.request.upload != nil || !done.request.body.isEmpty
        let isReusable = head.isKeepAlive && (head.status.code < 300 || !hasBody)
        done.promise.succeed((reply, isReusable))
    }

    // MARK: Failures

    func channelInactive(context: ChannelHandlerContext) { connectionFailed(.closed) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Many servers close without close_notify. `channelInactive` follows.
        guard error as? NIOSSLError != .uncleanShutdown else { return }
        connectionFailed(HTTPFailure(error))
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        timer.take()?.cancel()
        exchange.take()?.promise.fail(HTTPFailure.closed)
    }

    private func connectionFailed(_ failure: HTTPFailure) {
        guard failure.kind == .connection, exchange?.head == nil else { return fail(failure) }
        fail(ClosedEarly(failure: failure))
    }

    private func fail(_ error: any Error) {
        let failed = exchange.take()
        channel.close(promise: nil)
        failed?.promise.fail(error)
    }

    private func restartTimer(_ delay: TimeAmount) {
        timer?.cancel()
        timeout = delay
        deadline = .now() + delay
        scheduleTimer()
    }

    /// Progress only moves `deadline`, which is cheaper than scheduling a task for each read.
    private func scheduleTimer() {
        let isUpload = exchange?.request.upload != nil
        let due = isUpload ? min(deadline, .now() + Self.fileCheckInterval) : deadline
        timer = channel.eventLoop.scheduleTask(deadline: due) { [self] in
            do { try exchange?.request.upload?.checkFiles() } catch { return fail(error) }
            guard deadline <= .now() else { return scheduleTimer() }
            fail(HTTPFailure(.timeout, "no progress for \(timeout.nanoseconds / 1_000_000) ms"))
        }
    }
}
