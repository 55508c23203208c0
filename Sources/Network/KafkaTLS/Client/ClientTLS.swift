import NIOCore
import NIOSSL
import Synchronization

/// Adds TLS to outgoing connections, with only the public API of NIOSSL (ADR 34). It verifies
/// certificates and selects keys as Java does.
///
/// Its NIOSSL contexts are private and trust no certificate, so only `PeerVerifier` can accept one.
public final class ClientTLS: Sendable {
    /// Limits the TLS 1.3 suites that a context offers.
    package typealias SuiteRestriction =
        @Sendable (NIOSSLContext, [TLS13CipherSuite]) throws -> Void

    /// Set by a program that may call BoringSSL. Without it, clients offer all TLS 1.3 suites, and
    /// close the connection if the server selects one that is not allowed (ADR 30).
    package static let suiteRestriction = Mutex<SuiteRestriction?>(nil)

    private let configuration: TLSConfiguration
    /// `nil` if the configuration turns verification off.
    private let verifier: PeerVerifier?
    private let keys: KeyStore?
    private let suites: [TLS13CipherSuite]
    /// Whether the last failed handshake was due to a TLS 1.3 suite that is not allowed.
    private let avoidsTLS13 = Atomic(false)

    /// - Parameters:
    ///   - identity: the keys to select from; `nil` to always send the configuration's, if any.
    ///   - policy: the allowed versions and suites; `nil` for the configuration's.
    /// - Throws: NIOSSL's errors, also for a key that does not match its certificate.
    package init(
        _ configuration: TLSConfiguration, identity: KeyStore? = nil, policy: TLSPolicy? = nil
    ) throws {
        verifier = try PeerVerifier(configuration)
        keys = identity
        suites = policy?.tls13Restriction ?? []
        var configuration = configuration
        policy?.configure(&configuration)
        configuration.trustRoots = .certificates([])
        configuration.additionalTrustRoots = []
        // Unlike Java, NIOSSL would accept a certificate for the address to which a name resolves.
        if verifier != nil { configuration.certificateVerification = .noHostnameVerification }
        _ = try NIOSSLContext(configuration: configuration)
        if let identity {
            for key in identity.identities.dropFirst() {
                configuration.use(key)
                _ = try NIOSSLContext(configuration: configuration)
            }
            configuration.use(nil)
        }
        self.configuration = configuration
    }

    /// Adds the handlers for a connection to `host`, which is a name or an IP address. Call it on
    /// the channel's event loop.
    ///
    /// Later handlers receive a `CertificateFault` if the server's certificate is rejected.
    package func addHandlers(
        to channel: any Channel, host: String,
        position: ChannelPipeline.SynchronousOperations.Position = .last
    ) throws {
        let reader = HandshakeReader(
            allowing: suites, allowsTLS12: configuration.minimumTLSVersion == .tlsv12)
        let result = HandshakeResult(removing: reader) { [self] error in
            avoidsTLS13.store(error is UnlistedCipherSuite, ordering: .relaxed)
        }
        let context = try makeContext(NIOLoopBound(reader, eventLoop: channel.eventLoop))
        let handler = try NIOSSLClientHandler(
            context: context, serverHostname: NIOSSLClientHandler.name(forHost: host),
            customVerificationCallback: { [verifier] chain, verdict in
                do {
                    try reader.confirmSuite()
                    try verifier?.verify(chain.map { try $0.toDERBytes() }, of: .server, host: host)
                    verdict.succeed(.certificateVerified)
                } catch {
                    result.fail(error)
                    verdict.succeed(.failed)
                }
            })
        try channel.pipeline.syncOperations.addHandlers(
            [reader, handler, result], position: position)
    }

    /// Each connection has its own context, because these callbacks do not identify the connection.
    private func makeContext(_ reader: NIOLoopBound<HandshakeReader>) throws -> NIOSSLContext {
        var configuration = configuration
        if avoidsTLS13.load(ordering: .relaxed), configuration.minimumTLSVersion == .tlsv12 {
            configuration.maximumTLSVersion = .tlsv12
        }
        if let keys {
            configuration.keyLogCallback = { reader.value.captureSecret(in: $0) }
            configuration.sslContextCallback = { reader.value.selectKey(from: keys, $1) }
        }
        let context = try NIOSSLContext(configuration: configuration)
        if !suites.isEmpty { try Self.suiteRestriction.withLock { $0 }?(context, suites) }
        return context
    }
}
