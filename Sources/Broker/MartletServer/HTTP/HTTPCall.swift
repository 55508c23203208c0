import KafkaTLS
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

/// The URL of an HTTP server.
public struct HTTPEndpoint: Equatable, Sendable, CustomStringConvertible {
    let isEncrypted: Bool
    let host: String
    let port: Int
    let path: String

    /// Parses `http://host:port/path` or its `https` form; `nil` for anything else.
    public init?(_ text: String) {
        let schemes = [("http://", false), ("https://", true)]
        guard let (scheme, isEncrypted) = schemes.first(where: { text.hasPrefix($0.0) }) else {
            return nil
        }
        self.isEncrypted = isEncrypted
        let rest = text.dropFirst(scheme.count)
        let authority = rest.prefix { $0 != "/" }
        let parts = authority.split(separator: ":", omittingEmptySubsequences: false)
        guard let host = parts.first, !host.isEmpty, parts.count <= 2 else { return nil }
        let number = parts.count == 2 ? UInt16(parts[1]) : isEncrypted ? 443 : 80
        guard let number, number > 0 else { return nil }
        self.host = String(host)
        port = Int(number)
        path = rest.count > authority.count ? String(rest.dropFirst(authority.count)) : "/"
    }

    public var description: String { "http\(isEncrypted ? "s" : "")://\(host):\(port)\(path)" }
}

/// One HTTP request on a dedicated connection.
final class HTTPCall: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    enum Request {
        case get
        case post([UInt8], type: String)
    }

    struct Refused: Error, CustomStringConvertible {
        let description: String
    }
    private static let patience = TimeAmount.seconds(10)
    /// The maximum size of a response body in bytes; a larger response fails the call.
    static let mostBytes = 1_048_576
    private let answered: EventLoopPromise<[UInt8]>
    private var body: [UInt8] = []

    private init(_ answered: EventLoopPromise<[UInt8]>) { self.answered = answered }

    /// Sends a request and returns the body of a 2xx response. With TLS, the server's certificate
    /// must be trusted by the system.
    static func send(
        _ request: Request, to endpoint: HTTPEndpoint, on eventLoop: any EventLoop
    ) -> EventLoopFuture<[UInt8]> {
        let answered = eventLoop.makePromise(of: [UInt8].self)
        let timeout = eventLoop.scheduleTask(in: patience) {
            answered.fail(Refused(description: "no answer within 10 s"))
        }
        ClientBootstrap(group: eventLoop).connectTimeout(patience)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    if endpoint.isEncrypted {
                        let context = try NIOSSLContext(configuration: .makeClientConfiguration())
                        try pipeline.addHandler(
                            NIOSSLClientHandler(
                                context: context,
                                serverHostname: NIOSSLClientHandler.name(toAsk: endpoint.host)))
                    }
                    try pipeline.addHTTPClientHandlers()
                    try pipeline.addHandler(HTTPCall(answered))
                }
            }
            .connect(host: endpoint.host, port: endpoint.port)
            .whenComplete { result in
                switch result {
                case .failure(let error): answered.fail(error)
                case .success(let channel):
                    answered.futureResult.whenComplete { _ in channel.close(promise: nil) }
                    write(request, to: endpoint, on: channel)
                }
            }
        answered.futureResult.whenComplete { _ in timeout.cancel() }
        return answered.futureResult
    }

    private static func write(
        _ request: Request, to endpoint: HTTPEndpoint, on channel: any Channel
    ) {
        var headers: HTTPHeaders = [
            "Host": "\(endpoint.host):\(endpoint.port)", "Connection": "close",
        ]
        var method = HTTPMethod.GET
        var body: [UInt8] = []
        if case .post(let bytes, let type) = request {
            method = .POST
            body = bytes
            headers.add(name: "Content-Type", value: type)
            headers.add(name: "Content-Length", value: "\(bytes.count)")
        }
        let head = HTTPRequestHead(
            version: .http1_1, method: method, uri: endpoint.path, headers: headers)
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        if !body.isEmpty {
            channel.write(
                HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: body))), promise: nil)
        }
        channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            if !(200..<300).contains(Int(head.status.code)) {
                answered.fail(Refused(description: "it answered \(head.status)"))
            }
        case .body(let bytes):
            body += bytes.readableBytesView
            if body.count > Self.mostBytes {
                answered.fail(Refused(description: "its answer is longer than 1 MiB"))
            }
        case .end: answered.succeed(body)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        answered.fail(Refused(description: "it closed the connection without an answer"))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        answered.fail(error)
        context.close(promise: nil)
    }
}
