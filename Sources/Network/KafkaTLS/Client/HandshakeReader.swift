import CertificateFormats
import KafkaText
import NIOCore
import NIOSSL

/// The error of a handshake in which the server selected a TLS 1.3 suite that is not allowed.
package struct UnlistedCipherSuite: Error, CustomStringConvertible {
    let suite: TLS13CipherSuite
    /// Whether the next connection uses TLS 1.2, and may therefore succeed.
    package let isRetriable: Bool

    package var description: String {
        "the server selected \(suite.rawValue), which is not in ssl.cipher.suites: add it, or "
            + "disable it on the server"
    }
}

/// Reads two things from the server's handshake that NIOSSL does not report: the cipher suite, and
/// the certificates that the server accepts. It precedes the NIOSSL handler, and changes no bytes.
final class HandshakeReader: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private let suites: [TLS13CipherSuite]
    private let allowsTLS12: Bool
    private var flight = ServerFlight()
    private var secret: [UInt8]?
    private var hasSelectedKey = false
    private var closed: EventLoopFuture<Void>?

    /// - Parameter suites: the allowed suites of TLS 1.3; empty for all.
    init(allowing suites: [TLS13CipherSuite], allowsTLS12: Bool) {
        self.suites = suites
        self.allowsTLS12 = allowsTLS12
    }

    private var suite: TLS13CipherSuite? {
        TLS13CipherSuite.allCases.first { $0.id == flight.cipherSuite }
    }

    func handlerAdded(context: ChannelHandlerContext) { closed = context.channel.closeFuture }

    func handlerRemoved(context: ChannelHandlerContext) {
        (flight, secret, closed) = (ServerFlight(), nil, nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        flight.append(Array(buffer: unwrapInboundIn(data)))
        if let suite, !suites.isEmpty, !suites.contains(suite) {
            context.fireErrorCaught(UnlistedCipherSuite(suite: suite, isRetriable: allowsTLS12))
            return context.close(promise: nil)
        }
        context.fireChannelRead(data)
    }

    /// Throws if the suite is restricted and has not been checked, although NIOSSL has accepted it.
    func confirmSuite() throws {
        guard suites.isEmpty || flight.cipherSuite != nil else { throw FormatError.malformed }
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
