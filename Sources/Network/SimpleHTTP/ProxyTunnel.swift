import NIOCore

/// Requests a tunnel from an HTTP proxy with CONNECT (RFC 9110, section 9.3.6), and removes itself
/// from the pipeline once the tunnel is open.
final class ProxyTunnel: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    /// The maximum size of the proxy's status line and headers in bytes.
    private static let headLimit = 16_384

    private var opened: EventLoopPromise<Void>?
    private var head: [UInt8] = []

    private init(_ opened: EventLoopPromise<Void>) { self.opened = opened }

    /// Opens a tunnel to `host:port`. Must be called on the channel's event loop.
    static func open(to authority: String, on channel: any Channel) -> EventLoopFuture<Void> {
        let opened = channel.eventLoop.makePromise(of: Void.self)
        do {
            try channel.pipeline.syncOperations.addHandler(ProxyTunnel(opened))
            let request = "CONNECT \(authority) HTTP/1.1\r\nHost: \(authority)\r\n\r\n"
            channel.writeAndFlush(ByteBuffer(string: request)).cascadeFailure(to: opened)
        } catch { opened.fail(error) }
        return opened.futureResult
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        head += unwrapInboundIn(data).readableBytesView
        guard head.contains(Array("\r\n\r\n".utf8)) else {
            if head.count > Self.headLimit { fail(HTTPFailure.tooLarge(limit: Self.headLimit)) }
            return
        }
        let line = String(decoding: head.prefix(200).prefix { $0 >= 0x20 }, as: UTF8.self)
        guard line.starts(with: /HTTP\/1\.[01] 2[0-9][0-9]/) else {
            return fail(HTTPFailure(.status, "the proxy responded to CONNECT with \(line)"))
        }
        context.pipeline.syncOperations.removeHandler(context: context, promise: opened.take())
    }

    func channelInactive(context: ChannelHandlerContext) { fail(HTTPFailure.closed) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { fail(error) }

    private func fail(_ error: any Error) { opened.take()?.fail(error) }
}
