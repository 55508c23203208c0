import KafkaTLS
import NIOSSL

/// A connector's trust store and key store, as PEM, PKCS12 or JKS files.
public struct TLSStores: Sendable {
    /// The path of a key store or trust store, with its password.
    public struct Store: Sendable {
        let path: String
        let password: String

        /// Returns nil if the path is empty, which means that the store is not configured.
        public init?(_ path: String, password: String) {
            guard !path.isEmpty else { return nil }
            self.path = path
            self.password = password
        }
    }

    private let trusted: Store?
    private let own: Store?
    private let keyPassword: String

    /// - Parameters:
    ///   - trusted: the trust store; nil to use the system's trust roots.
    ///   - own: the key store; nil for a client without a certificate.
    public init(trusted: Store?, own: Store?, keyPassword: String) {
        self.trusted = trusted
        self.own = own
        self.keyPassword = keyPassword
    }

    /// Loads the stores and creates a TLS context.
    ///
    /// - Throws: `StoreError`, or the TLS library's error if it rejects their content.
    public func context() throws -> ClientTLS {
        let identity = try KeyStore(
            path: own?.path, password: own?.password,
            keyPassword: keyPassword.isEmpty ? nil : keyPassword)
        let trusted = try TrustStore(path: trusted?.path, password: trusted?.password)
        return try ClientTLS(.client(identity: identity, trusted: trusted), identity: identity)
    }
}
