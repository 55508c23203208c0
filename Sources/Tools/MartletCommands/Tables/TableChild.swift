import Foundation
import KafkaConfig
import Logging
import MartletClient
import NodeCommands
import NodeStatus
import Supervision
import TableCatalog
import TableTools
import TableWriterProcess
import ToolSupport

extension TableAddOn: RunnableAddOn {
    /// The node's keys under `martlet.table.schema.registry.`, without the prefix.
    private var registry: [String: String] {
        warehouse.properties.keys(under: TableConfigs.registryPrefix)
    }

    /// Throws if a config is invalid. Returns the warnings about the others.
    func check() throws -> [String] {
        let catalog = try CatalogSettings(warehouse)
        _ = try ExternalSchemas(registry)
        _ = try Self.network(clientProperties)
        return catalog.warnings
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

    package func start() throws -> @Sendable () async -> Void {
        let log = Logger(label: Self.label)
        let network = try Self.network(clientProperties)
        let catalog = try CatalogSettings(warehouse)
        let context = TableContext(
            nodeID: nodeID, clusterID: clusterID, version: Version.martlet, memoryMax: memoryMax,
            network: network,
            catalog: try catalog.open(network: network, log: log),
            warehouse: catalog.externalURI == nil ? catalog.location : nil,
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
