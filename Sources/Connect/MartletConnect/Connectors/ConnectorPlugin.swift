public import ConnectCore
public import ConnectWorker
import KafkaConfig

/// A connector that configs can name, whatever its type.
public struct ConnectorPlugin: Sendable {
    public let kind: ConnectorKind
    /// Full name, as `Connector.className`.
    public let className: String
    public let version: String
    /// Of the connector itself, beside those that all have.
    public let keys: [PluginKey]
    /// Beginnings of further keys that it reads.
    let prefixes: [String]
    let check: @Sendable ([String: String]) -> [(key: String, error: String)]
    /// For each task its config, where it differs from the connector's.
    let tasks: @Sendable ([String: String], Int) async throws -> [[String: String]]
    let refreshInterval: @Sendable ([String: String]) throws -> Duration?
    /// Runs a task to its end.
    let run: @Sendable (TaskRun) async throws -> Void
    let checkOffset: @Sendable (ConnectMap?, ConnectMap) -> String?
    let deliversExactlyOnce: @Sendable ([String: String]) throws -> Bool?

    /// A source.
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

    /// A sink.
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
        tasks = { try await Kind.tasks(try Kind.Settings(config: $0), atMost: $1) }
        refreshInterval = { Kind.refreshInterval(try Kind.Settings(config: $0)) }
        self.checkOffset = checkOffset
        self.deliversExactlyOnce = deliversExactlyOnce
        self.run = run
    }
}

extension PluginTable<ConnectorPlugin> {
    /// A table of connectors by all their names.
    public init(connectors: [ConnectorPlugin]) {
        self.init(
            connectors.map { connector in
                Plugin(connector.className, keys: connector.keys) { _ in connector }
            }, suffix: "Connector")
    }

    /// The connector that a config names.
    ///
    /// - Throws: `ConfigError` for one that is not there, with those that are.
    func connector(_ config: [String: String]) throws(ConfigError) -> ConnectorPlugin {
        guard let name = config["connector.class"] else { throw .missing(name: "connector.class") }
        if let plugin = self[name] { return try plugin.make([:]) }
        let known = plugins.map(\.simpleName).sorted().joined(separator: ", ")
        throw .invalidValue(
            name: "connector.class", value: name,
            reason:
                "There is no such connector here; there are \(known). Classes of Java cannot be "
                + "loaded, whatever plugin.path has")
    }
}
