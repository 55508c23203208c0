import NIOCore
import NIOHTTP1
import NIOSSL

/// Collects the responses on a connection that has at most one request in flight.
final class ResponseReader: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias Response = (head: HTTPResponseHead, body: [UInt8])

    private var pending: EventLoopPromise<Response>?
    private var head: HTTPResponseHead?
    private var body: [UInt8] = []
    private var limit = 0

    /// Returns the next response, which fails if its body exceeds `limit` bytes.
    func expect(on loop: any EventLoop, limit: Int) -> EventLoopFuture<Response> {
        let promise = loop.makePromise(of: Response.self)
        pending = promise
        self.limit = limit
        return promise.futureResult
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard pending != nil else { return context.close(promise: nil) }
        switch unwrapInboundIn(data) {
        case .head(let head): self.head = head
        case .body(let bytes):
            body += bytes.readableBytesView
            if body.count > limit {
                errorCaught(context: context, error: HTTPFailure.tooLarge(limit: limit))
            }
        case .end:
            guard let head = head.take() else { return }
            let response = (head, body)
            body = []
            pending.take()?.succeed(response)
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent, pending == nil { context.close(promise: nil) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        pending.take()?.fail(HTTPFailure.closed)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Ignore an unclean TLS shutdown: many servers end a response without close_notify.
        guard error as? NIOSSLError != .uncleanShutdown else { return }
        pending.take()?.fail(error)
        context.close(promise: nil)
    }
}
