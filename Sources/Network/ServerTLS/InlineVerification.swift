internal import CNIOBoringSSL
import CertificateFormats
import KafkaTLS
import NIOSSL

/// Runs `PeerVerifier` in every handshake of a context, without suspending the handshake (ADR 34).
final class InlineVerification {
    /// The name or IP address that a client connects to.
    private final class Host {
        let name: String

        init(_ name: String) { self.name = name }
    }

    private let verifier: PeerVerifier

    init(_ verifier: PeerVerifier) { self.verifier = verifier }

    /// Sets the host that the server's certificate must match.
    static func expect(_ host: String, in handler: NIOSSLClientHandler) throws(StoreError) {
        Attachment.host.attach(Host(host), toConnection: try handler.handle())
    }

    /// Replaces the verification of `context`. Call it before the first connection.
    func install(in context: NIOSSLContext) throws(StoreError) {
        let handle = try context.handle()
        _ = Attachment.verifier.attach(self, toContext: handle)
        // If BoringSSL's own verification ever runs instead, it trusts nothing.
        guard let empty = X509_STORE_new() else {
            preconditionFailure("BoringSSL is out of memory")
        }
        SSL_CTX_set_cert_store(handle, empty)
        SSL_CTX_set_custom_verify(handle, SSL_CTX_get_verify_mode(handle)) { connection, alert in
            guard let connection, let context = SSL_get_SSL_CTX(connection),
                let owner = Attachment.verifier.object(ofContext: context) as? InlineVerification
            else { return ssl_verify_invalid }
            do throws(CertificateFault) { try owner.verify(connection) } catch {
                alert?.pointee = UInt8(error.alert)
                error.report()
                return ssl_verify_invalid
            }
            return ssl_verify_ok
        }
    }

    private func verify(_ connection: OpaquePointer) throws(CertificateFault) {
        try verifier.verify(
            contents(ofBuffers: SSL_get0_peer_certificates(connection)),
            of: SSL_is_server(connection) == 1 ? .client : .server,
            host: (Attachment.host.object(ofConnection: connection) as? Host)?.name)
    }
}

extension CertificateFault {
    /// The alert for the peer.
    fileprivate var alert: Int32 {
        switch self {
        case .untrusted: SSL_AD_UNKNOWN_CA
        case .expired: SSL_AD_CERTIFICATE_EXPIRED
        default: SSL_AD_BAD_CERTIFICATE
        }
    }

    /// Replaces the errors of the current handshake with this fault.
    fileprivate func report() {
        ERR_clear_error()
        let file = UnsafeRawPointer(Self.marker.utf8Start).assumingMemoryBound(to: CChar.self)
        ERR_put_error(Int32(ERR_LIB_SSL), 0, SSL_R_CERTIFICATE_VERIFY_FAILED, file, rawValue)
    }
}
