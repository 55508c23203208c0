import BrokerCore
import Foundation
import KafkaConfig
import Logging
import MartletClient
import MartletServer
import Supervision
import TableCatalog
import ToolSupport
import TopicTables

/// A node's table writer (`martlet.table.warehouse`, ADR 68).
struct TableAddOn: AddOn {
    static let command = "node-tables"
    static let name = "the table writer"
    static let label = "martlet.table"
    static let memoryKey = ConfigKey.martletTableMemoryMax
    /// The uptime after which the writer's restart backoff is reset.
    static let stableAfter = Duration.seconds(10)

    let catalog: CatalogSettings
    /// The node's keys under `martlet.table.client.`, without the prefix.
    let ownClient: [String: String]
    /// The node's keys under `martlet.table.schema.registry.`, without the prefix.
    private let registry: [String: String]
    private let nodeID: Int32
    private var clusterID = ""
    private var memoryMax = 0
    /// How the writer's clients connect to the cluster.
    var clientProperties: [String: String] = [:]

    /// Returns nil for a node that writes no tables. It creates no file and starts nothing.
    ///
    /// - Parameter isDefault: whether the node was started without a config file.
    /// - Throws: `Failure` for an invalid key. A node that has no `martlet.table.*` key only logs
    ///   why it cannot use the default warehouse.
    init?(
        _ config: BrokerConfig, _ node: NodeOptions, isDefault: Bool, _ log: Logger
    ) throws(Failure) {
        let hasPeers = node.quorum.map {
            $0.staticVoters.count > 1 || $0.bootstrap.count > 1 || $0.autoJoin
        }
        let isAlone = node.isController && hasPeers != true
        let fallback = isDefault && isAlone ? node.logDirectories.first.map { $0 + "-tables" } : nil
        guard node.isBroker, let warehouse = config.text(.martletTableWarehouse) ?? fallback,
            !warehouse.isEmpty
        else { return nil }
        let texts = config.staticConfigs.texts
        nodeID = node.nodeID.rawValue
        ownClient = texts.keys(under: TableConfigs.clientPrefix)
        registry = texts.keys(under: TableConfigs.registryPrefix)
        do {
            catalog = try CatalogSettings(
                config, warehouse: warehouse,
                workingDirectory: FileManager.default.currentDirectoryPath)
            _ = try ExternalSchemas(registry)
            var properties = config.clientProperties(node.listeners, ownClient)
            // The listener's port may not be known yet.
            properties["bootstrap.servers"] = ownClient["bootstrap.servers"]
            _ = try Self.network(properties)
        } catch {
            if texts.keys.contains(where: { $0.hasPrefix(TableConfigs.prefix) }) {
                throw Failure(error.reason)
            }
            log.info("topics cannot be tables on this node: \(error.reason)")
            return nil
        }
        for warning in catalog.warnings { log.warning("\(warning)") }
    }

    private static func network(_ properties: [String: String]) throws(Failure) -> NetworkSettings {
        var settings = AdminSettings(network: NetworkSettings(bootstrap: []))
        settings.network.clientID = "martlet-tables"
        do throws(ClientError) { try settings.apply(properties) } catch {
            throw Failure(
                "The table writer's client configs are invalid: \(error).",
                remedy: "Set them with the prefix \(TableConfigs.clientPrefix)")
        }
        settings.network.createsTopics = false
        return settings.network
    }

    /// Makes the node start the writer once a table is assigned to it.
    func launch(_ config: BrokerConfig, on server: Server) -> NodeTables {
        let tables = NodeTables(server, nodeID: nodeID) { dialogue in
            var addOn = self
            let container = ControlGroup.memoryLimit
            addOn.clusterID = server.clusterID
            addOn.memoryMax = Self.memoryMax(config, containerMemory: container)
            return try addOn.supervise(config, containerMemory: container, dialogue: dialogue) {
                (server.securityConfig ?? config).clientProperties(server.listeners, ownClient)
            }
        }
        server.watchTables(tables)
        if !server.tables.isEmpty { tables.tablesMayHaveChanged() }
        return tables
    }

    func start() throws -> @Sendable () async -> Void {
        let (log, network) = (Logger(label: Self.label), try Self.network(clientProperties))
        let context = TableContext(
            nodeID: nodeID, clusterID: clusterID, version: Version.martlet, memoryMax: memoryMax,
            network: network,
            catalog: try catalog.open(network: network, log: log),
            schemas: try ExternalSchemas(registry) ?? ClusterSchemas(network, log: log), log: log)
        // After a failure here the process is useless, and the node replaces it.
        @Sendable func exitOnError(_ body: () throws -> Void) {
            do { try body() } catch {
                log.critical("the channel between \(Self.name) and the node has failed: \(error)")
                exit(1)
            }
        }
        let service = try TableService(context) { report in
            exitOnError { ParentChannel.send(Array(try JSONEncoder().encode(report))) }
        }
        Thread.detachNewThread {
            while let line = ParentChannel.receive() {
                exitOnError {
                    service.assign(try JSONDecoder().decode(TableOrders.self, from: Data(line)))
                }
            }
        }
        return { service.stop() }
    }
}
