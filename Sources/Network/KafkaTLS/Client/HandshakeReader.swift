import CertificateFormats
import KafkaText
import NIOCore
import NIOSSL

/// Reads from the server's handshake which certificates it accepts, because NIOSSL does not report
/// that. It precedes the NIOSSL handler, and changes no bytes.
final class HandshakeReader: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private var flight = ServerFlight()
    private var secret: [UInt8]?
    private var hasSelectedKey = false
    private var closed: EventLoopFuture<Void>?

    private var suite: TLS13CipherSuite? {
        TLS13CipherSuite.allCases.first { $0.id == flight.cipherSuite }
    }

    func handlerAdded(context: ChannelHandlerContext) { closed = context.channel.closeFuture }

    func handlerRemoved(context: ChannelHandlerContext) {
        flight = ServerFlight()
        secret = nil
        closed = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        flight.append(Array(buffer: unwrapInboundIn(data)))
        context.fireChannelRead(data)
    }

    /// Keeps the secret of the server's handshake messages. The other secrets of NIOSSL's key log
    /// are dropped, and nothing is logged.
    func captureSecret(in line: ByteBuffer) {
        let fields = line.readableBytesView.split { $0 <= UInt8(ascii: " ") }
        guard fields.count == 3, fields[0].elementsEqual("SERVER_HANDSHAKE_TRAFFIC_SECRET".utf8)
        else { return }
        secret = Hex.decode(fields[2])
    }

    /// Responds to the server's certificate request, which NIOSSL has already validated.
    func selectKey(
        from store: KeyStore, _ selection: EventLoopPromise<NIOSSLContextConfigurationOverride>
    ) {
        // NIOSSL repeats the call if bytes arrive before it resumes. After a second response, it
        // would report the end of the handshake twice.
        if hasSelectedKey, let closed {
            return closed.whenComplete { _ in selection.fail(ChannelError.ioOnClosedChannel) }
        }
        hasSelectedKey = true
        do {
            let keys = suite.flatMap { suite in secret.map { HandshakeKeys(suite, secret: $0) } }
            let request = try flight.certificateRequest(decrypt: keys?.decrypt)
            var changes = NIOSSLContextConfigurationOverride()
            if let identity = store.clientIdentity(for: request) {
                changes.certificateChain = identity.chain.map { .certificate($0) }
                changes.privateKey = .privateKey(identity.privateKey)
            }
            selection.succeed(changes)
        } catch {
            selection.fail(StoreError("cannot read the server's certificate request: \(error)"))
        }
    }
}
