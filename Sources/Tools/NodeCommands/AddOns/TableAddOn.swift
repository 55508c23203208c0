import BrokerCore
import CommandLineSupport
import Foundation
import KafkaConfig
import KafkaTLS
import Logging
import MartletServer
import StoreBackends
import Supervision

/// A node's table writer (`martlet.table.warehouse`, ADR 68).
package struct TableAddOn: AddOn {
    package static let command = "node-tables"
    package static let name = "the table writer"
    package static let label = "martlet.table"
    package static let memoryKey = ConfigKey.martletTableMemoryMax
    /// The uptime after which the writer's restart backoff is reset.
    package static let stableAfter = Duration.seconds(10)

    /// The node's `martlet.table.*` configs.
    package let warehouse: NodeWarehouse
    package let nodeID: Int32
    package private(set) var clusterID = ""
    /// The writer's memory limit in bytes.
    package private(set) var memoryMax = 0
    /// How the writer's clients connect to the cluster.
    package var clientProperties: [String: String] = [:]

    /// Returns nil for a node that writes no tables. It creates no file and starts nothing.
    ///
    /// - Parameter isDefault: whether the node was started without a config file.
    /// - Throws: `Failure` for an invalid key. A node that has no `martlet.table.*` key only logs
    ///   why it cannot use the default warehouse.
    init?(
        _ config: BrokerConfig, _ node: NodeOptions, isDefault: Bool, _ code: any AddOnCode.Type,
        _ log: Logger
    ) throws(Failure) {
        let hasPeers = node.quorum.map {
            $0.staticVoters.count > 1 || $0.bootstrap.count > 1 || $0.autoJoin
        }
        let isAlone = node.isController && hasPeers != true
        let fallback = isDefault && isAlone ? node.logDirectories.first.map { $0 + "-tables" } : nil
        guard node.isBroker, let location = config.text(.martletTableWarehouse) ?? fallback,
            !location.isEmpty
        else { return nil }
        let texts = config.staticConfigs.texts
        nodeID = node.nodeID.rawValue
        let ownClient = texts.keys(under: TableConfigs.clientPrefix)
        clientProperties = config.clientProperties(node.listeners, ownClient)
        // The listener's port may not be known yet.
        clientProperties["bootstrap.servers"] = ownClient["bootstrap.servers"]
        do {
            warehouse = try NodeWarehouse(
                config, warehouse: location,
                workingDirectory: FileManager.default.currentDirectoryPath)
            try code.check(self, log)
        } catch {
            if texts.keys.contains(where: { $0.hasPrefix(TableConfigs.prefix) }) {
                throw Failure(error.reason)
            }
            log.info("topics cannot be tables on this node: \(error.reason)")
            return nil
        }
    }

    /// Makes the node start the writer once a table is assigned to it.
    func launch(_ config: BrokerConfig, on server: Server, _ code: any AddOnCode.Type) -> NodeTables
    {
        let ownClient = warehouse.properties.keys(under: TableConfigs.clientPrefix)
        let tables = NodeTables(server, nodeID: nodeID) { dialogue in
            var addOn = self
            let container = ControlGroup.memoryLimit
            addOn.clusterID = server.clusterID
            addOn.memoryMax = Self.memoryMax(config, containerMemory: container)
            return try addOn.supervise(
                config, binary: code.binary, containerMemory: container, dialogue: dialogue
            ) {
                (server.securityConfig ?? config).clientProperties(server.listeners, ownClient)
            }
        }
        server.watchTables(tables)
        if !server.tables.isEmpty { tables.tablesMayHaveChanged() }
        return tables
    }
}
