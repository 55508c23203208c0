import BrokerCore
import KafkaConfig
import KafkaSecurity

/// Rejects configs that name custom Java classes for authentication or for building principals.
/// Apache Kafka's own classes are accepted, because Martlet implements their behavior.
enum SecurityPlugIns {
    private static let package = "org.apache.kafka.common.security."

    /// Checks that no custom principal builder, SSL engine factory or security provider is
    /// configured, with or without a listener prefix.
    ///
    /// - Throws: `NodeError` with the key, its value and the remedy.
    static func check(_ config: BrokerConfig) throws(NodeError) {
        for key in config.staticConfigs.names.sorted() {
            let value = config.value(named: key)?.text
            switch BrokerConfigs.listenerBaseName(key) ?? key {
            case "principal.builder.class":
                try require(
                    key, value, in: ["authenticator.DefaultKafkaPrincipalBuilder"],
                    "ACLs would be checked against different principals",
                    "ssl.principal.mapping.rules")
            case "ssl.engine.factory.class":
                try require(
                    key, value, in: ["ssl.DefaultSslEngineFactory"],
                    "its certificate checks would be skipped", "ssl.keystore.* and ssl.truststore.*"
                )
            case "security.providers":
                try require(
                    key, value, in: [], "its algorithms and checks would be skipped",
                    "ssl.cipher.suites to restrict the algorithms")
            default: continue
            }
        }
    }

    /// Checks that no custom Java class is configured to authenticate clients with `mechanism`.
    ///
    /// - Throws: `NodeError` with the key, its value and the remedy.
    static func checkServer(
        _ mechanism: SaslServerMechanism, _ values: MechanismValues
    ) throws(NodeError) {
        let handlers =
            switch mechanism {
            case .plain: ["plain.internals.PlainServerCallbackHandler"]
            case .scramSHA256, .scramSHA512: ["scram.internals.ScramServerCallbackHandler"]
            case .gssapi: ["authenticator.SaslServerCallbackHandler"]
            case .oauthBearer:
                ["", ".secured"].map { "oauthbearer\($0).OAuthBearerValidatorCallbackHandler" }
            }
        var builtIn = [(ConfigKey.saslServerCallbackHandlerClass, handlers), loginClasses]
        if mechanism == .oauthBearer {
            builtIn.append(
                (
                    .saslOauthbearerJwtValidatorClass,
                    ["oauthbearer.DefaultJwtValidator", "oauthbearer.BrokerJwtValidator"]
                ))
        }
        let alternative =
            mechanism == .oauthBearer ? "sasl.oauthbearer.*" : values.prefix + "sasl.jaas.config"
        for (key, classes) in builtIn {
            try require(
                values.source(of: key.name), values.text(key), in: classes,
                "clients would be authenticated differently", alternative)
        }
    }

    private static let loginClasses = (
        ConfigKey.saslLoginClass,
        [
            "authenticator.DefaultLogin", "kerberos.KerberosLogin",
            "oauthbearer.internals.OAuthBearerRefreshingLogin",
        ]
    )

    private static func require(
        _ key: String, _ value: String?, in classes: [String], _ consequence: String,
        _ alternative: String
    ) throws(NodeError) {
        guard let value, !value.isEmpty, !classes.contains(where: { package + $0 == value }) else {
            return
        }
        throw NodeError(
            "\(key) is set to \(value), but custom Java classes are not supported: "
                + "\(consequence). Remove \(key) from the configuration, and use \(alternative)")
    }
}
