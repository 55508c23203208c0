public import ConnectCore
import KafkaConfig

/// Whether a connector is a source or a sink.
public enum ConnectorKind: String, Sendable {
    case source, sink
}

/// A config key with the metadata that a user interface needs to lay out a form.
public struct ConfigKeyInfo: Sendable {
    /// The width of the input field. Raw values are Kafka's.
    public enum Width: String, Sendable {
        case none = "NONE"
        case short = "SHORT"
        case medium = "MEDIUM"
        case long = "LONG"
    }

    public let key: PluginKey
    /// The key's prefix in a connector's config, such as `transforms.NAME.`.
    public let prefix: String
    public let group: String?
    /// The position in its group, or -1 for none.
    public let order: Int
    public let width: Width
    /// Suggested values. Others may also be valid.
    public let recommended: [String]

    /// The full name in a connector's config.
    public var name: String { prefix + key.definition.name }

    public init(
        _ key: PluginKey, prefix: String = "", group: String? = nil, order: Int = -1,
        width: Width = .none, recommended: [String] = []
    ) {
        self.key = key
        self.prefix = prefix
        self.group = group ?? key.group
        self.order = order
        self.width = width
        self.recommended = recommended
    }
}

extension [PluginKey] {
    /// The keys in Kafka's order for embedded configs: required keys first, then by importance and
    /// name.
    var inOrder: [PluginKey] {
        func rank(_ key: PluginKey) -> Int {
            switch key.definition.importance {
            case .high: 0
            case .medium: 1
            case .low: 2
            }
        }
        return sorted {
            if $0.isRequired != $1.isRequired { return $0.isRequired }
            return (rank($0), $0.definition.name) < (rank($1), $1.definition.name)
        }
    }
}
