import ConnectorNetwork
import MartletConnect
import MessagingWire

/// The configuration keys of the MQTT source.
struct MQTTSettings: ConnectorSettings {
    var servers: [String]
    var topics: [String]
    var topic: String
    var qos: Int32
    var isCleanSession: Bool
    var username: String
    var password: HiddenText
    var connectSeconds: Int32
    var keepAliveSeconds: Int32
    var trustStore: String
    var trustStorePassword: HiddenText
    var keyStore: String
    var keyStorePassword: HiddenText
    var keyPassword: HiddenText

    enum CodingKeys: String, CodingKey {
        case servers = "mqtt.server.uri"
        case topics = "mqtt.topics"
        case topic = "kafka.topic"
        case qos = "mqtt.qos"
        case isCleanSession = "mqtt.clean.session.enabled"
        case username = "mqtt.username"
        case password = "mqtt.password"
        case connectSeconds = "mqtt.connect.timeout.seconds"
        case keepAliveSeconds = "mqtt.keepalive.interval.seconds"
        case trustStore = "mqtt.ssl.trust.store.path"
        case trustStorePassword = "mqtt.ssl.trust.store.password"
        case keyStore = "mqtt.ssl.key.store.path"
        case keyStorePassword = "mqtt.ssl.key.store.password"
        case keyPassword = "mqtt.ssl.key.password"
    }

    static let otherKeys: [PluginKey] = [
        .confluentLicense,
        .irrelevant("records.buffer.*", "Messages are read from the server as Kafka accepts them."),
        .irrelevant("max.retry.time.ms", "A lost connection is retried without a time limit."),
    ]

    static let documentation: [SettingText] = [
        .init(
            "mqtt.server.uri",
            "The MQTT servers to try, in order: tcp://host:1883, or ssl://host:8883 for TLS."),
        .init(
            "mqtt.topics",
            "The MQTT topic filters to subscribe to; + matches one level and # all remaining "
                + "levels. $share/GROUP/TOPIC is a shared subscription."
        ),
        .init(
            "kafka.topic", default: "mqtt", allowed: .nonEmptyString, "The Kafka topic to write to."
        ),
        .init(
            "mqtt.qos", default: "0", allowed: .between(0, 2),
            "The MQTT quality of service. With 0, messages can be lost; with 1 or 2, they are "
                + "acknowledged after they are written to Kafka."
        ),
        .init(
            "mqtt.clean.session.enabled", default: "true",
            "Whether to start a clean session. If false, the server retains messages while the "
                + "connector is offline."
        ),
        .init(
            "mqtt.username", default: "",
            "The username to authenticate with. Empty to connect anonymously."),
        .init("mqtt.password", default: "", "The password of mqtt.username."),
        .init(
            "mqtt.connect.timeout.seconds", default: "30", allowed: .between(1, 3600),
            "The maximum time in seconds to wait for a server to accept the connection."),
        .init(
            "mqtt.keepalive.interval.seconds", default: "60", allowed: .between(1, 65_535),
            "The interval in seconds between keep-alive pings on an idle connection."),
        .init(
            "mqtt.ssl.trust.store.path", default: "",
            "The trust store file, in PEM, PKCS12 or JKS format. Defaults to the system's trusted "
                + "certificates."
        ),
        .init(
            "mqtt.ssl.trust.store.password", default: "",
            "The password of the trust store."),
        .init(
            "mqtt.ssl.key.store.path", default: "",
            "The key store file with the client's certificate and private key, in PEM, PKCS12 or "
                + "JKS format."
        ),
        .init(
            "mqtt.ssl.key.store.password", default: "", "The password of the key store."),
        .init(
            "mqtt.ssl.key.password", default: "",
            "The password of the private key, if it differs from the key store's password."),
    ]

    private static let ports = [
        "tcp": 1883, "mqtt": 1883, "ssl": 8883, "tls": 8883, "mqtts": 8883,
    ]

    static func usesTLS(_ address: ServerAddress) -> Bool { ports[address.scheme] == 8883 }

    var addresses: [ServerAddress] {
        servers.compactMap { ServerAddress($0, ports: Self.ports) }
    }

    var stores: TLSStores {
        TLSStores(
            trusted: .init(trustStore, password: trustStorePassword.text),
            own: .init(keyStore, password: keyStorePassword.text), keyPassword: keyPassword.text)
    }

    func check() -> [(key: String, error: String)] {
        var faults: [(key: String, error: String)] = []
        func addError(_ key: CodingKeys, _ value: String, _ reason: String) {
            let name = key.rawValue
            faults.append((name, "Invalid value \(value) for configuration \(name): \(reason)"))
        }
        if servers.isEmpty || addresses.count < servers.count {
            addError(
                .servers, servers.joined(separator: ","),
                "expected tcp://host:1883, or ssl://host:8883 for TLS")
        }
        for (key, text) in [(CodingKeys.username, username), (.password, password.text)]
        where text.utf8.count > String.mqttLimit {
            addError(key, "[hidden]", "MQTT allows at most \(String.mqttLimit) bytes")
        }
        if topics.isEmpty { addError(.topics, "", "specify at least one topic") }
        for filter in topics {
            if let fault = TopicFilter.fault(filter) { addError(.topics, filter, fault) }
        }
        return faults
    }
}
