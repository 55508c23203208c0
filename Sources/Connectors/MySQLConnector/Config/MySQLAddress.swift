import ChangeCapture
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

    init(host: String, _ values: KeyValues) {
        func store(_ key: String) -> (String?, HiddenText?) {
            (values.nonEmptyText(key), values.config[key + ".password"].map { HiddenText($0) })
        }
        self.host = host
        port = Int(values.number("database.port"))
        user = values.text("database.user") ?? ""
        password = HiddenText(values.config["database.password"] ?? "")
        let mode = values.text("database.ssl.mode")?.lowercased()
        encryption = Encryption.names.first { $0.name == mode }?.mode ?? .verifyIdentity
        retrievesPublicKey = values.flag("database.allowPublicKeyRetrieval")
        timeout = .milliseconds(values.number("connect.timeout.ms"))
        initialStatements = (values.text("database.initial.statements") ?? "")
            .replacing(";;", with: "\0").split(separator: ";")
            .map { String($0).replacing("\0", with: ";").javaTrimmed }.filter { !$0.isEmpty }
        keyStore = store("database.ssl.keystore")
        trustStore = store("database.ssl.truststore")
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
