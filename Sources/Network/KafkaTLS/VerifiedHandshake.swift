import NIOCore
import NIOSSL

/// The verification state of one connection. Only its event loop uses it.
///
/// BoringSSL skips `PeerVerifier` if NIOSSL sets a verification callback of its own, and nothing
/// would then check the host name. Handlers therefore confirm that it ran before they pass any data
/// (ADR 34). NIOSSL omits that step if a client certificate is optional and none was sent.
final class VerifiedHandshake {
    /// The name or IP address that a client connects to.
    let host: String?
    /// Whether `PeerVerifier` has accepted the peer's certificate.
    var isVerified = false
    private let verifier: PeerVerifier
    /// The `SSL`, which is valid while its handler runs.
    private var connection: OpaquePointer?

    /// Returns `nil` if the context has no `PeerVerifier`, whose installation needs its handle.
    fileprivate init?(_ context: NIOSSLContext, host: String?) {
        guard let handle = try? context.handle(),
            let verifier = Attachment.verifier.object(ofContext: handle) as? PeerVerifier
        else { return nil }
        self.verifier = verifier
        self.host = host
    }

    /// If the handler's `SSL` cannot be found, `confirm` fails the handshake.
    fileprivate func attach(to handler: NIOSSLHandler) {
        connection = try? handler.handle()
        if let connection { Attachment.handshake.attach(self, toConnection: connection) }
    }

    fileprivate func confirm(
        _: NIOSSLCertificate, _ channel: any Channel
    ) -> EventLoopFuture<Void> {
        guard let connection, verifier.confirm(connection, isVerified: isVerified) else {
            return channel.eventLoop.makeFailedFuture(CertificateFault.notVerified)
        }
        return channel.eventLoop.makeSucceededVoidFuture()
    }
}

extension NIOSSLContext {
    /// Creates the handler for a connection to `host`, which is a name or an IP address. It may be
    /// `nil` only if this context does not verify host names.
    package func clientHandler(host: String?) throws -> NIOSSLClientHandler {
        let name = host.flatMap(NIOSSLClientHandler.name(forHost:))
        guard let handshake = VerifiedHandshake(self, host: host) else {
            return try NIOSSLClientHandler(context: self, serverHostname: name)
        }
        let handler = try NIOSSLClientHandler._makeSSLClientHandler(
            context: self, serverHostname: name,
            additionalPeerCertificateVerificationCallback: handshake.confirm)
        handshake.attach(to: handler)
        return handler
    }

    /// Creates the handler for an accepted connection.
    package func serverHandler() -> NIOSSLServerHandler {
        guard let handshake = VerifiedHandshake(self, host: nil) else {
            return NIOSSLServerHandler(context: self)
        }
        let handler = NIOSSLServerHandler._makeSSLServerHandler(
            context: self, additionalPeerCertificateVerificationCallback: handshake.confirm)
        handshake.attach(to: handler)
        return handler
    }
}
