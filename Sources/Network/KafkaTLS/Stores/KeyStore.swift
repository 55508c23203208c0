import CertificateFormats
public import NIOSSL

/// Private keys and their certificate chains (`ssl.keystore.*`).
public struct KeyStore: Sendable {
    /// One private key with its certificate chain.
    package struct Identity: Sendable {
        /// The certificate chain, starting with the key's own certificate.
        package let chain: [NIOSSLCertificate]
        package let privateKey: NIOSSLPrivateKey
        /// The parsed fields of the key's own certificate.
        package let leaf: X509Certificate
        /// The issuers of all certificates in the chain.
        let issuers: Set<X500Name>
    }

    /// How one of several keys is selected (`ssl.keymanager.algorithm`).
    public enum KeyManager: Sendable {
        /// In an order that depends only on the aliases.
        case sunX509
        /// In the store's order, preferring valid certificates that allow the use.
        case pkix

        /// - Parameter algorithm: the value of `ssl.keymanager.algorithm`; `nil` for the default.
        public init(algorithm: String?) {
            self = ["pkix", "newsunx509"].contains(algorithm?.lowercased()) ? .pkix : .sunX509
        }
    }

    /// The usable keys, in order of preference. It is never empty.
    package let identities: [Identity]
    let manager: KeyManager

    /// The certificate chain of the preferred key, starting with the key's own certificate.
    public var chain: [NIOSSLCertificate] { identities[0].chain }
    /// The preferred key.
    public var privateKey: NIOSSLPrivateKey { identities[0].privateKey }

    /// Loads a key store. Keys that NIOSSL cannot use are skipped if others remain.
    ///
    /// - Parameters:
    ///   - certificates: the chain, and the key unless `key` provides it.
    ///   - password: the password of a PKCS12, JKS or JCEKS store (`ssl.keystore.password`).
    ///   - keyPassword: the password of an encrypted PEM key, or of keys in a store that have their
    ///     own (`ssl.key.password`).
    public init(
        _ certificates: StoreSource, key: StoreSource? = nil, password: String?,
        keyPassword: String?, manager: KeyManager = .sunX509
    ) throws(StoreError) {
        self.manager = manager
        let name = certificates.name
        switch try StoreContents(of: certificates, password: password) {
        case .entries(let entries):
            var keys = entries.filter { $0.key != nil && !$0.chain.isEmpty }
            if manager == .sunX509 { keys = StoreEntry.inKeyManagerOrder(keys) }
            let usable = keys.filter { Self.problem(of: $0.chain[0]) == nil }
            guard let first = usable.first ?? keys.first else {
                throw StoreError("there is no private key with a certificate in \(name)")
            }
            try Self.checkKeyType(of: first.chain[0], name)
            let passwords = [keyPassword, password ?? ""].compactMap { $0.map(StorePassword.init) }
            identities = try usable.map { entry throws(StoreError) in
                try Identity(entry.chain, Self.privateKey(entry.key, passwords, name), name)
            }
        case .pem(let pem):
            var keyPEM = pem
            if let key {
                guard case .pem(let separate) = try StoreContents(of: key, password: password)
                else {
                    throw StoreError(
                        "a private key that is separate from its certificate must be in PEM format")
                }
                keyPEM = separate
            }
            let chain = try pem.certificates()
            try Self.checkKeyType(of: chain[0], name)
            identities = [try Identity(chain, Self.privateKey(in: keyPEM, keyPassword), name)]
        }
    }

    /// Loads a PEM certificate chain and an unencrypted DER private key from two files.
    package init(certificateFile: String, derKeyFile: String) throws(StoreError) {
        guard let key = try? NIOSSLPrivateKey(file: derKeyFile, format: .der) else {
            throw StoreError(
                "\(derKeyFile) cannot be read, or is not an unencrypted DER private key")
        }
        let chain = try StoreContents(of: .file(certificateFile), password: nil).certificates()
        identities = [try Identity(chain, key, certificateFile)]
        manager = .sunX509
    }

    private static func checkKeyType(of leaf: X509Certificate, _ name: String) throws(StoreError) {
        guard let problem = problem(of: leaf) else { return }
        throw StoreError("the key of \(leaf.subject.text) in \(name) \(problem)")
    }

    /// Returns why NIOSSL cannot use the certificate's key, with the remedy.
    private static func problem(of leaf: X509Certificate) -> String? {
        if let type = leaf.keyType.unsupportedName {
            return "has the type \(type), which Martlet's TLS library (NIOSSL) does not support. A "
                + "key cannot be converted: issue a new certificate for an RSA, EC (P-256, P-384 "
                + "or P-521) or Ed25519 key, for example with keytool -genkeypair -keyalg RSA or "
                + "openssl req -newkey rsa:2048"
        }
        guard leaf.keyType == .ec, !leaf.maySign else { return nil }
        return "lacks the key usage digitalSignature, which Martlet's TLS library (NIOSSL) "
            + "requires: reissue the certificate with that usage"
    }

    /// Decrypts `key` with the first password that fits.
    private static func privateKey(
        _ key: StoreEntry.Key?, _ passwords: [StorePassword], _ name: String
    ) throws(StoreError) -> NIOSSLPrivateKey {
        for password in passwords {
            guard let key, let bytes = try? password.decrypt(key) else { continue }
            guard let loaded = try? NIOSSLPrivateKey(bytes: bytes, format: .der) else {
                throw StoreError("the private key in \(name) is corrupt")
            }
            return loaded
        }
        throw StoreError("ssl.key.password does not decrypt the private key in \(name)")
    }

    private static func privateKey(
        in pem: PEM, _ password: String?
    ) throws(StoreError) -> NIOSSLPrivateKey {
        if password == nil, pem.text.contains("ENCRYPTED") {
            throw StoreError("the private key in \(pem.name) is encrypted: set ssl.key.password")
        }
        // BoringSSL supports fewer encryption schemes than Java.
        if let encrypted = try pem.encryptedKey() {
            return try privateKey(.encrypted(encrypted), [StorePassword(password ?? "")], pem.name)
        }
        do {
            return try NIOSSLPrivateKey(bytes: Array(pem.text.utf8), format: .pem) {
                (setPassword: ([UInt8]) -> Void) in setPassword(Array((password ?? "").utf8))
            }
        } catch {
            throw StoreError(
                pem.text.contains("ENCRYPTED")
                    ? "ssl.key.password does not decrypt the private key in \(pem.name)"
                    : "there is no valid private key in \(pem.name)")
        }
    }
}

extension KeyStore.Identity {
    /// - Parameter chain: at least one certificate.
    fileprivate init(
        _ chain: [X509Certificate], _ key: NIOSSLPrivateKey, _ name: String
    ) throws(StoreError) {
        self.init(
            chain: try NIOSSLCertificate.all(chain, in: name), privateKey: key, leaf: chain[0],
            issuers: Set(chain.map(\.issuer)))
    }
}
