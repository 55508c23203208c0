import KafkaText

/// The configs set for one source or resource (a node's file, a broker, a topic, a group). Each key
/// has its raw string and the value parsed when it was set. Code that uses a config reads the
/// parsed value.
public struct ConfigSet: Sendable, Equatable, ConfigValues {
    private struct Entry: Sendable, Equatable {
        @ComparedByBytes private(set) var text: String
        /// The parsed value, or `nil` for an invalid string that an older version stored.
        let value: ConfigValue?
    }
    private var entries: [String: Entry] = [:]

    /// Creates an empty set.
    public init() {}

    /// Parses raw values. An invalid one is kept but has no parsed value.
    public init(_ texts: [String: String]) {
        for (name, text) in texts { self[name] = text }
    }

    /// Parses and validates raw broker configs. Unknown keys are kept as strings.
    ///
    /// - Throws: `ConfigError` for the first invalid key in name order.
    init(checking texts: [String: String]) throws(ConfigError) {
        for name in texts.keys.sorted() {
            guard let text = texts[name] else { continue }
            // As in Kafka, a file's value of a dynamic-only key is ignored even if it is invalid.
            if BrokerConfigs.dynamicOnly.contains(name) {
                self[name] = text
                continue
            }
            let value = try BrokerConfigs.definition(name)?.parse(text, as: name)
            entries[name] = Entry(text: text, value: value ?? .text(text.javaTrimmed))
        }
    }

    /// The raw value of a key. Setting it also parses it.
    public subscript(name: String) -> String? {
        get { entries[name]?.text }
        set { entries[name] = newValue.map { Entry(text: $0, value: Self.read($0, name)) } }
    }

    /// The raw value of a key.
    public subscript<Value>(key: ConfigKey<Value>) -> String? { self[key.name] }

    public func value(named name: String) -> ConfigValue? { entries[name]?.value }

    /// All raw values, by key.
    public var texts: [String: String] { entries.mapValues(\.text) }
    /// The keys that are set, in no particular order.
    public var names: some Collection<String> { entries.keys }
    /// The number of keys that are set.
    public var count: Int { entries.count }

    private static func read(_ text: String, _ name: String) -> ConfigValue? {
        guard let definition = definition(name) else { return .text(text.javaTrimmed) }
        return try? definition.parse(text, as: name)
    }

    /// Returns the definition of a key, regardless of resource type. Keys that topics and brokers
    /// share are parsed identically.
    static func definition(_ name: String) -> ConfigDefinition? {
        TopicConfigs.definition(name) ?? BrokerConfigs.definition(name)
            ?? GroupConfigs.definition(name) ?? ClientMetricsConfigs.definition(name)
    }
}

extension ConfigSet: ExpressibleByDictionaryLiteral {
    /// Parses raw values as `init(_:)` does. For a duplicate key, the last value wins.
    public init(dictionaryLiteral elements: (String, String)...) {
        for (name, text) in elements { self[name] = text }
    }
}
