import ConnectWorkerCore
import KafkaConfig

/// Resolves variables such as `${file:PATH:KEY}` and `${env:NAME}` with the worker's config
/// providers. Without `config.providers`, the `file` and `env` providers are enabled.
struct ConfigVariables: Sendable {
    private static let key = "config.providers"
    private static let builtIn = [
        key: "file,env",
        "\(key).file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
        "\(key).env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
    ]

    private static let nativeClasses = ["File", "Directory", "EnvVar"].map {
        "org.apache.kafka.common.config.provider.\($0)ConfigProvider"
    }

    /// The worker's keys that define config providers.
    let providers: [String: String]
    /// The aliases of the providers that only the JVM can load.
    private let javaAliases: [String]
    private let files: any ConfigFiles
    private let environment: [String: String]

    /// - Parameter worker: the worker's properties.
    init(
        worker: [String: String], files: any ConfigFiles, environment: [String: String]
    ) {
        let given = worker.filter { Self.isProvider($0.key) }
        // Without `config.providers`, use the default providers, but keep the worker's parameters
        // for them, such as `allowed.paths`.
        providers = given[Self.key] == nil ? Self.builtIn.merging(given) { $1 } : given
        let hasJava = !(worker[WorkerSettings.javaLibrariesKey] ?? "").isEmpty
        javaAliases = (given[Self.key] ?? "").commaSeparated.filter { alias in
            let name = given["\(Self.key).\(alias).class"]?.javaTrimmed
            return hasJava && name.map { !Self.nativeClasses.contains($0) } == true
        }
        self.files = files
        self.environment = environment
    }

    /// Returns the first key whose value has a variable that only the JVM can resolve.
    func keyForJava(in config: [String: String]) -> String? {
        config.filter { _, value in javaAliases.contains { value.contains("${\($0):") } }.keys.min()
    }

    /// Returns whether a key defines config providers.
    static func isProvider(_ name: String) -> Bool {
        name == key || name.hasPrefix("\(key).")
    }

    /// Returns the config with its variables resolved. The config cannot define its own providers.
    ///
    /// - Throws: `ConfigError` for an unreadable file or a variable without a value.
    func resolve(_ config: [String: String]) throws(ConfigError) -> [String: String] {
        let own = config.filter { !Self.isProvider($0.key) }
        if let name = keyForJava(in: own) {
            throw .notAllowed(
                name: name,
                reason: "\(name) uses a Java config provider, which only connectors in the JVM "
                    + "can. Use the file, directory or env provider")
        }
        var all = own.merging(providers) { $1 }
        all[Self.key] = (providers[Self.key] ?? "").commaSeparated
            .filter { !javaAliases.contains($0) }.joined(separator: ",")
        let resolved = try BrokerConfig.resolve(all, files: files, environment: environment)
            .filter { !Self.isProvider($0.key) }
        let starts = (providers[Self.key] ?? "").commaSeparated.map { "${\($0):" }
        for (name, value) in own.sorted(by: { $0.key < $1.key })
        where resolved[name] == value && starts.contains(where: value.contains) {
            throw .invalidValue(
                name: name, value: value,
                reason: "The config provider has no value for this variable; check its name")
        }
        return resolved
    }
}
