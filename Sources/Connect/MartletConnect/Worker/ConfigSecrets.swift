import ConnectCore
import ConnectWorkerCore

/// Determines the secrets of a connector's config from the declarations of its plugins.
extension WorkerEnvironment {
    /// Returns the password keys of a config, as far as the declarations are known now.
    ///
    /// - Parameter resolved: the config with its variables resolved, as far as possible.
    func passwords(in resolved: [String: String], _ runtime: ConnectorRuntime) -> PasswordKeys {
        PasswordKeys(
            resolved, worker: settings.properties,
            connector: (try? plugins.connector(resolved))?.keys, catalog: catalog,
            java: runtime == .java ? java?.passwords.known ?? [:] : nil)
    }

    /// Returns the secrets of a config that may use Java config providers. The JVM hides theirs.
    ///
    /// - Parameter resolved: the config with its variables resolved, if the caller has it.
    func secrets(of config: [String: String], resolved: [String: String]? = nil) -> Secrets {
        let resolved = resolved ?? resolvedIfPossible(config)
        // This includes the built-in plugins' declarations, so it is right for both runtimes.
        return Secrets(config, resolved: resolved, passwords: passwords(in: resolved, .java))
    }

    /// Keeps the variables if one has no value or needs the JVM. Validation reports the former.
    func resolvedIfPossible(_ config: [String: String]) -> [String: String] {
        (try? variables.resolve(config)) ?? config
    }
}

extension Worker {
    /// Returns the password keys of a connector's config, or of one of its tasks'.
    func passwords(in config: [String: String], of name: String) -> PasswordKeys {
        environment.passwords(
            in: environment.resolvedIfPossible(config), profile(of: name)?.runtime ?? .java)
    }

    /// Has the JVM describe the plugins of those connectors that run in it, on any worker.
    func learnPasswords(of names: [String]) async {
        guard let java = environment.java else { return }
        let configs = names.filter { profile(of: $0)?.runtime == .java }.flatMap { name in
            update { [$0.config(of: name), $0.appliedConfig(of: name)] }.compactMap { $0 }
        }
        await java.learnPasswords(of: configs.map(environment.resolvedIfPossible))
    }
}
