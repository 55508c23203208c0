import ClientCore
import KafkaText
import KafkaWire
import MartletClient
import RESTCore

/// Endpoints for topic, broker and cluster configs.
extension RESTService {
    func config(
        _ operation: ConfigOperation, _ scope: ConfigScope, _ call: Call
    ) async throws -> RESTResponse {
        let resources = try await resources(call)
        let admin = try call.admin()
        if operation == .listAll { return try await allConfigs(scope, resources, admin) }
        let owner = try await owner(scope, call, admin)
        let name = call.request.name("name")
        switch operation {
        case .list:
            let entries = try await entries(owner, admin)
            return RESTResponse(
                resources.configs(
                    entries.map { resources.config(item($0), scope, of: owner.name) }, scope,
                    of: owner.name))
        case .describe:
            return RESTResponse(
                resources.config(item(try await entry(name, owner, admin)), scope, of: owner.name))
        case .set:
            let value = call.request.body.text("value")
            try await alter(owner, [name: value.map { .set($0) } ?? .delete], admin)
        case .reset:
            _ = try await entry(name, owner, admin)
            try await alter(owner, [name: .delete], admin)
        case .alter:
            var changes: [String: ConfigChange] = [:]
            for change in call.request.body.objects("data") {
                changes[change.text("name") ?? ""] = try change.configChange
            }
            let validates = call.request.body.flag("validate_only") ?? false
            try await alter(owner, changes, validateOnly: validates, admin)
        case .listAll: preconditionFailure("listing all configs is handled earlier")
        }
        return .done
    }

    private func owner(
        _ scope: ConfigScope, _ call: Call, _ admin: Admin
    ) async throws -> ConfigResource {
        switch scope {
        case .cluster: return ConfigResource(.broker, "")
        case .broker: return .broker(try await admin.describeCluster().node(call).id)
        case .topic: return .topic(call.request.name("topic_name"))
        }
    }

    private func allConfigs(
        _ scope: ConfigScope, _ resources: Resources, _ admin: Admin
    ) async throws -> RESTResponse {
        let owners: [ConfigResource] =
            scope == .topic
            ? try await topics(admin).map { .topic($0.name) }
            : try await admin.describeCluster().nodes.map { .broker($0.id) }
        let found = try await admin.describeConfigs(owners, includingSynonyms: true)
        var items: [JSONValue] = []
        for owner in owners.sorted() {
            for entry in try found[owner]?.get() ?? [] {
                items.append(resources.config(item(entry), scope, of: owner.name))
            }
        }
        return RESTResponse(resources.configs(items, scope, of: nil))
    }

    /// Returns a config's value as this gateway shows it.
    func shown(_ value: String?, of key: String) -> String? {
        settings.isReadOnly ? value.map { URLPasswords.hidden(in: $0, of: key) } : value
    }

    func item(_ entry: ConfigEntry) -> ConfigItem {
        ConfigItem(
            entry.name, shown(entry.value, of: entry.name), isReadOnly: entry.isReadOnly,
            isSensitive: entry.isSensitive, source: entry.source.rawValue,
            synonyms: entry.synonyms.map {
                .init($0.name, shown($0.value, of: $0.name), source: $0.source.rawValue)
            })
    }

    private func entries(
        _ owner: ConfigResource, names: [String]? = nil, _ admin: Admin
    ) async throws -> [ConfigEntry] {
        let found = try await admin.describeConfigs([owner], names: names, includingSynonyms: true)
        return try found[owner]?.get() ?? []
    }

    private func entry(
        _ name: String, _ owner: ConfigResource, _ admin: Admin
    ) async throws -> ConfigEntry {
        let entries = try await entries(owner, names: [name], admin)
        guard let entry = entries.first(where: { $0.name == name }) else {
            throw RESTError(
                404, "Config \(name) cannot be found. List the configs to see their names")
        }
        return entry
    }

    private func alter(
        _ owner: ConfigResource, _ changes: [String: ConfigChange], validateOnly: Bool = false,
        _ admin: Admin
    ) async throws {
        for result in try await admin.alterConfigs([owner: changes], validateOnly: validateOnly)
            .values
        {
            try result.get()
        }
    }
}

extension Fields {
    fileprivate var configChange: ConfigChange {
        get throws(RESTError) {
            let operation = text("operation")?.uppercased() ?? "SET"
            if operation == "DELETE" { return .delete }
            guard let value = text("value") else {
                throw RESTError(
                    422,
                    "Config \(text("name") ?? ""): \(operation) needs a value. Use DELETE to "
                        + "restore the default")
            }
            switch operation {
            case "APPEND": return .append(value)
            case "SUBTRACT": return .subtract(value)
            default: return .set(value)
            }
        }
    }
}
