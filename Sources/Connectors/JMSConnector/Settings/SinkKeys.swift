import MartletConnect

/// The sink's destination, and how records are converted to messages.
struct SinkKeys: RoleKeys {
    let to: DestinationKeys
    let message: Message

    enum Format: String { case string, json, bytes }

    struct Message: Codable, Sendable {
        let format: String
        let includesSchemas: Bool
        let forwardsKey: Bool
        let forwardsMetadata: Bool
        let forwardsHeaders: Bool
        let deliveryMode: String
        let priority: Int32
        let timeToLive: Int64
        let encoding: String

        enum CodingKeys: String, CodingKey {
            case format = "jms.message.format"
            case includesSchemas = "jms.message.format.schemas.enable"
            case forwardsKey = "jms.forward.kafka.key"
            case forwardsMetadata = "jms.forward.kafka.metadata"
            case forwardsHeaders = "jms.forward.kafka.headers"
            case deliveryMode = "jms.producer.delivery.mode"
            case priority = "jms.producer.priority"
            case timeToLive = "jms.producer.time.to.live.ms"
            case encoding = "character.encoding"
        }
    }

    init(from decoder: any Decoder) throws {
        to = try DestinationKeys(from: decoder)
        message = try Message(from: decoder)
    }

    func encode(to encoder: any Encoder) throws {
        try to.encode(to: encoder)
        try message.encode(to: encoder)
    }

    static let otherKeys: [PluginKey] =
        [.irrelevant("jms.message.format.schemas.cache.size", "The cache has a fixed size.")]
        + ["jms.connection.backoff.ms", "jms.connection.max.retries"].map {
            .irrelevant(
                $0, "A lost connection is retried without a limit, with the worker's backoff.")
        }
        + ["jms.producer.disable.message.id", "jms.producer.disable.message.timestamp"].map {
            .irrelevant($0, "JMS defines it as a hint that a client may ignore.")
        }
    static let texts: [SettingText] =
        DestinationKeys.texts + [
            .init(
                "jms.message.format", default: "string",
                allowed: .oneOfIgnoringCase(["STRING", "JSON", "BYTES"]),
                "The format in which the record value is written to the JMS message: string, JSON "
                    + "or bytes."
            ),
            .init(
                "jms.message.format.schemas.enable", default: "false",
                "Whether a JSON message contains the value's schema."),
            .init(
                "jms.forward.kafka.key", default: "false",
                "Whether to use the record key as the JMS correlation id."),
            .init(
                "jms.forward.kafka.metadata", default: "false",
                "Whether to add the message properties KAFKA_TOPIC, KAFKA_PARTITION and "
                    + "KAFKA_OFFSET."
            ),
            .init(
                "jms.forward.kafka.headers", default: "false",
                "Whether to copy record headers to message properties."),
            .init(
                "jms.producer.delivery.mode", default: "persistent",
                allowed: .oneOfIgnoringCase(["PERSISTENT", "NON_PERSISTENT"]),
                "The JMS delivery mode. Persistent messages survive a restart of the message "
                    + "broker."
            ),
            .init(
                "jms.producer.priority", default: "4", allowed: .between(0, 9),
                "The JMS priority of the messages; 9 is the highest."),
            .init(
                "jms.producer.time.to.live.ms", default: "0", allowed: .atLeast(0),
                "The time in milliseconds after which a message expires; 0 for never."),
            .encoding,
        ]

    var format: Format { Format(rawValue: message.format.lowercased()) ?? .string }

    func check() -> [(key: String, error: String)] { [] }
}
