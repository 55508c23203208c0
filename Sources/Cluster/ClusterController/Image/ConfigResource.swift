import KafkaText

/// The type of resource that a set of configs belongs to.
public struct ConfigResourceType: RawRepresentable, Hashable, Comparable, Sendable {
    /// Kafka's id for the type.
    public var rawValue: Int8
    /// Creates a type from Kafka's id, which may be unknown.
    public init(rawValue: Int8) { self.rawValue = rawValue }

    public static let topic = ConfigResourceType(rawValue: 2)
    public static let broker = ConfigResourceType(rawValue: 4)
    /// Log levels, which live in each process and are not in the metadata log.
    public static let brokerLogger = ConfigResourceType(rawValue: 8)
    /// Client metrics subscriptions (KIP-714).
    public static let clientMetrics = ConfigResourceType(rawValue: 16)
    public static let group = ConfigResourceType(rawValue: 32)

    /// All known types, in ascending order of id.
    public static let all: [ConfigResourceType] = [
        .topic, .broker, .brokerLogger, .clientMetrics, .group,
    ]

    public static func < (a: ConfigResourceType, b: ConfigResourceType) -> Bool {
        a.rawValue < b.rawValue
    }
}

extension ConfigResourceType: CustomStringConvertible {
    /// Kafka's name for the type, as used in its error messages.
    public var description: String {
        switch self {
        case .topic: "TOPIC"
        case .broker: "BROKER"
        case .brokerLogger: "BROKER_LOGGER"
        case .clientMetrics: "CLIENT_METRICS"
        case .group: "GROUP"
        default: "UNKNOWN"
        }
    }
}

/// A resource that has configs: a topic, one broker, all brokers (a broker resource with an empty
/// name), a group, or a client metrics subscription.
public struct ConfigResource: Hashable, Comparable, Sendable {
    public var type: ConfigResourceType
    @ComparedByBytes public var name: String

    public init(_ type: ConfigResourceType, _ name: String) {
        self.type = type
        self.name = name
    }

    /// The cluster-wide defaults, which apply to every broker that does not override them.
    public static let allBrokers = ConfigResource(.broker, "")

    public static func broker(_ id: Int32) -> ConfigResource { .init(.broker, "\(id)") }
    public static func topic(_ name: String) -> ConfigResource { .init(.topic, name) }

    public static func < (a: ConfigResource, b: ConfigResource) -> Bool {
        (a.type, UTF8Key(a.name)) < (b.type, UTF8Key(b.name))
    }
}
