import CProcessCalls
import KafkaConfig
import ListeningSockets
import Logging
import MartletGateway
import NodeCommands
import ServerTLS
import Supervision
import TableCatalog
import ToolSupport

extension GatewayAddOn: RunnableAddOn {
    /// Returns the gateway's settings, without a catalog if its configs are invalid.
    func settings(_ log: Logger) throws -> GatewaySettings {
        var settings = GatewaySettings(
            address, properties: clientProperties.filter { !$0.key.hasPrefix(TableConfigs.prefix) })
        do { settings.tables = try warehouse.map { try CatalogSettings($0) } } catch {
            log.error("the catalog of tables is unavailable: \(error)")
        }
        settings.tableClientProperties = clientProperties.keys(under: TableConfigs.clientPrefix)
        settings.allowedOrigins = allowedOrigins
        settings.isReadOnly = isReadOnly
        settings.pathPrefix = pathPrefix
        settings.version = Version.text
        settings.connect = connect
        if address.isEncrypted { settings.tls = try ListenerTLS { tlsProperties[$0] } }
        return settings
    }

    package func start() throws -> @Sendable () async -> Void {
        let socket = BoundSocket(descriptor: Int32(MT_LISTENER_DESCRIPTOR), port: address.port)
        let log = Logger(label: Self.label)
        let gateway = try Gateway(try settings(log), socket: socket, log: log)
        return { await gateway.stop() }
    }
}
