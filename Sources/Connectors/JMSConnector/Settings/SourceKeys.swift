import MartletConnect

/// The source's destination, subscription and batch limits.
struct SourceKeys: RoleKeys {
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

    static let otherKeys: [PluginKey] =
        [
            .irrelevant("max.retry.time", "A lost connection is retried without a time limit."),
            .irrelevant(
                "max.record.commit.timeout", "A message is acknowledged once Kafka has its record."),
            .irrelevant(
                "jms.session.acknowledge.mode",
                "A message is acknowledged once Kafka has its record."),
            .irrelevant("receiver.threads", "Each task has one connection."),
            .unsupported(
                "behavior.on.error", accepts: ["fail"],
                instead: "Use errors.tolerance to skip records"),
            .unsupported(
                "use.permissive.schema", accepts: ["false"],
                instead: "Records have the standard schema"),
            .unsupported(
                "jms.subscription.shared", accepts: ["false"],
                instead: "Bind a queue to the topic, and read the queue"),
        ]
        + ["max.poll.duration", "initial.poll.wait.time.ms", "jms.receive.block.duration"].map {
            .irrelevant($0, "Messages are forwarded as they arrive.")
        }
    static let texts: [SettingText] =
        [.init("kafka.topic", allowed: .nonEmptyString, "The Kafka topic to write to.")]
        + DestinationKeys.texts + [
            .init(
                "jms.message.selector", default: "",
                "The JMS selector that filters messages by their headers and properties."),
            .init(
                "jms.subscription.durable", default: "false",
                "Whether the topic subscription is durable, so that the broker retains messages "
                    + "while the connector is offline."
            ),
            .init(
                "jms.subscription.name", default: "",
                "The name of the durable subscription."),
            .init(
                "batch.size", default: "1024", allowed: .atLeast(1),
                "The maximum number of messages in one batch of records."),
            .init(
                "max.pending.messages", default: "4096", allowed: .atLeast(1),
                "The maximum number of messages that have been received but not yet acknowledged "
                    + "by Kafka."
            ),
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
                    + "requires; choose a name that no other subscriber uses"
            )
        ]
    }
}
