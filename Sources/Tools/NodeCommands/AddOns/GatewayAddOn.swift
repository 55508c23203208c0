import BrokerCore
import CommandLineSupport
import KafkaConfig
import KafkaTLS
import KafkaText
import ListeningSockets
import Logging
import MartletServer
import StoreBackends
import Supervision

/// A node's gateway (`martlet.gateway.listener`). The node binds the port, and starts the child
/// when the first client connects.
package struct GatewayAddOn: AddOn {
    package static let command = "node-gateway"
    package static let name = "the gateway"
    package static let label = "martlet.gateway"
    package static let memoryKey = ConfigKey.martletGatewayMemoryMax
    /// The uptime after which the gateway's restart backoff is reset. It is short, because one
    /// client that can crash the gateway must not keep the others waiting.
    package static let stableAfter = Duration.milliseconds(500)

    private var host: String
    private var port: Int
    private var isEncrypted: Bool
    /// Whether to fall back to a free port if `port` is in use.
    private var acceptsAnyPort: Bool
    /// The values of the `martlet.gateway.*` configs with these names.
    package let allowedOrigins: [String]
    package let isReadOnly: Bool
    package let pathPrefix: String
    /// The `ssl.*` keys of an https listener.
    package private(set) var tlsProperties: [String: String] = [:]
    /// How the gateway's clients connect to the node.
    package var clientProperties: [String: String] = [:]
    /// The URL of the node's Connect worker, for the console.
    package private(set) var connect: String?
    /// The catalog of the node's tables; nil without a warehouse.
    package internal(set) var warehouse: NodeWarehouse?

    /// Returns nil for a node without a gateway.
    ///
    /// - Parameter isDefault: whether the node was started without a config file.
    /// - Throws: `Failure` for an invalid address.
    init?(_ config: BrokerConfig, isDefault: Bool) throws(Failure) {
        let key = ConfigKey.martletGatewayListener
        let text = config.text(key)
        var address = HTTPListenerAddress.gatewayDefault
        if let text {
            guard !text.isEmpty else { return nil }
            guard let parsed = HTTPListenerAddress(gatewayListener: text) else {
                let reason = HTTPListenerAddress.gatewayFormat
                throw Failure("Invalid value \(text) for configuration \(key): \(reason).")
            }
            address = parsed
        } else if !isDefault {
            return nil
        }
        host = address.host
        port = address.port
        isEncrypted = address.isEncrypted
        acceptsAnyPort = text == nil
        allowedOrigins = config.listIfSet(.martletGatewayAllowedOrigins) ?? []
        isReadOnly = config.flag(.martletGatewayReadOnly)
        pathPrefix = config.text(.martletGatewayPathPrefix) ?? ""
    }

    /// The address of the listener.
    package var address: HTTPListenerAddress {
        HTTPListenerAddress(host: host, port: port, isEncrypted: isEncrypted)
    }

    /// Checks the settings, binds the port and starts supervising. If any of that fails, it logs
    /// the reason and returns nil, and the node keeps running.
    func launch(
        _ config: BrokerConfig, on server: Server, _ code: any AddOnCode.Type, _ console: Console
    ) -> Supervisor? {
        let listeners = server.listeners
        // Prefer a SASL listener, so that the gateway's users authenticate to Kafka as themselves.
        guard let listener = listeners.first(where: config.usesSASL) ?? listeners.first else {
            return nil
        }
        let log = Logger(label: Self.label)
        var addOn = self
        let own = warehouse?.properties.keys(under: TableConfigs.clientPrefix)
        let clients: @Sendable () -> [String: String] = {
            let current = server.securityConfig ?? config
            var properties = current.clientProperties(listener)
            properties["schema.compatibility.level"] = config.text(.martletSchemaCompatibilityLevel)
            // The catalog connects as the table writer does, which may be to another listener.
            guard let own else { return properties }
            for (key, value) in current.clientProperties(listeners, own) {
                properties[TableConfigs.clientPrefix + key] = value
            }
            return properties
        }
        addOn.clientProperties = clients()
        addOn.connect = config.workerURL(
            forConsoleAt: address, authenticatesUsers: config.usesSASL(listener), log)
        if addOn.isEncrypted {
            // Give the HTTPS listener the node's `ssl.*` configs, except `ssl.client.auth`: the
            // gateway's users authenticate with a password, not a certificate.
            addOn.tlsProperties = config.staticConfigs.texts.mapValues(\.trimmed).filter {
                $0.key.hasPrefix("ssl.") && $0.key != "ssl.client.auth"
            }
        }
        do {
            try code.check(addOn, log)
            return try addOn.listen(config, binary: code.binary, clients: clients, console)
        } catch {
            log.error("cannot start the gateway, so the REST API is unavailable: \(error.reason)")
            return nil
        }
    }

    private mutating func listen(
        _ config: BrokerConfig, binary: PendingBinary?,
        clients: @escaping @Sendable () -> [String: String], _ console: Console
    ) throws -> Supervisor {
        let socket: BoundSocket
        do throws(ListenFailure) {
            socket = try .listening(on: address, fallsBack: acceptsAnyPort)
        } catch { throw Failure("The gateway \(error)") }
        port = socket.port
        let ready = "The REST API is at \(address.url)"
        let supervisor = try supervise(
            config, binary: binary, containerMemory: ControlGroup.memoryLimit, listener: socket,
            clientProperties: clients,
            whenBuilt: {
                let console = Console()
                console.print(ready)
                console.flush()
            })
        if binary == nil { console.print(ready) }
        return supervisor
    }
}
