public import ConnectCore
import KafkaConfig

/// The result of validating each key of a connector's config.
public struct ConfigCheck: Sendable {
    /// The validation result for one key.
    public struct Entry: Sendable {
        /// The key's definition, or nil if it appears only in the config.
        public let key: ConfigKeyInfo?
        public let name: String
        /// The effective value, which is the default if none is set. Secrets are hidden.
        public var value: String?
        public var errors: [String] = []
    }

    /// The entries, in display order.
    public private(set) var entries: [Entry] = []

    /// The headings under which keys are displayed, in order.
    public var groups: [String] {
        var seen: Set<String> = []
        return entries.compactMap(\.key?.group).filter { seen.insert($0).inserted }
    }

    /// All error messages.
    public var errors: [String] { entries.flatMap(\.errors) }

    /// The keys that no component reads, usually misspellings.
    public private(set) var unknown: [String] = []

    /// Redacts the config's secrets. As a closure, it keeps them out of this value's description.
    private let redact: @Sendable (String) -> String

    /// A connector's own check of its whole config, which runs after each value has passed its
    /// individual check. Returns each offending key with its error.
    public typealias ConnectorValidation = ([String: String]) -> [(key: String, error: String)]

    /// Validates a config.
    ///
    /// - Parameters:
    ///   - config: the config as submitted, with nil for null values.
    ///   - resolved: the config with its variables resolved. Resolved values are never displayed.
    ///   - own: the connector's own keys.
    ///   - together: called only if every value is individually valid.
    public init(
        _ config: [String: String?], resolved: [String: String], _ kind: ConnectorKind,
        own: [PluginKey], catalog: RecordPlugins, worker: [String: String],
        together: ConnectorValidation
    ) {
        let passwords = PasswordKeys(resolved, worker: worker, connector: own, catalog: catalog)
        let secrets = Secrets(
            config.compactMapValues { $0 }, resolved: resolved, passwords: passwords)
        redact = { secrets.hide($0) }
        let plugins = PluginKeys(config: resolved, catalog: catalog)
        let declared = own + ConnectorKeys.families(kind)
        let keys =
            ConnectorKeys(catalog: catalog, worker: worker).keys(kind) + plugins.transforms
            + plugins.predicates + declared.map { ConfigKeyInfo($0) } + plugins.converters
        let nulls = config.filter { $0.value == nil }.keys.sorted()
        for key in keys where key.key.isOffered && !entries.contains(where: { $0.name == key.name })
        {
            entries.append(Self.entry(key, resolved, catalog))
        }
        let scopes = Dictionary(grouping: keys, by: \.prefix).mapValues { $0.map(\.key) }
        for (prefix, keys) in scopes.sorted(by: { $0.key < $1.key }) {
            for (name, error) in keys.rejections(in: resolved, prefix: prefix) {
                addError(name, error.description)
            }
        }
        for (name, error) in plugins.errors { addError(name, error) }
        if kind == .sink { checkTopics(resolved) }
        for name in nulls {
            addError(name, "Null value can not be supplied as the configuration value.")
        }
        for index in entries.indices { entries[index].errors = entries[index].errors.map(redact) }
        if errors.isEmpty {
            add(together(resolved))
        }
        hideResolved(config, resolved, passwords)
        for (index, entry) in entries.enumerated() where config[entry.name] != nil {
            entries[index].value = entry.value.map { passwords.shown($0, of: entry.name) }
        }
        unknown = config.keys.filter { name in
            !scopes.contains { prefix, keys in
                name.hasPrefix(prefix)
                    && keys.key(for: String(name.dropFirst(prefix.count))) != nil
            }
        }.sorted()
    }

    /// Adds errors that a connector found, with the config's secrets redacted.
    public mutating func add(_ errors: [(key: String, error: String)]) {
        for (name, error) in errors { addError(name, redact(error)) }
    }

    /// Returns the keys common to all connectors of a kind.
    public static func commonKeys(_ kind: ConnectorKind, catalog: RecordPlugins) -> [ConfigKeyInfo]
    {
        ConnectorKeys(catalog: catalog, worker: [:]).keys(kind)
    }

    /// Returns the declarations of all keys common to the connectors of a kind, including families.
    package static func declaredKeys(_ kind: ConnectorKind) -> [PluginKey] {
        commonKeys(kind, catalog: .builtIn).map(\.key) + [ConnectorRuntime.key]
            + ConnectorKeys.families(kind)
    }

    private static func entry(
        _ key: ConfigKeyInfo, _ config: [String: String], _ catalog: RecordPlugins
    ) -> Entry {
        var entry = Entry(key: key, name: key.name)
        do throws(ConfigError) {
            let value = try key.key.parse(config.under(key.prefix))
            entry.value = value?.description
        } catch {
            entry.value = config[key.name]
            entry.errors = [error.named(key.name)]
        }
        if key.key.definition.isSensitive, entry.value != nil { entry.value = "[hidden]" }
        if key.key.definition.type == .class { entry.value = entry.value.map(catalog.className) }
        return entry
    }

    private mutating func addError(_ name: String, _ error: String) {
        if let index = entries.firstIndex(where: { $0.name == name }) {
            entries[index].errors.append(error)
        } else {
            entries.insert(Entry(key: nil, name: name, errors: [error]), at: 0)
        }
    }

    private mutating func checkTopics(_ config: [String: String]) {
        let topics = (config["topics"] ?? "").commaSeparated.filter { !$0.isEmpty }
        let pattern = config["topics.regex"] ?? ""
        if topics.isEmpty == pattern.isEmpty {
            let error =
                topics.isEmpty
                ? "Must configure one of topics or topics.regex"
                : "topics and topics.regex are mutually exclusive options, but both are set."
            addError("topics", error)
            addError("topics.regex", error)
        }
        let deadLetters = config["errors.deadletterqueue.topic.name"] ?? ""
        guard !deadLetters.isEmpty else { return }
        let error =
            "The dead letter queue \(deadLetters) must not be one of the topics that the "
            + "connector consumes"
        if topics.contains(deadLetters) { addError("topics", error) }
        if !pattern.isEmpty, deadLetters.isMatched(by: pattern) { addError("topics.regex", error) }
    }

    /// Hides the values that came from config providers, which may be secrets: shows the `${…}`
    /// variable instead, also in error messages.
    private mutating func hideResolved(
        _ config: [String: String?], _ resolved: [String: String], _ passwords: PasswordKeys
    ) {
        for index in entries.indices {
            let name = entries[index].name
            guard let given = config[name] ?? nil, let value = resolved[name], value != given else {
                continue
            }
            entries[index].value = given
            if !entries[index].errors.isEmpty {
                entries[index].errors = [
                    "Invalid value for configuration \(name): the value that "
                        + "\(passwords.shown(given, of: name)) resolves to is not valid"
                ]
            }
        }
    }
}

extension ConfigError {
    /// Returns the error message with the key's full name in the connector's config.
    fileprivate func named(_ name: String) -> String {
        switch self {
        case .invalidValue(_, let value, let reason):
            ConfigError.invalidValue(name: name, value: value, reason: reason).description
        case .invalidList(_, let reason):
            ConfigError.invalidList(name: name, reason: reason).description
        case .missing: ConfigError.missing(name: name).description
        default: description
        }
    }
}

extension RecordPlugins {
    /// Resolves an alias to its full class name. Unknown names are returned unchanged.
    func className(_ name: String) -> String {
        converters[name]?.className ?? headerConverters[name]?.className
            ?? transformations[name]?.className ?? predicates[name]?.className ?? name
    }
}
