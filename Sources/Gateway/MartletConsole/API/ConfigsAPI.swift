import Hummingbird
import KafkaConfig
import KafkaText
import MartletClient

/// Routes for topic, broker and group configs, including the documentation of each key.
extension ConsoleAPI {
    func addConfigRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "configs/:kind/:name") { shown(try await configs($0)) }
        api.json(.post, "configs/:kind/:name") { try await changeConfigs($0) }
        api.json(.get, "topic-keys") { _ in
            .object([
                "rows": .array(TopicConfigs.all.filter { !$0.isInternal }.map(Self.keyDescription))
            ])
        }
    }

    private static func resource(_ call: ConsoleCall) throws(ConsoleError) -> ConfigResource {
        let name = call.name("name")
        switch call.name("kind") {
        case "topics": return .topic(name)
        // In the URL, `default` stands for the cluster-wide broker defaults, whose resource name is
        // empty.
        case "brokers": return ConfigResource(.broker, name == "default" ? "" : name)
        case "groups": return .group(name)
        default:
            throw ConsoleError(
                404,
                "unknown config resource type '\(call.name("kind"))'; expected topics, "
                    + "brokers or groups")
        }
    }

    private func configs(_ call: ConsoleCall) async throws -> JSONValue {
        let resource = try Self.resource(call)
        let entries = try await admin.describeConfigs(
            [resource], includingSynonyms: true, includingDocumentation: true
        ).result(resource)
        let rows = entries.sorted { $0.name < $1.name }.map { entry in
            Self.row(entry, of: resource.kind)
        }
        return .object(["rows": .array(rows)])
    }

    private static func row(_ entry: ConfigEntry, of kind: ConfigResource.Kind) -> JSONValue {
        var row = JSONObject()
        if let definition = definition(entry.name, of: kind),
            let known = keyDescription(definition).object
        {
            row = known
        } else {
            row["name"] = .string(entry.name)
            // Use the broker's documentation for keys that this binary does not know.
            row["documentation"] = .stringOrNull(entry.documentation)
        }
        row["value"] = .stringOrNull(entry.value)
        row["isOwn"] = .boolean(isOwn(entry.source, of: kind))
        row["source"] = .string(words(for: entry.source))
        row["isReadOnly"] = .boolean(entry.isReadOnly)
        row["isSensitive"] = .boolean(entry.isSensitive)
        row["inherited"] = .stringOrNull(inherited(entry, of: kind) ?? row["default"]?.string)
        return .object(row)
    }

    /// Returns the value that would apply without the resource's override, or nil if only the
    /// default remains. Names the broker key if it differs, since it may use another unit, like
    /// `log.retention.hours`.
    private static func inherited(
        _ entry: ConfigEntry, of kind: ConfigResource.Kind
    ) -> String? {
        guard let next = entry.synonyms.first(where: { !isOwn($0.source, of: kind) }) else {
            return nil
        }
        return next.value.map { next.name == entry.name ? $0 : "\($0) (\(next.name))" }
    }

    private static func definition(
        _ name: String, of kind: ConfigResource.Kind
    ) -> ConfigDefinition? {
        switch kind {
        case .topic: TopicConfigs.definition(name)
        case .group: GroupConfigs.definition(name)
        default: BrokerConfigs.definition(name)
        }
    }

    private static func keyDescription(_ definition: ConfigDefinition) -> JSONValue {
        .object([
            "name": .string(definition.name), "type": .string(definition.type.name.lowercased()),
            "default": .stringOrNull(definition.defaultValue),
            "valid": .string("\(definition.validValues)"),
            "importance": .string(definition.importance.rawValue),
            "documentation": .string(definition.documentation),
        ])
    }

    /// Returns whether the value is an override on the resource itself, and can therefore be
    /// deleted.
    private static func isOwn(
        _ source: ConfigEntry.Source, of kind: ConfigResource.Kind
    ) -> Bool {
        switch kind {
        case .topic: source == .topic
        case .group: source == .group
        default: source == .dynamicBroker || source == .dynamicDefaultBroker
        }
    }

    private static func words(for source: ConfigEntry.Source) -> String {
        switch source {
        case .unknown: "unknown"
        case .topic: "this topic"
        case .dynamicBroker: "this broker"
        case .dynamicDefaultBroker: "all brokers"
        case .staticBroker: "server.properties"
        case .default: "default"
        case .dynamicBrokerLogger: "logger"
        case .clientMetrics: "client metrics"
        case .group: "this group"
        }
    }

    private func changeConfigs(_ call: ConsoleCall) async throws -> JSONValue {
        let resource = try Self.resource(call)
        var changes: [String: ConfigChange] = [:]
        for (name, value) in try call.body.properties("set") { changes[name] = .set(value) }
        for name in try call.body.texts("reset") { changes[name] = .delete }
        guard !changes.isEmpty else {
            throw ConsoleError(400, "the request changes no config; specify 'set' or 'reset'")
        }
        let requested = changes
        return try await changed {
            try await admin.alterConfigs([resource: requested]).result(resource)
        }
    }
}
