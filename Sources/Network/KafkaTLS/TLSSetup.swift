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
        if !verifiesHostName { configuration.certificateVerification = .noHostnameVerification }
        if let trusted { configuration.trustRoots = .certificates(trusted.certificates) }
        if let identity {
            configuration.certificateChain = identity.chain.map { .certificate($0) }
            configuration.privateKey = .privateKey(identity.privateKey)
        }
        return configuration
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
        if let trusted { configuration.trustRoots = .certificates(trusted.certificates) }
        return configuration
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
    /// Creates the handler for a connection to `host`, which is a name or an IP address.
    package convenience init(context: NIOSSLContext, host: String) throws {
        try self.init(context: context, serverHostname: Self.name(forHost: host))
    }

    /// Returns the SNI name for `host`, or `nil` for an IP address, which is also checked against
    /// the certificate but is not valid in SNI.
    public static func name(forHost host: String) -> String? {
        (try? SocketAddress(ipAddress: host, port: 0)) == nil ? host : nil
    }
}
