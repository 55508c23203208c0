import KafkaConfig
import MartletConnect
import NodeCommands
import Supervision
import ToolSupport

extension ConnectAddOn: RunnableAddOn {
    /// Returns the worker without starting it.
    func worker() throws(ConfigError) -> NodeWorker {
        try NodeWorker(
            node: properties, connectors: StandaloneWorker.connectors + BuiltInConnectors.all,
            build: Version.text)
    }

    package func start() throws -> @Sendable () async -> Void {
        let worker = try worker()
        worker.start(clients: clientProperties) { addresses in
            let console = Console()
            console.print("Martlet Connect is at \(addresses.joined(separator: ", "))")
            console.flush()
        }
        return { await worker.stop() }
    }
}
