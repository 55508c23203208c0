import KafkaConfig
import Logging
import MartletConnect
import NodeCommands
import Supervision
import ToolSupport

extension ConnectAddOn: RunnableAddOn {
    /// Returns the unknown keys that variables set. Unlike those of a file, they are no error,
    /// because Kubernetes and other platforms add variables with any prefix.
    private func strayKeys() throws(ConfigError) -> [String] {
        try NodeWorker.unknownKeys(node: properties).filter { variables[$0] != nil }
    }

    /// Returns the worker without starting it.
    func worker() throws(ConfigError) -> NodeWorker { try worker(without: try strayKeys()) }

    private func worker(without stray: [String]) throws(ConfigError) -> NodeWorker {
        try NodeWorker(
            node: properties.filter { !stray.contains($0.key) },
            connectors: StandaloneWorker.connectors + BuiltInConnectors.all,
            build: Version.text)
    }

    package func start() throws -> @Sendable () async -> Void {
        let stray = try strayKeys()
        let worker = try worker(without: stray)
        for key in stray {
            Logger(label: Self.label).warning(
                "ignoring the variable \(variables[key] ?? ""): \(key) is not a Connect worker setting"
            )
        }
        worker.start(clients: clientProperties) { addresses in
            let console = Console()
            console.print("Martlet Connect is at \(addresses.joined(separator: ", "))")
            console.flush()
        }
        return { await worker.stop() }
    }
}
