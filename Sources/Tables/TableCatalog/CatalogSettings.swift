import Iceberg
import KafkaConfig
import KafkaText
import Logging
import MartletClient
import StoreBackends
import Warehouse

/// A node's `martlet.table.warehouse` and `martlet.table.catalog.*` configs. They include secrets.
package struct CatalogSettings: Codable, Sendable, Equatable {
    /// The prefixes of Iceberg's keys that only tune its Java client.
    private static let irrelevant = [
        "cache", "clients", "rest-metrics-reporting-enabled", "rest-page-size", "s3.multipart.",
        "s3.staging-dir", "s3.retry.", "s3.preload-client-enabled", "s3.checksum-enabled",
        "s3.delete.batch-size", "s3.delete.num-threads", "http-client.type", "http-client.apache.",
        "http-client.urlconnection.", "rest.client.connection", "rest.client.max-",
    ]
    /// The prefixes of the keys that may change results or protection.
    private static let significant = [
        "s3.", "client.", "rest.", "http-client.", "ssl.", "encryption.", "gcs.", "adls.", "glue.",
        "table-default.", "table-override.", "token", "urn:",
    ]
    /// The supported values of the keys that select an implementation or a feature.
    private static let fixed = [
        "type": ["rest"], "catalog-impl": ["org.apache.iceberg.rest.RESTCatalog"],
        "io-impl": [
            "org.apache.iceberg.io.ResolvingFileIO", "org.apache.iceberg.aws.s3.S3FileIO",
            "org.apache.iceberg.hadoop.HadoopFileIO",
        ],
        "token-refresh-enabled": ["true"], "token-exchange-enabled": ["true", "false"],
        "s3.remote-signing-enabled": ["false"], "s3.delete-enabled": ["true"],
        "s3.access-grants.enabled": ["false"], "s3.dualstack-enabled": ["false"],
        "s3.acceleration-enabled": ["false"], "s3.cross-region-access-enabled": ["false"],
    ]

    private(set) var warehouse: WarehouseSettings
    /// The keys of an external catalog, without their prefix; empty for the built-in one.
    private let external: [String: String]
    /// A message for each key that is ignored because it is unknown.
    package private(set) var warnings: [String] = []

    /// Checks a node's configuration. It creates nothing and sends no request.
    package init(_ node: NodeWarehouse) throws(ConfigError) {
        try self.init(properties: node.properties, workingDirectory: node.workingDirectory)
        warehouse.isDefault = node.isDefault
        try warehouse.checkSeparate(from: node)
    }

    /// Reads the keys from the properties of a process that is not a node, and skips all others.
    package init(properties: [String: String], workingDirectory: String) throws(ConfigError) {
        var catalog: [String: String] = [:]
        for (key, value) in properties where !value.javaTrimmed.isEmpty {
            guard let name = key.droppingBytePrefix(TableConfigs.catalogPrefix) else { continue }
            catalog[String(name)] = value.javaTrimmed
        }
        let isExternal = catalog["uri"] != nil
        for (key, value) in catalog.sorted(by: <) {
            guard try !Self.isKnown(key, value, isExternal: isExternal) else { continue }
            warnings.append(
                "Ignoring the unknown configuration \(TableConfigs.catalogPrefix)\(key)")
        }
        let key = ConfigKey.martletTableWarehouse.name
        guard let location = properties[key] else { throw .missing(name: key) }
        let s3 = S3Settings(catalog)
        if s3 != S3Settings([:]) { try s3.check() }
        warehouse = try WarehouseSettings(location, s3: s3, workingDirectory: workingDirectory)
        external = isExternal ? catalog : [:]
        if isExternal { _ = try RESTSettings(catalog) }
    }

    private static func isKnown(_ key: String, _ value: String, isExternal: Bool)
        throws(ConfigError) -> Bool
    {
        let name = TableConfigs.catalogPrefix + key
        if let values = fixed[key] {
            guard values.contains(where: { $0.lowercased() == value.lowercased() }) else {
                throw .invalidValue(
                    name: name, value: value,
                    reason: "Martlet supports only \(values.joined(separator: " and "))")
            }
            return true
        }
        if RESTSettings.reads(key), !isExternal {
            throw .conflict(
                "\(name) is for an external catalog; remove it, or set "
                    + "\(TableConfigs.catalogPrefix)uri")
        }
        if RESTSettings.reads(key) || S3Settings.reads(key) { return true }
        if irrelevant.contains(where: key.hasPrefix) { return true }
        guard significant.contains(where: key.hasPrefix) else { return false }
        throw .notAllowed(
            name: name,
            reason: "\(name) is not supported. Remove it, and configure the same in the bucket, "
                + "the catalog or the node's AWS profile")
    }

    /// The warehouse: `file:///path` or `s3://bucket/prefix`.
    package var location: String { warehouse.location }

    /// The URL of the external catalog; nil for the built-in one.
    package var externalURI: String? { external["uri"] }

    /// Returns the catalog without sending a request. A process needs only one: all its threads may
    /// use it, and their commits then share transactions.
    ///
    /// - Parameter network: how the built-in catalog reaches its topic.
    package func open(network: NetworkSettings, log: Logger) throws(CatalogError)
        -> any IcebergCatalog & Sendable
    {
        guard externalURI != nil else { return try openBuiltIn(network: network, log: log) }
        do { return ExternalCatalog(try RESTSettings(external), storage(log)) } catch {
            throw CatalogError(.rejected, error.description)
        }
    }

    /// Returns the built-in catalog without sending a request.
    package func openBuiltIn(network: NetworkSettings, log: Logger) throws(CatalogError)
        -> BuiltInCatalog
    {
        do {
            let writer = CatalogTopicWriter(try CatalogTopic(network, log), log)
            return BuiltInCatalog(writer, storage(log)) { log.warning("\($0)") }
        } catch { throw CatalogError(.rejected, "\(error); check \(TableConfigs.clientPrefix)*") }
    }

    private func storage(_ log: Logger) -> TableStorage {
        TableStorage(warehouse) { log.warning("\($0)") }
    }
}
