import ConnectCore
import ConnectWorkerCore

extension ConnectAPI {
    // MARK: Plugins

    func plugins(_ route: APIRoute, _ body: ConnectValue?) async throws(APIError) -> Reply {
        switch route {
        case .plugins(let onlyConnectors): return Reply(body: await pluginList(onlyConnectors))
        case .pluginConfig(let name):
            if let keys = keys(of: name) {
                return Reply(body: .array(keys.map(APIBody.definition)))
            }
            guard let java = worker.environment.java else {
                throw APIError(404, "Unknown plugin \(name).")
            }
            return Reply(body: try await java.call("keys", ["class": .string(name)]))
        case .validate(let name):
            var config = try Self.properties(body, "the config")
            let given = (config["connector.class"] ?? nil) ?? ""
            guard given.isEmpty || given.withoutSuffix.hasSuffix(name.withoutSuffix) else {
                throw APIError(
                    400, "Included connector type \(given) does not match request type \(name)")
            }
            // A redacted password cannot authenticate. Storing the config restores it, and contacts
            // the external system then.
            let isRedacted = config.values.contains { $0?.contains(Secrets.placeholder) == true }
            config.merge(restored(config.compactMapValues { $0 }).mapValues { $0 }) { $1 }
            let choice = worker.environment.choice(for: config.compactMapValues { $0 })
            return Reply(body: try await validation(of: config, choice, connects: !isRedacted).body)
        default: preconditionFailure("the route \(route) belongs to another handler")
        }
    }

    /// Returns a config with the stored passwords of its connector, since a plugin may reject the
    /// form of the placeholder. Another plugin might display them, so all must be the same.
    private func restored(_ config: [String: String]) -> [String: String] {
        guard let name = config["name"], let old = worker.update({ $0.config(of: name) }) else {
            return config
        }
        let restored = Secrets.restored(config, from: old)
        guard restored != config else { return config }
        let uses = { PluginUse.all(in: $0, worker: self.worker.environment.settings.properties) }
        let isSame =
            Set(uses(old)).isSubset(of: uses(restored))
            && worker.profile(of: name)?.runtime == worker.environment.choice(for: restored).runtime
        return isSame ? restored : config
    }

    private typealias PluginRow = (name: String, type: String, version: String)

    /// Returns the native plugins, then those that only the JVM has.
    private func pluginList(_ onlyConnectors: Bool) async -> ConnectValue {
        var rows = nativePlugins()
        if let java = worker.environment.java, java.hasPluginFiles {
            // A JVM that cannot start has logged why, and must not hide the native plugins.
            if java.plugins.isEmpty { _ = await result { try await java.process() } }
            rows += java.plugins.map { ($0.className, $0.type, $0.version) }.filter { found in
                !rows.contains { $0.name == found.0 && $0.type == found.1 }
            }
        }
        return .array(
            rows.filter { !onlyConnectors || ConnectorKind(rawValue: $0.type) != nil }.map {
                .map([
                    "class": .string($0.name), "type": .string($0.type),
                    "version": .string($0.version),
                ])
            })
    }

    private func nativePlugins() -> [PluginRow] {
        let environment = worker.environment
        let connectors = environment.plugins.plugins.compactMap { try? $0.make([:]) }
            .sorted { ($0.kind.rawValue, $0.className) < ($1.kind.rawValue, $1.className) }
            .map { (name: $0.className, type: $0.kind.rawValue, version: $0.version) }
        let catalog = environment.catalog
        let others =
            catalog.transformations.plugins.map { ($0.className, "transformation") }
            + catalog.predicates.plugins.map { ($0.className, "predicate") }
            + catalog.converters.plugins.map { ($0.className, "converter") }
            + catalog.headerConverters.plugins.map { ($0.className, "header_converter") }
        return connectors + others.map { ($0.0, $0.1, ConnectVersion.kafka) }
    }

    private func keys(of name: String) -> [ConfigKeyInfo]? {
        let environment = worker.environment
        let catalog = environment.catalog
        if let plugin = try? environment.plugins.connector(["connector.class": name]) {
            return plugin.keys.filter(\.isOffered).map { ConfigKeyInfo($0) }
                + ConfigCheck.commonKeys(plugin.kind, catalog: catalog)
        }
        let keys =
            catalog.transformations[name]?.keys ?? catalog.predicates[name]?.keys
            ?? catalog.converters[name]?.keys ?? catalog.headerConverters[name]?.keys
        return keys?.filter(\.isOffered).map { ConfigKeyInfo($0) }
    }

    // MARK: Loggers

    func loggers(_ route: APIRoute, _ body: ConnectValue?) async throws -> Reply {
        switch route {
        case .loggers:
            var all = ConnectMap()
            for (name, level) in levels.all { all[name] = level.body }
            return Reply(body: .map(all))
        case .logger(let name):
            guard let level = levels.all.first(where: { $0.name == name })?.level else {
                throw APIError(404, "Logger \(name) not found.")
            }
            return Reply(body: level.body)
        case .setLogger(let name, let inCluster):
            guard let text = body?.map?["level"]?.string else {
                throw APIError(400, "Desired 'level' parameter was not specified in request.")
            }
            guard let changed = levels.set(name, text) else {
                throw APIError(404, "invalid log level '\(text)'.")
            }
            guard inCluster else { return Reply(body: .array(changed.map { .string($0) })) }
            try await cluster?.write(.logger(name, level: text.uppercased()))
            return Reply(status: 204)
        default: preconditionFailure("the route \(route) belongs to another handler")
        }
    }
}

extension LogLevels.Level {
    fileprivate var body: ConnectValue {
        .map([
            "level": .string(name), "last_modified": changedMs.map { .int64($0) } ?? .null,
        ])
    }
}

extension String {
    /// The class name without its `Connector` suffix.
    fileprivate var withoutSuffix: String {
        let suffix = "Connector"
        return hasSuffix(suffix) && count > suffix.count ? String(dropLast(suffix.count)) : self
    }
}
