import NIOCore
public import NIOSSL

extension TLSConfiguration {
    /// Returns the configuration of a client, which uses TLS 1.2 or later.
    ///
    /// - Parameters:
    ///   - identity: the client's certificate; `nil` for none.
    ///   - trusted: the trusted certificate authorities; `nil` for the system's.
    package static func client(
        identity: KeyStore? = nil, trusted: TrustStore? = nil, verifiesHostName: Bool = true
    ) -> TLSConfiguration {
        var configuration = makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        configuration.enableJavaAlgorithms()
        if !verifiesHostName { configuration.certificateVerification = .noHostnameVerification }
        if let trusted { configuration.trustRoots = .certificates(trusted.certificates) }
        configuration.use(identity?.identities[0])
        return configuration
    }

    /// Sets or removes the key and its certificates.
    mutating func use(_ identity: KeyStore.Identity?) {
        certificateChain = identity?.chain.map { .certificate($0) } ?? []
        privateKey = identity.map { .privateKey($0.privateKey) }
    }

    /// Returns the configuration of a server.
    ///
    /// - Parameter trusted: the authorities of client certificates; `nil` for the system's.
    package static func server(
        identity: KeyStore, trusted: TrustStore?, clients: ClientCertificates
    ) -> TLSConfiguration {
        var configuration = makeServerConfiguration(
            certificateChain: identity.chain.map { .certificate($0) },
            privateKey: .privateKey(identity.privateKey))
        configuration.certificateVerification = clients.verification
        configuration.enableJavaAlgorithms()
        if let trusted {
            configuration.trustRoots = .certificates(trusted.certificates)
            configuration.sendCANameList = trusted.nameListSize <= maxCANameBytes
        }
        return configuration
    }

    /// The maximum size of the CA names that a server sends. A larger list is omitted, because
    /// Java's clients reject handshake messages above 32 KiB.
    private static let maxCANameBytes = 32_000

    /// Adds P-521 and Ed25519 to BoringSSL's defaults. The signature schemes are in Java's order,
    /// by which a peer with several keys selects one.
    private mutating func enableJavaAlgorithms() {
        curves = [.x25519_MLKEM768, .x25519, .secp256r1, .secp384r1, .secp521r1]
        verifySignatureAlgorithms = [
            .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519,
            .rsaPssRsaeSha256, .rsaPssRsaeSha384, .rsaPssRsaeSha512, .rsaPkcs1Sha256,
            .rsaPkcs1Sha384, .rsaPkcs1Sha512, .rsaPkcs1Sha1,
        ]
    }
}

extension KeyStore {
    /// Loads a key store file. Returns `nil` if the path is `nil` or empty.
    package init?(path: String?, password: String?, keyPassword: String?) throws(StoreError) {
        guard let path, !path.isEmpty else { return nil }
        try self.init(.file(path), password: password, keyPassword: keyPassword)
    }
}

extension TrustStore {
    /// Loads a trust store file. Returns `nil` if the path is `nil` or empty.
    package init?(path: String?, password: String?) throws(StoreError) {
        guard let path, !path.isEmpty else { return nil }
        try self.init(.file(path), password: password)
    }
}

extension NIOSSLClientHandler {
    /// Returns the SNI name for `host`, or `nil` for an IP address, which is also checked against
    /// the certificate but is not valid in SNI.
    public static func name(forHost host: String) -> String? {
        (try? SocketAddress(ipAddress: host, port: 0)) == nil ? host : nil
    }
}
