import BrokerCore
import CProcessCalls
import KafkaConfig
import KafkaTLS
import KafkaText
import Logging
import MartletGateway
import MartletHTTPServer
import MartletServer
import RESTCore
import ServerTLS
import Supervision
import TableCatalog
import ToolSupport

/// A node's gateway (`martlet.gateway.listener`). The node binds the port, and starts the child
/// when the first client connects.
struct GatewayAddOn: AddOn {
    static let command = "node-gateway"
    static let name = "the gateway"
    static let label = "martlet.gateway"
    static let memoryKey = ConfigKey.martletGatewayMemoryMax
    /// The uptime after which the gateway's restart backoff is reset. It is short, because one
    /// client that can crash the gateway must not keep the others waiting.
    static let stableAfter = Duration.milliseconds(500)

    private var host: String
    private var port: Int
    private var isEncrypted: Bool
    /// Whether to fall back to a free port if `port` is in use.
    private var acceptsAnyPort: Bool
    private var allowedOrigins: [String]
    private var isReadOnly: Bool
    private var pathPrefix: String
    /// The `ssl.*` keys of an https listener.
    private var tlsProperties: [String: String] = [:]
    /// How the gateway's clients connect to the node.
    var clientProperties: [String: String] = [:]
    /// The URL of the node's Connect worker, for the console.
    private var connect: String?
    /// The catalog of the node's tables; nil without a warehouse.
    var tables: Tables?

    /// The settings that the gateway's catalog shares with the table writer.
    struct Tables: Codable {
        var catalog: CatalogSettings
        /// The node's `martlet.table.client.*` keys, without the prefix.
        var ownClient: [String: String]
    }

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
            do throws(RESTError) { address = try HTTPListenerAddress(gatewayListener: text) } catch
            {
                throw Failure("Invalid value \(text) for configuration \(key): \(error.message).")
            }
        } else if !isDefault {
            return nil
        }
        (host, port, isEncrypted) = (address.host, address.port, address.isEncrypted)
        acceptsAnyPort = text == nil
        allowedOrigins = config.listIfSet(.martletGatewayAllowedOrigins) ?? []
        isReadOnly = config.flag(.martletGatewayReadOnly)
        pathPrefix = config.text(.martletGatewayPathPrefix) ?? ""
    }

    private var address: HTTPListenerAddress {
        HTTPListenerAddress(host: host, port: port, isEncrypted: isEncrypted)
    }

    /// Checks the settings, binds the port and starts supervising. If any of that fails, it logs
    /// the reason and returns nil, and the node keeps running.
    func launch(
        _ config: BrokerConfig, on server: Server, _ console: Console
    ) -> Supervisor? {
        let listeners = server.listeners
        // Prefer a SASL listener, so that the gateway's users authenticate to Kafka as themselves.
        guard let listener = listeners.first(where: config.usesSASL) ?? listeners.first else {
            return nil
        }
        let log = Logger(label: Self.label)
        var addOn = self
        let own = tables?.ownClient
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
            try Gateway.validate(try addOn.settings(), log: log)
            let socket = try Gateway.bind(addOn.address, fallsBack: addOn.acceptsAnyPort)
            addOn.port = socket.port
            let supervisor = try addOn.supervise(
                config, containerMemory: ControlGroup.memoryLimit, listener: socket,
                clientProperties: clients)
            console.print("The REST API is at \(addOn.address.url)")
            return supervisor
        } catch {
            log.error("cannot start the gateway, so the REST API is unavailable: \(error.reason)")
            return nil
        }
    }

    private func settings() throws -> GatewaySettings {
        var settings = GatewaySettings(
            address, properties: clientProperties.filter { !$0.key.hasPrefix(TableConfigs.prefix) })
        settings.tables = tables?.catalog
        settings.tableClientProperties = clientProperties.keys(under: TableConfigs.clientPrefix)
        settings.allowedOrigins = allowedOrigins
        settings.isReadOnly = isReadOnly
        settings.pathPrefix = pathPrefix
        settings.version = Version.text
        settings.connect = connect
        if isEncrypted { settings.tls = try ListenerTLS { tlsProperties[$0] } }
        return settings
    }

    func start() throws -> @Sendable () async -> Void {
        let socket = BoundSocket(descriptor: Int32(MT_LISTENER_DESCRIPTOR), port: port)
        let gateway = try Gateway(try settings(), socket: socket, log: Logger(label: Self.label))
        return { await gateway.stop() }
    }
}
