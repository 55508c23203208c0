import KafkaText
import ClientCore
import ConnectWorkerCore
import KafkaTLS
import MartletClient
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

/// An HTTP request from one worker to another, sent over a new connection.
struct WorkerRequest: Sendable {
    static let signatureHeader = "X-Connect-Authorization"
    static let algorithmHeader = "X-Connect-Request-Signature-Algorithm"
    static let algorithm = "HmacSHA256"
    /// The headers that a forwarded request keeps.
    static let credentialHeaders = ["Authorization", signatureHeader, algorithmHeader]
    private static let patience = TimeAmount.seconds(90)

    var method: String
    /// `http://HOST:PORT/PATH`, or with `https`.
    var url: String
    var body: [UInt8] = []
    /// The body's signature with the group's session key (KIP-507).
    var signature: [UInt8]?
    /// The credential headers of the request that this one forwards.
    var credentials: [(String, String)] = []

    struct Answer: Sendable {
        var status: Int
        var location: String?
        var body: [UInt8]
    }

    /// Sends the request and returns the response, regardless of its status.
    ///
    /// - Parameter tls: the trust store and client identity for `https` URLs.
    /// - Throws: the error that prevented a response.
    func send(_ tls: TLSSettings) async throws -> Answer {
        let start = url.firstRange(of: "://")?.upperBound ?? url.startIndex
        let path = url[start...].drop { $0 != "/" }
        let address = try RESTAddress(String(url[..<path.startIndex]))
        // The context is not cached: these requests are rare, and certificate files can change.
        let encryption = try address.isEncrypted ? tls.makeContext() : nil
        var headers: HTTPHeaders = [
            "Host": "\(address.host):\(address.port)", "Connection": "close",
            "Accept": "application/json", "Content-Length": "\(body.count)",
        ]
        if !body.isEmpty { headers.add(name: "Content-Type", value: "application/json") }
        headers.add(contentsOf: credentials)
        if let signature {
            headers.add(name: Self.signatureHeader, value: Base64.encode(signature))
            headers.add(name: Self.algorithmHeader, value: Self.algorithm)
        }
        let head = HTTPRequestHead(
            version: .http1_1, method: HTTPMethod(rawValue: method),
            uri: path.isEmpty ? "/" : String(path), headers: headers)
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let answered = eventLoop.makePromise(of: Answer.self)
        let timeout = eventLoop.scheduleTask(in: Self.patience) {
            answered.fail(NoAnswer(description: "\(url) does not answer"))
        }
        answered.futureResult.whenComplete { _ in timeout.cancel() }
        ClientBootstrap(group: eventLoop).connectTimeout(.seconds(10))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let encryption {
                        try channel.pipeline.syncOperations.addHandler(
                            NIOSSLClientHandler(
                                context: encryption,
                                serverHostname: NIOSSLClientHandler.name(toAsk: address.host)))
                    }
                    try channel.pipeline.syncOperations.addHTTPClientHandlers()
                    try channel.pipeline.syncOperations.addHandler(AnswerReader(answered))
                }
            }
            .connect(host: address.host, port: address.port)
            .whenComplete { result in
                switch result {
                case .failure(let error):
                    answered.fail(NoAnswer(description: "\(url) cannot be reached: \(error)"))
                case .success(let channel):
                    answered.futureResult.whenComplete { _ in channel.close(promise: nil) }
                    channel.write(HTTPClientRequestPart.head(head), promise: nil)
                    channel.write(
                        HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: body))),
                        promise: nil)
                    channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
                }
            }
        return try await answered.futureResult.get()
    }

    struct NoAnswer: Error, CustomStringConvertible {
        let description: String
    }
}

/// Collects the response to one request.
private final class AnswerReader: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    /// Maximum size of a response body in bytes. Larger responses are rejected.
    private static let limit = 16 << 20
    private let answered: EventLoopPromise<WorkerRequest.Answer>
    private var answer = WorkerRequest.Answer(status: 0, body: [])

    init(_ answered: EventLoopPromise<WorkerRequest.Answer>) { self.answered = answered }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            answer.status = Int(head.status.code)
            answer.location = head.headers.first(name: "Location")
        case .body(let bytes):
            answer.body += bytes.readableBytesView
            if answer.body.count > Self.limit {
                answered.fail(WorkerRequest.NoAnswer(description: "the answer is too long"))
            }
        case .end: answered.succeed(answer)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        answered.fail(WorkerRequest.NoAnswer(description: "the worker has hung up"))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        answered.fail(WorkerRequest.NoAnswer(description: TLSFailure.name(of: error)))
        context.close(promise: nil)
    }
}
