public import ConnectCore
public import ConnectWorkerCore
import KafkaConfig

/// A type-erased connector that a config can select with `connector.class`.
public struct ConnectorPlugin: Sendable {
    public let kind: ConnectorKind
    /// The fully qualified name, from `Connector.className`.
    public let className: String
    public let version: String
    /// The connector's own config keys, excluding those common to all connectors.
    public let keys: [PluginKey]
    /// The prefixes of additional keys that the connector reads.
    let prefixes: [String]
    let check: @Sendable ([String: String]) -> [(key: String, error: String)]
    let checkConnection: @Sendable ([String: String]) async -> [(key: String, error: String)]
    /// Returns each task's overrides of the connector's config.
    let tasks: @Sendable ([String: String], Int) async throws -> [[String: String]]
    let refreshInterval: @Sendable ([String: String]) throws -> Duration?
    /// Runs a task until it stops or fails.
    let run: @Sendable (TaskRun) async throws -> Void
    let checkOffset: @Sendable (ConnectMap?, ConnectMap) -> String?
    let deliversExactlyOnce: @Sendable ([String: String]) throws -> Bool?

    /// Creates the plugin for a source connector.
    public init<Source: SourceConnector>(source: Source.Type) {
        self.init(
            source, .source, checkOffset: { Source.check(offset: $0, of: $1) },
            deliversExactlyOnce: {
                Source.deliversExactlyOnce(try Source.Settings(config: $0))
            },
            run: { run in
                if let takeover = run.takeover {
                    try await TransactionalSourceTask<Source>(run, takeover).run()
                } else {
                    try await SourceTask<Source>.run(run)
                }
            })
    }

    /// Creates the plugin for a sink connector.
    public init<Sink: SinkConnector>(sink: Sink.Type) {
        self.init(
            sink, .sink, checkOffset: { _, _ in nil }, deliversExactlyOnce: { _ in nil },
            run: { try await SinkTask<Sink>($0).run() })
    }

    private init<Kind: Connector>(
        _ type: Kind.Type, _ kind: ConnectorKind,
        checkOffset: @escaping @Sendable (ConnectMap?, ConnectMap) -> String?,
        deliversExactlyOnce: @escaping @Sendable ([String: String]) throws -> Bool?,
        run: @escaping @Sendable (TaskRun) async throws -> Void
    ) {
        self.kind = kind
        className = type.className
        version = type.version
        keys = Kind.Settings.keys
        prefixes = Kind.Settings.prefixes
        check = { config in
            do throws(ConfigError) { return Kind.check(try Kind.Settings(config: config)) } catch {
                return [(key: "connector.class", error: error.description)]
            }
        }
        checkConnection = { config in
            do throws(ConfigError) {
                return await Kind.checkConnection(try Kind.Settings(config: config))
            } catch { return [(key: "connector.class", error: error.description)] }
        }
        tasks = { try await Kind.tasks(try Kind.Settings(config: $0), atMost: $1) }
        refreshInterval = { Kind.refreshInterval(try Kind.Settings(config: $0)) }
        self.checkOffset = checkOffset
        self.deliversExactlyOnce = deliversExactlyOnce
        self.run = run
    }
}

extension PluginTable<ConnectorPlugin> {
    /// Creates a table that finds connectors by class name or alias.
    public init(connectors: [ConnectorPlugin]) {
        self.init(
            connectors.map { connector in
                Plugin(connector.className, keys: connector.keys) { _ in connector }
            }, suffix: "Connector")
    }

    /// Returns the connector that a config's `connector.class` selects.
    ///
    /// - Throws: `ConfigError`, listing the available connectors, if the class is unknown, or the
    ///   matching connectors if it is ambiguous.
    func connector(_ config: [String: String]) throws(ConfigError) -> ConnectorPlugin {
        guard let name = config["connector.class"] else { throw .missing(name: "connector.class") }
        if let plugin = self[name] { return try plugin.make([:]) }
        let matches = plugins.filter { [name, name + "Connector"].contains($0.simpleName) }
        guard matches.isEmpty else {
            let names = matches.map(\.className).sorted().joined(separator: ", ")
            throw .invalidValue(
                name: "connector.class", value: name,
                reason: "The connector class name is ambiguous; use one of the full names \(names)")
        }
        throw .invalidValue(name: "connector.class", value: name, reason: unknownClassReason)
    }
}
