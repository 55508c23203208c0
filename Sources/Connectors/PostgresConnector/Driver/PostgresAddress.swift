import Foundation
import KafkaSecurity
import KafkaTLS
import KafkaText
import NIOSSL

/// The address of a database, with the credentials and options for connecting to it.
struct PostgresAddress: Sendable {
    /// libpq's `sslmode`.
    enum Encryption: String, Sendable, CaseIterable, Codable {
        case disable, allow, prefer, require
        case verifyCA = "verify-ca"
        case verifyFull = "verify-full"

        var isRequested: Bool { self != .disable && self != .allow }
        var isRequired: Bool { isRequested && self != .prefer }
    }

    /// How the server's certificate is verified: the driver's `sslfactory`.
    enum Trust: Sendable { case bySSLMode, systemRoots, anyCertificate }

    /// The kind of server to connect to: the driver's `targetServerType`.
    enum Target: Sendable {
        case any, primary, secondary, preferPrimary, preferSecondary

        /// Whether a writable (true) or a read-only (false) server is sought; nil for either.
        var seeksPrimary: Bool? { self == .any ? nil : self == .primary || self == .preferPrimary }
        /// Whether another kind of server is used if none of the kind sought is available.
        var hasFallback: Bool { self == .preferPrimary || self == .preferSecondary }
    }

    var host: String
    var port: Int
    var database: String
    var user: String
    var password: Secret?
    var encryption = Encryption.prefer
    /// The paths of the PEM files with the trusted CA certificates and the client certificate.
    var rootCertificate: String?
    var certificate: String?
    /// The path of the client's private key: PEM, or DER if the name ends in `.pk8` or `.der`.
    var key: String?
    /// The password of an encrypted PEM private key.
    var keyPassword: Secret?
    var trust = Trust.bySSLMode
    var connectTimeoutSeconds: Int64 = 10
    /// The maximum wait for each response during startup and authentication; nil for no limit.
    var loginTimeoutSeconds: Int64? = 40
    /// The maximum wait for each response to a statement; nil for no limit.
    var socketTimeoutSeconds: Int64?
    var applicationName = "martlet"
    /// Additional parameters of the startup message.
    var parameters: [(String, String)] = []
    /// SQL statements to run on every new connection, except for replication connections.
    var initialStatements: String?
    /// The servers to try after `host`.
    var otherServers: [HostPort] = []
    /// Whether the servers are tried in random order.
    var balancesLoad = false
    var target = Target.any
    /// Whether the `readOnly` option makes all transactions read-only.
    var isReadOnly = false
    /// The config keys that set the user and the password, if driver options did.
    var userKey: String?
    var passwordKey: String?
    /// Whether errors include the server's detail and hint, which can quote whole rows.
    var reportsErrorDetail = true
    /// URL options that the driver does not define.
    var ignoredOptions: [String] = []

    /// All servers, in the configured order.
    var servers: [HostPort] { [HostPort(host: host, port: port)] + otherServers }

    /// How the server's certificate is verified.
    var verification: CertificateVerification {
        if trust == .anyCertificate { return .none }
        if encryption == .verifyFull { return .fullVerification }
        // As in libpq, sslmode=require verifies the chain if a root certificate is given.
        let verifiesChain =
            trust == .systemRoots || encryption == .verifyCA
            || (encryption == .require && rootCertificate != nil)
        return verifiesChain ? .noHostnameVerification : .none
    }

    /// The configured root certificate, or else the driver's default file if it exists.
    private var rootFile: String? {
        let fallback = NSHomeDirectory() + "/.postgresql/root.crt"
        return rootCertificate
            ?? (FileManager.default.fileExists(atPath: fallback) ? fallback : nil)
    }

    /// Creates the client's TLS context. Throws if a certificate or key cannot be loaded.
    func tls() throws -> ClientTLS {
        var roots: TrustStore?
        if trust == .bySSLMode, verification != .none {
            roots = try TrustStore(path: rootFile, password: nil)
        }
        var configuration = TLSConfiguration.client(identity: try identity(), trusted: roots)
        configuration.certificateVerification = verification
        return try ClientTLS(configuration)
    }

    private func identity() throws(StoreError) -> KeyStore? {
        guard let certificate, let key else { return nil }
        return key.hasSuffix(".pk8") || key.hasSuffix(".der")
            ? try KeyStore(certificateFile: certificate, derKeyFile: key)
            : try KeyStore(
                .file(certificate), key: .file(key), password: nil, keyPassword: keyPassword?.text)
    }
}
