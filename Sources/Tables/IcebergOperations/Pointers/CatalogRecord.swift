import Iceberg
import KafkaConfig
import KafkaText

/// A record of the built-in table catalog's topic. The key and the value are JSON objects.
package struct CatalogRecord: Sendable, Equatable {
    /// The compacted topic, which has one partition.
    package static let topic = TableConfigs.catalogTopic
    /// The maximum size in bytes of a key and its value.
    package static let maxBytes = 16 << 10
    /// The version of the values that this release writes and reads.
    static let version = 1
    static let warehouseKey = JSONValue.members(["type": .string("warehouse")]).bytes

    package let key: [UInt8]
    /// Nil for a tombstone.
    package let value: [UInt8]?

    /// The size in bytes of the key and the value.
    package var size: Int { key.count + (value?.count ?? 0) }

    package init(key: [UInt8], value: [UInt8]?) {
        self.key = key
        self.value = value
    }

    private init(_ key: [UInt8], _ members: KeyValuePairs<String, JSONValue>) {
        let all =
            [("version", JSONValue.integer(Self.version))] + members.map { ($0.key, $0.value) }
        self.init(key: key, value: JSONValue.object(JSONObject(all)).bytes)
    }

    /// Creates the record that names the warehouse and the cluster's marker in it.
    package init(warehouse location: String, marker: String) {
        self.init(Self.warehouseKey, ["location": .string(location), "marker": .string(marker)])
    }

    package init(_ namespace: CatalogState.Namespace) {
        self.init(
            Self.key(ofNamespace: namespace.levels), ["properties": .object(namespace.properties)])
    }

    package init(_ table: CatalogState.Table) {
        self.init(
            Self.key(of: table.identifier),
            [
                "uuid": .string(table.uuid), "location": .string(table.location),
                "metadata-location": .string(table.metadataLocation),
                "topics": .strings(table.topics),
            ])
    }

    /// Returns the key of a namespace's record.
    package static func key(ofNamespace levels: [String]) -> [UInt8] {
        JSONValue.members(["type": .string("namespace"), "namespace": .strings(levels)]).bytes
    }

    /// Returns the key of a table's record.
    package static func key(of table: TableIdentifier) -> [UInt8] {
        JSONValue.members([
            "type": .string("table"), "namespace": .strings(table.namespace),
            "name": .string(table.name),
        ]).bytes
    }
}

extension JSONValue {
    /// Returns an array of strings.
    package static func strings(_ texts: [String]) -> JSONValue {
        .array(texts.map { .string($0) })
    }

    /// The elements of an array of strings; nil for any other value.
    package var strings: [String]? {
        guard let array, case let texts = array.compactMap(\.string), texts.count == array.count
        else { return nil }
        return texts
    }
}
