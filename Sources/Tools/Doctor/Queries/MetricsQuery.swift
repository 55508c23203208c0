import MartletClient
import NIOCore
import NIOHTTP1
import NIOPosix

/// Queries a node's HTTP listener.
enum MetricsQuery {
    /// The reason the request failed.
    struct Refusal: Error {
        let reason: String
    }
    private static let patience = TimeAmount.seconds(10)

    /// Returns the response body of `http://host:port/path`.
    static func text(
        _ address: BrokerAddress, _ path: String = "/metrics"
    ) throws(Refusal) -> String {
        let group = MultiThreadedEventLoopGroup.singleton
        let answer = group.next().makePromise(of: String.self)
        let timeout = answer.futureResult.eventLoop.scheduleTask(in: patience) {
            answer.fail(Refusal(reason: "\(address) does not answer within 10 s"))
        }
        ClientBootstrap(group: answer.futureResult.eventLoop).connectTimeout(patience)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHTTPClientHandlers()
                    try channel.pipeline.syncOperations.addHandler(MetricsReader(answer))
                }
            }
            .connect(host: address.host, port: Int(address.port))
            .whenComplete { result in
                switch result {
                case .failure:
                    answer.fail(Refusal(reason: "\(address) cannot be connected to"))
                case .success(let channel):
                    answer.futureResult.whenComplete { _ in channel.close(promise: nil) }
                    let head = HTTPRequestHead(
                        version: .http1_1, method: .GET, uri: path,
                        headers: ["Host": "\(address)", "Connection": "close"])
                    channel.write(HTTPClientRequestPart.head(head), promise: nil)
                    channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
                }
            }
        defer { timeout.cancel() }
        do { return try answer.futureResult.wait() } catch {
            throw error as? Refusal ?? Refusal(reason: "\(address): \(error)")
        }
    }
}

/// Collects the response to one request.
private final class MetricsReader: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    private let answer: EventLoopPromise<String>
    private var text: [UInt8] = []

    init(_ answer: EventLoopPromise<String>) { self.answer = answer }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            if head.status != .ok {
                answer.fail(MetricsQuery.Refusal(reason: "the HTTP listener says \(head.status)"))
            }
        case .body(let bytes): text.append(contentsOf: bytes.readableBytesView)
        case .end: answer.succeed(String(decoding: text, as: UTF8.self))
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        answer.fail(MetricsQuery.Refusal(reason: "the HTTP listener hung up"))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        answer.fail(MetricsQuery.Refusal(reason: "no HTTP is spoken there (\(error))"))
        context.close(promise: nil)
    }
}
