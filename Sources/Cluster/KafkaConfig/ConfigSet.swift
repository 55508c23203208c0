import KafkaText

/// What is set for one thing (a node's file, a broker, a topic, a group), by key: each text with
/// the value that was read from it when it came in. Whoever uses a config takes the value.
public struct ConfigSet: Sendable, Equatable, ConfigValues {
    private struct Entry: Sendable, Equatable {
        @ComparedByBytes private(set) var text: String
        /// Nil for a text that its key does not allow: an older version has stored it.
        let value: ConfigValue?
    }
    private var entries: [String: Entry] = [:]

    /// Nothing is set.
    public init() {}

    /// Reads the texts; one that its key does not allow stays and has no value.
    public init(_ texts: [String: String]) {
        for (name, text) in texts { self[name] = text }
    }

    /// Reads and checks the texts of broker keys; those that nobody knows are kept as they are.
    ///
    /// - Throws: `ConfigError` for the first key, by name, that is out of range.
    init(checking texts: [String: String]) throws(ConfigError) {
        for name in texts.keys.sorted() {
            guard let text = texts[name] else { continue }
            let value = try BrokerConfigs.definition(name)?.parse(text, as: name)
            entries[name] = Entry(text: text, value: value ?? .text(text.javaTrimmed))
        }
    }

    /// The text that a key was set to, as it was given; setting one reads it.
    public subscript(name: String) -> String? {
        get { entries[name]?.text }
        set { entries[name] = newValue.map { Entry(text: $0, value: Self.read($0, name)) } }
    }

    public func value(_ name: String) -> ConfigValue? { entries[name]?.value }

    /// All texts, as they were given.
    public var texts: [String: String] { entries.mapValues(\.text) }
    /// The keys that are set, in no order.
    public var names: some Collection<String> { entries.keys }
    /// How many keys are set.
    public var count: Int { entries.count }

    private static func read(_ text: String, _ name: String) -> ConfigValue? {
        guard let definition = definition(name) else { return .text(text.javaTrimmed) }
        return try? definition.parse(text, as: name)
    }

    /// What a key means. That does not hang on what it is set for: keys that topics and brokers
    /// share are read in the same way.
    static func definition(_ name: String) -> ConfigDefinition? {
        TopicConfigs.definition(name) ?? BrokerConfigs.definition(name)
            ?? GroupConfigs.definition(name) ?? ClientMetricsConfigs.definition(name)
    }
}

extension ConfigSet: ExpressibleByDictionaryLiteral {
    /// As `init(_:)`; of a key given twice the last one counts.
    public init(dictionaryLiteral elements: (String, String)...) {
        for (name, text) in elements { self[name] = text }
    }
}
