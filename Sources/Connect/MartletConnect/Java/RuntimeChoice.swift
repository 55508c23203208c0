import ConnectCore
import ConnectWorkerCore
import KafkaConfig

/// Decides where a connector runs. The decision depends on its config and the worker's, but not on
/// the JVM's plugins, so it needs no JVM.
extension WorkerEnvironment {
    /// Returns the runtime that a connector's config selects. With Java plugins and without
    /// `martlet.runtime`, this checks every value, so callers keep the result.
    func choice(for config: [String: String]) -> RuntimeChoice {
        if let runtime = ConnectorRuntime(forcedBy: config) { return .forced(runtime) }
        guard java != nil else { return .withoutJava }
        return obstacle(in: config).map(RuntimeChoice.java) ?? .native
    }

    /// Returns the first class or value in a config that the native runtime rejects, as a message.
    private func obstacle(in config: [String: String]) -> String? {
        if let key = variables.keyForJava(in: config) {
            return "\(key) uses a Java config provider"
        }
        let resolved = resolvedIfPossible(config)
        guard let plugin = try? plugins.connector(resolved) else {
            return "\(config["connector.class"] ?? "") is not a built-in connector"
        }
        let check = ConfigCheck(
            config, resolved: resolved, plugin.kind, own: plugin.keys, catalog: catalog,
            worker: settings.properties, together: plugin.check)
        // A missing key or an unresolved variable would be an error in Java too.
        for entry in check.entries where resolved[entry.name]?.contains("${") == false {
            if let error = entry.errors.first { return error }
        }
        var overridden: [String: String] = [:]
        for key in ["key.converter", "value.converter", "header.converter"] where config[key] != nil
        {
            overridden[key] = "StringConverter"
        }
        do throws(ConfigError) {
            _ = try RecordPipeline(overridden, worker: settings.properties, catalog)
            return nil
        } catch { return "in the worker's config: \(error)" }
    }

    /// Returns the worker's JVM.
    ///
    /// - Throws: `RunFailure` if Java plugins are not enabled.
    func javaHost() throws(RunFailure) -> JavaHost {
        guard let java else { throw RunFailure(RuntimeChoice.javaIsDisabled) }
        return java
    }
}

/// What a worker knows about a connector's plugin.
struct ConnectorProfile: Sendable {
    let runtime: ConnectorRuntime
    /// Nil if the plugin is not available, as is `version`.
    let kind: ConnectorKind?
    let version: String?
}

extension Worker {
    /// Returns the runtime and the plugin of a connector, or nil if it does not exist. The runtime
    /// is that of its tasks if it has any.
    func profile(of name: String) -> ConnectorProfile? {
        let (config, task) = update { ($0.config(of: name), $0.taskConfigs(of: name)?.first) }
        guard let config else { return nil }
        let runtime = ConnectorRuntime(ofTask: task) ?? environment.choice(for: config).runtime
        let native = try? environment.plugins.connector(config)
        guard runtime == .java else {
            return ConnectorProfile(runtime: runtime, kind: native?.kind, version: native?.version)
        }
        let found = environment.java?.connector(config["connector.class"] ?? "")
        let kind = found.flatMap { ConnectorKind(rawValue: $0.type) }
        return ConnectorProfile(
            runtime: runtime, kind: kind ?? ConnectorRuntime.kind(ofTask: task) ?? native?.kind,
            version: config["connector.plugin.version"] ?? found?.version)
    }
}
