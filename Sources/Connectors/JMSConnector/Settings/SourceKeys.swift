import MartletConnect

/// The source's destination, subscription and batch limits.
struct SourceKeys: WorkKeys {
    let topic: String
    let from: DestinationKeys
    let reading: Reading

    struct Reading: Codable, Sendable {
        let selector: String
        let isDurable: Bool
        let subscription: String
        let batchSize: Int32
        let pendingLimit: Int32
        let encoding: String

        enum CodingKeys: String, CodingKey {
            case selector = "jms.message.selector"
            case isDurable = "jms.subscription.durable"
            case subscription = "jms.subscription.name"
            case batchSize = "batch.size"
            case pendingLimit = "max.pending.messages"
            case encoding = "character.encoding"
        }
    }
    enum CodingKeys: String, CodingKey { case topic = "kafka.topic" }

    init(from decoder: any Decoder) throws {
        topic = try decoder.container(keyedBy: CodingKeys.self).decode(String.self, forKey: .topic)
        from = try DestinationKeys(from: decoder)
        reading = try Reading(from: decoder)
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(topic, forKey: .topic)
        try from.encode(to: encoder)
        try reading.encode(to: encoder)
    }

    static let ignored = [
        "max.poll.duration", "use.permissive.schemas", "jms.subscription.shared",
        "receiver.threads",
    ]
    static let texts: [SettingText] =
        [.init("kafka.topic", allowed: .nonEmptyString, "The topic of Kafka to write to.")]
        + DestinationKeys.texts + [
            .init(
                "jms.message.selector", default: "",
                "Which messages to read: a condition on their headers and properties."),
            .init(
                "jms.subscription.durable", default: "false",
                "Whether a topic keeps messages while the connector is away."),
            .init(
                "jms.subscription.name", default: "",
                "The name under which a topic keeps them."),
            .init(
                "batch.size", default: "1024", allowed: .atLeast(1),
                "The most messages that are handed over at once."),
            .init(
                "max.pending.messages", default: "4096", allowed: .atLeast(1),
                "The most messages that the server sends before Kafka has the first of them."),
            .encoding,
        ]

    /// The durable subscription's name. Applies only to topics, because a queue always retains
    /// messages.
    var durableName: String? {
        reading.isDurable && from.destination.kind == .topic ? reading.subscription : nil
    }

    func check() -> [(key: String, error: String)] {
        guard durableName == "" else { return [] }
        return [
            (
                "jms.subscription.name",
                "Missing configuration jms.subscription.name, which jms.subscription.durable=true "
                    + "needs: any name that no other subscriber has"
            )
        ]
    }
}
