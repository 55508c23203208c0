internal import CNIOBoringSSL
import CertificateFormats
import KafkaTLS
import NIOSSL

/// Passes the keys that `KeyStore` selects for a handshake to BoringSSL. A client sends no
/// certificate if none suits. The type is immutable, and runs on any event loop.
final class KeySelector {
    private let store: KeyStore
    /// The `SSL_CREDENTIAL` of each key, which the selector owns.
    private var credentials: [OpaquePointer] = []

    /// - Throws: `StoreError` if a key does not match its certificate.
    init(_ store: KeyStore) throws {
        self.store = store
        for identity in store.identities { credentials.append(try Self.credential(identity)) }
    }

    deinit { for credential in credentials { SSL_CREDENTIAL_free(credential) } }

    private static func credential(_ identity: KeyStore.Identity) throws -> OpaquePointer {
        let key = try identity.privateKey.handle()
        let chain = try identity.chain.map { try $0.toDERBytes() }
            .map { CRYPTO_BUFFER_new($0, $0.count, nil) }
        defer { for buffer in chain { CRYPTO_BUFFER_free(buffer) } }
        guard let credential = SSL_CREDENTIAL_new_x509() else {
            preconditionFailure("BoringSSL is out of memory")
        }
        guard SSL_CREDENTIAL_set1_cert_chain(credential, chain, chain.count) == 1,
            SSL_CREDENTIAL_set1_private_key(credential, key) == 1
        else {
            SSL_CREDENTIAL_free(credential)
            ERR_clear_error()
            throw StoreError(
                "the private key does not match the certificate of \(identity.leaf.subject.text): "
                    + "a chain must start with the key's own certificate")
        }
        return credential
    }

    /// Lets the selector choose the keys of `context`. Call it before the first connection.
    func install(in context: NIOSSLContext) throws(StoreError) {
        let handle = try context.handle()
        SSL_CTX_set_cert_cb(
            handle,
            { connection, argument in
                guard let connection, let argument else { return 0 }
                let selector = Unmanaged<KeySelector>.fromOpaque(argument).takeUnretainedValue()
                return selector.configure(connection) ? 1 : 0
            }, Attachment.selector.attach(self, toContext: handle))
    }

    /// Offers the suitable keys to BoringSSL, which takes the first that the peer supports.
    private func configure(_ connection: OpaquePointer) -> Bool {
        let role: TLSRole = SSL_is_server(connection) == 1 ? .server : .client
        // The context already has the preferred key.
        if role == .server, credentials.count == 1 { return true }
        var schemes: UnsafePointer<UInt16>?
        let count = SSL_get0_peer_verify_algorithms(connection, &schemes)
        let names = role == .client ? SSL_get0_server_requested_CAs(connection) : nil
        let request = CertificateRequest(
            schemes: Array(UnsafeBufferPointer(start: schemes, count: count)),
            authorities: contents(ofBuffers: names))
        let selected = store.candidates(for: request, as: role)
        if role == .server, selected.isEmpty { return true }
        SSL_certs_clear(connection)
        return selected.allSatisfy { SSL_add1_credential(connection, credentials[$0]) == 1 }
    }
}
