import ConnectorNetwork
import MartletConnect

/// The keys for the server's address and credentials, which differ between connector classes.
protocol ServerKeys: Codable, Sendable {
    static var sourceClass: String { get }
    static var sinkClass: String { get }
    static var texts: [SettingText] { get }
    /// The keys that have no property.
    static var otherKeys: [PluginKey] { get }
    static var names: JMSServer.Keys { get }

    var url: String { get }
    var username: String { get }
    var password: HiddenText { get }

    /// Receives the whole config, to read keys whose names are not fixed.
    mutating func take(_ config: [String: String])

    /// Returns the validation errors, each with its key.
    func check() -> [(key: String, error: String)]
}

extension ServerKeys {
    static var otherKeys: [PluginKey] { [] }

    mutating func take(_ config: [String: String]) {}

    func checkURL() -> [(key: String, error: String)] {
        guard JMSURL(url) == nil else { return [] }
        return [
            (
                Self.names.url,
                "Invalid value \(url) for configuration \(Self.names.url): expected an AMQP 1.0 "
                    + "URL (amqp://host:5672 or amqps://host:5671), a STOMP URL (tcp://host:61613 "
                    + "or ssl://host:61614), or several URLs of one protocol, as in "
                    + "failover:(amqp://one:5672,amqp://two:5672)"
            )
        ]
    }
}

extension SettingText {
    /// The documentation of the URL key.
    fileprivate static let url =
        "The URL of the message broker: amqp://host:5672 for AMQP 1.0, tcp://host:61613 for STOMP, "
        + "amqps:// or ssl:// for TLS, or several URLs in failover:(…)."
}

/// Keys of the connectors for ActiveMQ.
struct ActiveMQKeys: ServerKeys {
    static let sourceClass = "io.confluent.connect.activemq.ActiveMQSourceConnector"
    static let sinkClass = "io.confluent.connect.jms.ActiveMqSinkConnector"
    static let names = JMSServer.Keys(
        url: "activemq.url", username: "activemq.username", password: "activemq.password")

    let url: String
    let username: String
    let password: HiddenText

    enum CodingKeys: String, CodingKey {
        case url = "activemq.url"
        case username = "activemq.username"
        case password = "activemq.password"
    }
    static let texts: [SettingText] = [
        .init(
            "activemq.url", allowed: .nonEmptyString, SettingText.url),
        .init(
            "activemq.username", default: "",
            "The username to authenticate with. Empty to connect anonymously."),
        .init("activemq.password", default: "", "The password of activemq.username."),
    ]

    func check() -> [(key: String, error: String)] { checkURL() }
}

/// Keys of the generic JMS connectors, which identify the server by its Java classes.
struct JNDIKeys: ServerKeys {
    static let sourceClass = "io.confluent.connect.jms.JmsSourceConnector"
    static let sinkClass = "io.confluent.connect.jms.JmsSinkConnector"
    static let names = JMSServer.Keys(
        url: "java.naming.provider.url", username: "java.naming.security.principal",
        password: "java.naming.security.credentials")

    private(set) var url: String
    let factory: String
    let username: String
    let password: HiddenText

    enum CodingKeys: String, CodingKey {
        case url = "java.naming.provider.url"
        case factory = "java.naming.factory.initial"
        case username = "java.naming.security.principal"
        case password = "java.naming.security.credentials"
    }
    static let texts: [SettingText] = [
        .init("java.naming.provider.url", default: "", SettingText.url),
        .init(
            "java.naming.factory.initial",
            default: "org.apache.activemq.jndi.ActiveMQInitialContextFactory",
            "The JNDI context factory class, which identifies the kind of broker: ActiveMQ, "
                + "Artemis or Qpid."
        ),
        .init(
            "java.naming.security.principal", default: "",
            "The username to authenticate with. Empty to connect anonymously."),
        .init(
            "java.naming.security.credentials", default: "",
            "The password of java.naming.security.principal."),
    ]

    private static let factoryNameKey = TypedKey(
        "connection.factory.name", .string, default: "ConnectionFactory",
        olderNames: ["jndi.connection.factory"],
        "The name of the connection factory, which selects a connectionfactory.NAME key.")

    static let otherKeys: [PluginKey] = [
        factoryNameKey.untyped,
        PluginKey(
            "connectionfactory.*", .string, default: nil,
            "The URL of a connection factory, which replaces java.naming.provider.url."),
        .irrelevant("java.naming.factory.url.pkgs", "It names Java packages."),
        .unsupported(
            "java.naming.security.protocol", instead: "Use an amqps:// or ssl:// URL for TLS"),
        .unsupported(
            "java.naming.security.authentication", accepts: ["none", "simple"],
            instead: "Authenticate with a username and password, or with a TLS certificate"),
    ]

    /// Reads Qpid's URL, which is keyed by the factory name: `connectionfactory.NAME`.
    mutating func take(_ config: [String: String]) {
        let prefix = "connectionfactory."
        let name = Self.factoryNameKey.verbatim(in: config)
        let others = config.keys.filter { $0.hasPrefix(prefix) }
        let only = others.count == 1 ? others.first : nil
        if let found = config[prefix + name] ?? only.flatMap({ config[$0] }) { url = found }
    }

    func check() -> [(key: String, error: String)] {
        guard ["activemq", "qpid"].contains(where: factory.lowercased().contains) else {
            return [
                (
                    "java.naming.factory.initial",
                    "Invalid value \(factory) for configuration java.naming.factory.initial: only "
                        + "brokers that support AMQP 1.0 or STOMP can be used. Set "
                        + "org.apache.qpid.jms.jndi.JmsInitialContextFactory for AMQP 1.0, or "
                        + "org.apache.activemq.jndi.ActiveMQInitialContextFactory for ActiveMQ"
                )
            ]
        }
        return checkURL()
    }
}

/// The TLS keys, named as in Kafka's clients.
struct TLSKeys: Codable, Sendable {
    let trustStore: String
    let trustStorePassword: HiddenText
    let keyStore: String
    let keyStorePassword: HiddenText
    let keyPassword: HiddenText

    enum CodingKeys: String, CodingKey {
        case trustStore = "ssl.truststore.location"
        case trustStorePassword = "ssl.truststore.password"
        case keyStore = "ssl.keystore.location"
        case keyStorePassword = "ssl.keystore.password"
        case keyPassword = "ssl.key.password"
    }
    static let texts: [SettingText] = [
        .init(
            "ssl.truststore.location", default: "",
            "The trust store file, in PEM, PKCS12 or JKS format. Defaults to the system's trusted "
                + "certificates."
        ),
        .init("ssl.truststore.password", default: "", "The password of the trust store."),
        .init(
            "ssl.keystore.location", default: "",
            "The key store file with the client's certificate and private key, in PEM, PKCS12 or "
                + "JKS format."
        ),
        .init("ssl.keystore.password", default: "", "The password of the key store."),
        .init(
            "ssl.key.password", default: "",
            "The password of the private key, if it differs from the key store's password."),
    ]

    var stores: TLSStores {
        TLSStores(
            trusted: .init(trustStore, password: trustStorePassword.text),
            own: .init(keyStore, password: keyStorePassword.text), keyPassword: keyPassword.text)
    }
}
