import KafkaSecurity
import MartletClient
import ToolSupport

/// The entity that `configs` operates on: a type and an optional name.
struct ConfigEntity: Equatable {
    /// The value of `--entity-type`, such as `topics` or `brokers`.
    var type: String
    /// The entity name. `nil` means all entities of the type; an empty string means the default
    /// entity.
    var name: String?

    /// Maps the shorthand options to entity types: `named` for options that take an entity name
    /// (`--topic`), and `defaults` for those that select a default entity (`--user-defaults`).
    private static let named = [
        ("--topic", "topics"), ("--client", "clients"), ("--user", "users"),
        ("--broker", "brokers"), ("--broker-logger", "broker-loggers"), ("--ip", "ips"),
        ("--client-metrics", "client-metrics"), ("--group", "groups"),
    ]
    private static let defaults = [
        ("--client-defaults", "clients"), ("--user-defaults", "users"),
        ("--broker-defaults", "brokers"), ("--ip-defaults", "ips"),
    ]
    private static let types = named.map(\.1)

    /// Returns the entities that the options specify: one, or a user and a client. Throws `Failure`
    /// if they specify none or are inconsistent.
    static func parse(_ options: ParsedOptions) throws(Failure) -> [ConfigEntity] {
        let long = ["--entity-type", "--entity-name", "--entity-default"]
        let short = (named + defaults).filter { options.has($0.0) }
        guard short.isEmpty || !long.contains(where: options.has) else {
            throw .usage(
                "--entity-{type,name,default} should not be used in conjunction with specific "
                    + "entity flags.")
        }
        let types = options.values("--entity-type") + short.map(\.1)
        guard !types.isEmpty else {
            throw .usage("At least one entity type must be specified.")
        }
        if let wrong = types.first(where: { !Self.types.contains($0) }) {
            throw .usage(
                "Invalid entity type \(wrong), the entity type must be one of "
                    + "\(Self.types.joined(separator: ", ")).")
        }
        guard Set(types).count == types.count else {
            throw .usage("Duplicate entity type(s) specified: \(types.joined(separator: ",")).")
        }
        guard types.count == 1 || Set(types) == ["users", "clients"] else {
            throw .usage(
                "Only 'users' and 'clients' entity types may be specified together.")
        }
        let names = names(options)
        guard names.count <= types.count else {
            throw .usage("More entity names specified than entity types.")
        }
        var entities: [ConfigEntity] = []
        for (index, type) in types.enumerated() {
            let entity = ConfigEntity(type: type, name: index < names.count ? names[index] : nil)
            try entity.check()
            entities.append(entity)
        }
        return entities
    }

    /// Returns the entity names (empty for a default), in the order of their types.
    private static func names(_ options: ParsedOptions) -> [String] {
        let long = options.occurrences.filter {
            $0.name == "--entity-name" || $0.name == "--entity-default"
        }
        return (long.map { $0.value ?? "" })
            + named.compactMap { options.value($0.0) }
            + defaults.filter { options.has($0.0) }.map { _ in "" }
    }

    private func check() throws(Failure) {
        guard let name else { return }
        if type == "brokers" || type == "broker-loggers", !name.isEmpty, Int32(name) == nil {
            throw .usage(
                "The entity name for \(type) must be a valid integer broker id, but it is: \(name)")
        }
        if type == "ips", !name.isEmpty, !HostNames.isKnown(name) {
            throw .usage(
                "The entity name for \(type) must be a valid IP or resolvable host, but it is: "
                    + name)
        }
        if name.isEmpty, !hasDefault {
            throw .usage("Entity type \(type) has no default entity. Use --entity-name.")
        }
    }

    /// Whether the entity is of type `ips`, but its name is not an address.
    var isHostName: Bool {
        guard type == "ips", let name, !name.isEmpty else { return false }
        return NetworkAddress(name) == nil
    }

    /// Whether `--entity-default` is valid for this entity type.
    var hasDefault: Bool { ["brokers", "users", "clients", "ips"].contains(type) }

    /// The entity type without its final `s`, for messages: `topic` for `topics`.
    var singular: String { String(type.dropLast()) }

    /// The protocol's resource type; `nil` for quotas and credentials, which have their own APIs.
    var kind: ConfigResource.Kind? {
        switch type {
        case "topics": .topic
        case "brokers": .broker
        case "broker-loggers": .brokerLogger
        case "client-metrics": .clientMetrics
        case "groups": .group
        default: nil
        }
    }

    /// Returns the config source of values set dynamically on this exact entity.
    func dynamicSource(of name: String) -> ConfigEntry.Source {
        switch kind {
        case .topic: .topic
        case .broker: name.isEmpty ? .dynamicDefaultBroker : .dynamicBroker
        case .brokerLogger: .dynamicBrokerLogger
        case .clientMetrics: .clientMetrics
        case .group: .group
        case nil: .unknown
        }
    }
}
