import NIOCore
import NIOTLS

/// Replaces the errors of a failed handshake with their cause, which NIOSSL does not pass on. It
/// follows the NIOSSL handler, and leaves the pipeline once the handshake has succeeded.
final class HandshakeResult: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer

    private let reader: HandshakeReader
    private var cause: (any Error)?

    init(removing reader: HandshakeReader) { self.reader = reader }

    /// Records why the handshake fails, unless a cause is already known.
    func fail(_ error: any Error) { cause = cause ?? error }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        fail(error)
        context.fireErrorCaught(cause ?? error)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        context.write(data).assumeIsolated().whenComplete { [self] result in
            promise?.completeWith(result.mapError { cause ?? $0 })
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        context.fireUserInboundEventTriggered(event)
        guard case TLSUserEvent.handshakeCompleted = event else { return }
        context.pipeline.syncOperations.removeHandler(reader, promise: nil)
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }
}
