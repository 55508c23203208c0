import KafkaSASL
import KafkaText

extension NetworkSettings {
    /// Applies `security.protocol`, `ssl.*` and `sasl.*`.
    ///
    /// - Throws: `invalidSetting`, including for features of Kafka's Java client that this one
    ///   lacks, such as custom login modules.
    mutating func applySecurity(_ properties: [String: String]) throws(ClientError) {
        let given = ClientProperties(values: properties)
        let name = given["security.protocol"]?.uppercased()
        guard let name else { return }
        guard let kind = SecurityProtocol(rawValue: name) else {
            throw given.reject(
                "security.protocol", "expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
        }
        tls = kind.isEncrypted ? try TLSSettings(given, base: tls ?? TLSSettings()) : nil
        sasl = kind.isAuthenticated ? try SaslSettings(given, known: sasl) : nil
    }
}

/// `security.protocol`
private enum SecurityProtocol: String {
    case plaintext = "PLAINTEXT"
    case ssl = "SSL"
    case saslPlaintext = "SASL_PLAINTEXT"
    case saslSSL = "SASL_SSL"

    var isEncrypted: Bool { self == .ssl || self == .saslSSL }
    var isAuthenticated: Bool { self == .saslPlaintext || self == .saslSSL }
}

extension TLSSettings {
    fileprivate init(_ given: ClientProperties, base: TLSSettings) throws(ClientError) {
        self = base
        trusted =
            Self.store(given, "ssl.truststore.location", inline: "ssl.truststore.certificates")
            ?? trusted
        if let password = given["ssl.truststore.password"] { trustedPassword = Secret(password) }
        if let password = given["ssl.keystore.password"] { keyStorePassword = Secret(password) }
        if let chain = Self.store(
            given, "ssl.keystore.location", inline: "ssl.keystore.certificate.chain")
        {
            certificateChain = chain
            // Without `ssl.keystore.key`, the store also contains the private key.
            privateKey = given["ssl.keystore.key"].map { .text(Secret($0)) } ?? chain
        }
        if let password = given["ssl.key.password"] { keyPassword = Secret(password) }
        switch given["ssl.endpoint.identification.algorithm"]?.lowercased() {
        case nil: break
        case "https": verifiesHostName = true
        case "": verifiesHostName = false
        default:
            throw given.reject(
                "ssl.endpoint.identification.algorithm",
                "expected https, or an empty value to disable host name verification")
        }
        try readHandshake(given)
    }

    private mutating func readHandshake(_ given: ClientProperties) throws(ClientError) {
        func list(_ key: String) -> [String]? {
            given[key].map { $0.split(separator: ",").map(\.javaTrimmed).filter { !$0.isEmpty } }
        }
        if let names = list("ssl.enabled.protocols") {
            allowsTLS12 = names.contains("TLSv1.2")
            allowsTLS13 = names.contains("TLSv1.3")
            guard allowsTLS12 || allowsTLS13 else {
                throw given.reject("ssl.enabled.protocols", "expected TLSv1.2, TLSv1.3 or both")
            }
        }
        cipherSuites = list("ssl.cipher.suites") ?? cipherSuites
        contextProtocol = given["ssl.protocol"] ?? contextProtocol
        for key in Self.javaKeys { javaProperties[key] = given[key] ?? javaProperties[key] }
        let factory = "ssl.engine.factory.class"
        let builtIn = ["", "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"]
        guard builtIn.contains(given[factory] ?? "") else {
            throw given.reject(
                factory, "Java classes cannot be loaded: set ssl.truststore.* and ssl.keystore.*")
        }
    }

    /// Returns the inline or file source of a store. A file's format is detected from its content,
    /// not from `ssl.*store.type`.
    private static func store(
        _ given: ClientProperties, _ location: String, inline: String
    ) -> PEM? {
        given[inline].map { .text(Secret($0)) } ?? given[location].map { .file($0) }
    }
}
