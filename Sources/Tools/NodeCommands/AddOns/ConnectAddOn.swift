import BrokerCore
import CommandLineSupport
import KafkaConfig
import KafkaTLS
import Logging
import MartletServer
import Supervision

/// A node's Connect worker (`martlet.connect.enabled`).
package struct ConnectAddOn: AddOn {
    package static let command = "node-connect"
    package static let name = "the Connect worker"
    package static let label = "martlet.connect"
    package static let memoryKey = ConfigKey.martletConnectMemoryMax
    /// The uptime after which the worker's restart backoff is reset. It is long, because each
    /// restart rebalances the group of workers.
    package static let stableAfter = Duration.seconds(30)

    /// The node's keys that begin with `martlet.connect.`.
    package let properties: [String: String]
    /// The names of the environment variables that set some of these keys, by key.
    package let variables: [String: String]
    /// How the worker's clients connect to the node.
    package var clientProperties: [String: String] = [:]

    /// Returns nil for a node without a worker.
    ///
    /// - Throws: `Failure` for an invalid key under `martlet.connect.`.
    init?(_ config: BrokerConfig, environment: [String: String], _ code: any AddOnCode.Type)
        throws(Failure)
    {
        guard config.flag(.martletConnectEnabled) else { return nil }
        guard config.isBroker else {
            throw Failure(
                "martlet.connect.enabled=true requires the broker role.",
                remedy: "Set it only on a node whose process.roles includes broker.")
        }
        properties = config.staticConfigs.texts.filter {
            $0.key.hasPrefix(Self.label + ".") && $0.key != Self.memoryKey.name
        }
        let prefix = "MARTLET_CONNECT_"
        variables = environment.keys.reduce(into: [:]) { variables, name in
            guard let key = BrokerConfig.key(ofVariable: name, prefix: prefix) else { return }
            variables["\(Self.label).\(key)"] = name
        }
        do { try code.check(self) } catch { throw Failure("\(error)") }
    }

    /// Starts the Connect worker in a supervised child process. If that fails, it logs the reason
    /// and returns nil, and the node keeps running.
    func launch(_ config: BrokerConfig, on server: Server, _ code: any AddOnCode.Type)
        -> Supervisor?
    {
        let listeners = server.listeners
        guard !listeners.isEmpty else { return nil }
        do {
            return try supervise(
                config, binary: code.binary, containerMemory: ControlGroup.memoryLimit
            ) {
                (server.securityConfig ?? config).clientProperties(listeners, [:])
            }
        } catch {
            Logger(label: Self.label).error("cannot start \(Self.name): \(error.reason)")
            return nil
        }
    }
}
