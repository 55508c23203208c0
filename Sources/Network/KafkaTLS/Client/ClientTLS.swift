import NIOCore
import NIOSSL

/// Adds TLS to outgoing connections, through the public callbacks of NIOSSL (ADR 34). It verifies
/// certificates and selects keys as Java does.
///
/// Its NIOSSL contexts are private and trust no certificate, so only `PeerVerifier` can accept one.
public final class ClientTLS: Sendable {
    private let configuration: TLSConfiguration
    /// `nil` if the configuration turns verification off.
    private let verifier: PeerVerifier?
    private let keys: KeyStore?
    private let suites: [TLS13CipherSuite]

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
        let trial = try NIOSSLContext(configuration: configuration)
        if !suites.isEmpty { try trial.restrictTLS13(to: suites) }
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
        let reader = HandshakeReader()
        let result = HandshakeResult(removing: reader)
        let context = try makeContext(NIOLoopBound(reader, eventLoop: channel.eventLoop))
        let handler = try NIOSSLClientHandler(
            context: context, serverHostname: NIOSSLClientHandler.name(forHost: host),
            customVerificationCallback: { [verifier] chain, verdict in
                do {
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
        if let keys {
            configuration.keyLogCallback = { reader.value.captureSecret(in: $0) }
            configuration.sslContextCallback = { reader.value.selectKey(from: keys, $1) }
        }
        let context = try NIOSSLContext(configuration: configuration)
        if !suites.isEmpty { try context.restrictTLS13(to: suites) }
        return context
    }
}
