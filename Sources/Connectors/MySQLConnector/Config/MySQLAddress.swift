import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaTLS
import KafkaText
import NIOSSL

/// The settings of a connection.
struct MySQLAddress: Sendable {
    /// `database.ssl.mode`
    enum Encryption: Sendable {
        case disabled, preferred, required, verifyCA, verifyIdentity

        /// MySQL's names, followed by MariaDB's.
        static let names: [(name: String, mode: Encryption)] = [
            ("disabled", .disabled), ("preferred", .preferred), ("required", .required),
            ("verify_ca", .verifyCA), ("verify_identity", .verifyIdentity), ("disable", .disabled),
            ("trust", .required), ("verify-ca", .verifyCA), ("verify-full", .verifyIdentity),
        ]
    }

    let host: String
    let port: Int
    let user: String
    let password: HiddenText
    let encryption: Encryption
    let retrievesPublicKey: Bool
    let timeout: Duration
    let initialStatements: [String]
    private let keyStore: (path: String?, password: HiddenText?)
    private let trustStore: (path: String?, password: HiddenText?)

    init(host: String, _ values: PluginConfig, _ dialect: CaptureDialect) {
        func store(_ keys: MySQLKeys.Store) -> (String?, HiddenText?) {
            let password = keys.password.given(in: values.properties)
            return (values.nonEmpty(keys.file), password.map { HiddenText($0) })
        }
        self.host = host
        port = Int(values[MySQLKeys.databasePort])
        user = values[MySQLKeys.databaseUser]
        password = HiddenText(MySQLKeys.databasePassword.verbatim(in: values.properties))
        let mode = values[MySQLKeys.sslMode(dialect)].lowercased()
        encryption = Encryption.names.first { $0.name == mode }?.mode ?? .verifyIdentity
        retrievesPublicKey = values[MySQLKeys.databaseAllowPublicKeyRetrieval]
        timeout = .milliseconds(values[MySQLKeys.connectTimeoutMs])
        initialStatements = (values[MySQLKeys.databaseInitialStatements] ?? "")
            .replacing(";;", with: "\0").split(separator: ";")
            .map { String($0).replacing("\0", with: ";").javaTrimmed }.filter { !$0.isEmpty }
        keyStore = store(MySQLKeys.keyStore)
        trustStore = store(MySQLKeys.trustStore)
    }

    /// Loads the stores and creates a TLS context.
    func tls() throws -> ClientTLS {
        let identity = try KeyStore(
            path: keyStore.path, password: keyStore.password?.text, keyPassword: nil)
        let verifies = encryption == .verifyCA || encryption == .verifyIdentity
        let trusted =
            verifies
            ? try TrustStore(path: trustStore.path, password: trustStore.password?.text) : nil
        var configuration = TLSConfiguration.client(
            identity: identity, trusted: trusted, verifiesHostName: encryption == .verifyIdentity)
        if !verifies { configuration.certificateVerification = .none }
        return try ClientTLS(configuration, identity: identity)
    }
}
