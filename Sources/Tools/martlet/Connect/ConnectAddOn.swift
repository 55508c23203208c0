import BrokerCore
import KafkaConfig
import Logging
import MartletConnect
import MartletHTTPServer
import MartletServer
import Supervision
import ToolSupport

/// A node's Connect worker (`martlet.connect.enabled`).
struct ConnectAddOn: AddOn {
    static let command = "node-connect"
    static let name = "the Connect worker"
    static let label = "martlet.connect"
    static let memoryKey = ConfigKey.martletConnectMemoryMax
    /// The uptime after which the worker's restart backoff is reset. It is long, because each
    /// restart rebalances the group of workers.
    static let stableAfter = Duration.seconds(30)

    /// The node's keys that begin with `martlet.connect.`.
    private var properties: [String: String]
    /// How the worker's clients connect to the node.
    var clientProperties: [String: String] = [:]

    /// Returns nil for a node without a worker.
    ///
    /// - Throws: `Failure` for an invalid key under `martlet.connect.`.
    init?(_ config: BrokerConfig) throws(Failure) {
        guard config.flag(.martletConnectEnabled) else { return nil }
        guard config.isBroker else {
            throw Failure(
                "martlet.connect.enabled=true requires the broker role.",
                remedy: "Set it only on a node whose process.roles includes broker.")
        }
        properties = config.staticConfigs.texts.filter {
            $0.key.hasPrefix(Self.label + ".") && $0.key != Self.memoryKey.name
        }
        // Validate the worker's configs now, so that an invalid key fails the node's startup
        // instead of every start of the child process.
        do throws(ConfigError) { _ = try worker() } catch { throw Failure("\(error)") }
    }

    /// Starts the Connect worker in a supervised child process. If that fails, it logs the reason
    /// and returns nil, and the node keeps running.
    func launch(_ config: BrokerConfig, on server: Server) -> Supervisor? {
        let listeners = server.listeners
        guard !listeners.isEmpty else { return nil }
        do {
            return try supervise(config, containerMemory: ControlGroup.memoryLimit) {
                (server.securityConfig ?? config).clientProperties(listeners, [:])
            }
        } catch {
            Logger(label: Self.label).error("cannot start \(Self.name): \(error.reason)")
            return nil
        }
    }

    private func worker() throws(ConfigError) -> NodeWorker {
        try NodeWorker(
            node: properties, connectors: StandaloneWorker.connectors + BuiltInConnectors.all,
            build: Version.text)
    }

    func start() throws -> @Sendable () async -> Void {
        let worker = try worker()
        worker.start(clients: clientProperties) { addresses in
            let console = Console()
            console.print("Martlet Connect is at \(addresses.joined(separator: ", "))")
            console.flush()
        }
        return { await worker.stop() }
    }
}
