internal import CNIOBoringSSL
import CertificateFormats
import Glibc
import NIOSSL

/// Selects the key for a handshake like Java's key managers.
///
/// The peer's signature schemes decide the key type, and the store's order the key of that type. A
/// client considers only chains from the authorities that the server names, and sends no
/// certificate if it has none. The type is immutable, and runs on any event loop.
final class KeySelector {
    private struct Candidate {
        let identity: KeyStore.Identity
        /// The `SSL_CREDENTIAL`, which the selector owns.
        let credential: OpaquePointer
    }

    private let candidates: [Candidate]
    private let manager: KeyStore.KeyManager

    /// - Throws: `StoreError` if a key does not match its certificate.
    init(_ store: KeyStore) throws {
        var candidates: [Candidate] = []
        do {
            for identity in store.identities {
                candidates.append(
                    Candidate(identity: identity, credential: try Self.credential(identity)))
            }
        } catch {
            for candidate in candidates { SSL_CREDENTIAL_free(candidate.credential) }
            throw error
        }
        self.candidates = candidates
        manager = store.manager
    }

    deinit { for candidate in candidates { SSL_CREDENTIAL_free(candidate.credential) } }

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
        if role == .server, candidates.count == 1 { return true }
        let authorities = role == .client ? Self.requestedAuthorities(connection) : []
        let accepted = candidates.filter {
            authorities.isEmpty || !$0.identity.issuers.isDisjoint(with: authorities)
        }
        var selected = Self.keyTypes(connection).flatMap { type in
            accepted.filter { $0.identity.leaf.keyType == type }
        }
        if manager == .pkix {
            selected.sort { Self.rank($0.identity, role) < Self.rank($1.identity, role) }
        }
        if role == .server, selected.isEmpty { return true }
        SSL_certs_clear(connection)
        return selected.allSatisfy { SSL_add1_credential(connection, $0.credential) == 1 }
    }

    /// Returns 0 for a suitable certificate, 1 for an expired one, and 2 for one for another use.
    private static func rank(_ identity: KeyStore.Identity, _ role: TLSRole) -> Int {
        guard identity.leaf.mayIdentify(role) else { return 2 }
        let (now, own) = (time(nil), identity.chain[0])
        return own.notValidBefore <= now && now <= own.notValidAfter ? 0 : 1
    }

    /// Returns the key types that the peer can verify, in its order of preference.
    private static func keyTypes(_ connection: OpaquePointer) -> [KeyType] {
        var schemes: UnsafePointer<UInt16>?
        let count = SSL_get0_peer_verify_algorithms(connection, &schemes)
        var seen: Set<KeyType> = []
        return UnsafeBufferPointer(start: schemes, count: count)
            .compactMap(KeyType.init(signatureScheme:)).filter { seen.insert($0).inserted }
    }

    private static func requestedAuthorities(_ connection: OpaquePointer) -> [X500Name] {
        let names = SSL_get0_server_requested_CAs(connection)
        return (0..<sk_CRYPTO_BUFFER_num(names)).compactMap { index in
            let name = sk_CRYPTO_BUFFER_value(names, index)
            let bytes = UnsafeBufferPointer(
                start: CRYPTO_BUFFER_data(name), count: CRYPTO_BUFFER_len(name))
            // BoringSSL has already failed the handshake if a name is not valid DER.
            return try? X500Name(ASN1Value(Array(bytes)))
        }
    }
}
