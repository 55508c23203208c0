import ConnectorNetwork
import MartletConnect

/// The configuration keys of the MQTT source.
struct MQTTSettings: ConnectorSettings {
    var servers: [String]
    var topics: [String]
    var topic: String
    var qos: Int32
    var startsAnew: Bool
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
        case startsAnew = "mqtt.clean.session.enabled"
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

    /// The license and buffer keys of Confluent's connector, which are accepted but ignored.
    static let prefixes = ["confluent.", "records.buffer.", "max.retry.time"]

    static let documentation: [SettingText] = [
        .init(
            "mqtt.server.uri",
            "Servers to try in order: tcp://host:1883, or ssl://host:8883 with TLS."),
        .init(
            "mqtt.topics",
            "Topics to subscribe to, with + for one level and # for all that follow; "
                + "$share/GROUP/TOPIC shares the messages with other subscribers of the group."),
        .init("kafka.topic", allowed: .nonEmptyString, "The topic of Kafka to write to."),
        .init(
            "mqtt.qos", default: "0", allowed: .between(0, 2),
            "0: messages may be lost; 1 and 2: they are acknowledged once Kafka has them."),
        .init(
            "mqtt.clean.session.enabled", default: "true",
            "With false the server keeps messages while the connector is away."),
        .init("mqtt.username", default: "", "Who logs in; nobody when it is empty."),
        .init("mqtt.password", default: "", "The password of mqtt.username."),
        .init(
            "mqtt.connect.timeout.seconds", default: "30", allowed: .between(1, 3600),
            "How long a server may take to answer."),
        .init(
            "mqtt.keepalive.interval.seconds", default: "60", allowed: .between(1, 65_535),
            "How often the connection is tried while no messages come."),
        .init(
            "mqtt.ssl.trust.store.path", default: "",
            "Certificates to trust, in PEM, PKCS12 or JKS; those of the system without a file."),
        .init(
            "mqtt.ssl.trust.store.password", default: "",
            "The password of mqtt.ssl.trust.store.path."),
        .init(
            "mqtt.ssl.key.store.path", default: "",
            "The client's own key and certificates, in PEM, PKCS12 or JKS."),
        .init(
            "mqtt.ssl.key.store.password", default: "", "The password of mqtt.ssl.key.store.path."),
        .init(
            "mqtt.ssl.key.password", default: "", "The password of the key, where it has its own."),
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
        func blame(_ key: CodingKeys, _ value: String, _ reason: String) {
            let name = key.rawValue
            faults.append((name, "Invalid value \(value) for configuration \(name): \(reason)"))
        }
        if servers.isEmpty || addresses.count < servers.count {
            blame(
                .servers, servers.joined(separator: ","),
                "servers are tcp://host:1883, or ssl://host:8883 with TLS")
        }
        if topics.isEmpty { blame(.topics, "", "it has to name a topic") }
        for filter in topics {
            if let fault = TopicFilter.fault(filter) { blame(.topics, filter, fault) }
        }
        return faults
    }
}
