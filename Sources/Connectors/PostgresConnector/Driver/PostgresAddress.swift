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
    /// The path of the client's private key: PEM, DER if the name ends in `.pk8` or `.der`, or a
    /// PKCS12 store, which also has the certificate.
    var key: String?
    /// The password of an encrypted PEM private key or of a PKCS12 store.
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
    private var rootFile: String? { rootCertificate ?? Self.defaultFile("root.crt") }

    private static func defaultFile(_ name: String) -> String? {
        let path = NSHomeDirectory() + "/.postgresql/" + name
        return FileManager.default.fileExists(atPath: path) ? path : nil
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

    /// Loads the client's certificate and key; nil if neither is configured. As in the JDBC driver,
    /// a PKCS12 key overrides `sslcert`, and a missing half is read from its default file.
    func identity() throws(StoreError) -> KeyStore? {
        guard let configured = key ?? certificate else { return nil }
        let password = keyPassword?.text
        let isStore = [".p12", ".pfx"].contains { key?.lowercased().hasSuffix($0) == true }
        do throws(StoreError) {
            guard !isStore, let certificate = certificate ?? Self.defaultFile("postgresql.crt"),
                let key = key ?? Self.defaultFile("postgresql.pk8")
            else {
                return try KeyStore(.file(configured), password: password, keyPassword: password)
            }
            return key.hasSuffix(".pk8") || key.hasSuffix(".der")
                ? try KeyStore(certificateFile: certificate, derKeyFile: key)
                : try KeyStore(
                    .file(certificate), key: .file(key), password: nil, keyPassword: password)
        } catch {
            throw StoreError(
                "cannot load the client certificate: \(error). Set sslcert and sslkey to a "
                    + "certificate and its key, or sslkey and sslpassword to a PKCS12 store")
        }
    }
}
