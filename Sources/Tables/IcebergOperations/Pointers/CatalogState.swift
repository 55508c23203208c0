import Iceberg
import KafkaText

/// The contents of the built-in catalog, built by replaying the committed records of its topic.
package struct CatalogState: Sendable {
    /// The warehouse that holds the tables, and the name of the cluster's marker in it.
    package struct Claim: Sendable, Equatable {
        package let location: String
        package let marker: String
    }

    /// A namespace that was created explicitly, or with its first table.
    package struct Namespace: Sendable {
        package let levels: [String]
        package let properties: JSONObject

        package init(levels: [String], properties: JSONObject = JSONObject()) {
            self.levels = levels
            self.properties = properties
        }
    }

    /// The pointer to a table's current metadata.
    package struct Table: Sendable, Equatable {
        package var identifier: TableIdentifier
        package let uuid: String
        package let location: String
        package let metadataLocation: String
        /// The topics whose records the table holds. Loading it requires READ on each.
        package let topics: [String]
    }

    package private(set) var claim: Claim?
    package private(set) var namespaces: [[UInt8]: Namespace] = [:]
    package private(set) var tables: [[UInt8]: Table] = [:]
    /// The reason for each key whose latest value is not understood.
    private var unreadable: [[UInt8]: String] = [:]

    package init() {}

    package subscript(table: TableIdentifier) -> Table? { tables[CatalogRecord.key(of: table)] }

    package subscript(namespace levels: [String]) -> Namespace? {
        namespaces[CatalogRecord.key(ofNamespace: levels)]
    }

    /// Applies a record. One that is not understood makes `check` fail until it is replaced.
    package mutating func replay(key: [UInt8], value: [UInt8]?) {
        namespaces[key] = nil
        tables[key] = nil
        unreadable[key] = nil
        if key == CatalogRecord.warehouseKey { claim = nil }
        guard let value else { return }
        do { try insert(key, value) } catch { unreadable[key] = error.description }
    }

    private mutating func insert(_ key: [UInt8], _ bytes: [UInt8]) throws(DataError) {
        guard key.count + bytes.count <= CatalogRecord.maxBytes else {
            throw DataError("it has more than \(CatalogRecord.maxBytes) bytes")
        }
        let name = try JSONValue(parsing: key)
        let value = try JSONValue(parsing: bytes)
        guard value["version"]?.integer == CatalogRecord.version else {
            throw DataError("its version is not \(CatalogRecord.version)")
        }
        func text(_ member: String) throws(DataError) -> String {
            guard let text = value[member]?.string else { throw DataError("it lacks \(member)") }
            return text
        }
        let levels = name["namespace"]?.strings ?? []
        let table = TableIdentifier(namespace: levels, name: name["name"]?.string ?? "")
        if key == CatalogRecord.warehouseKey {
            claim = Claim(location: try text("location"), marker: try text("marker"))
        } else if key == CatalogRecord.key(ofNamespace: levels),
            let properties = value["properties"]?.object
        {
            namespaces[key] = Namespace(levels: levels, properties: properties)
        } else if key == CatalogRecord.key(of: table), let topics = value["topics"]?.strings {
            tables[key] = Table(
                identifier: table, uuid: try text("uuid"), location: try text("location"),
                metadataLocation: try text("metadata-location"), topics: topics)
        } else {
            throw DataError("its type is unknown, or its value is incomplete")
        }
    }

    /// Throws if the state lacks a record that this release does not understand.
    package func check() throws(CatalogError) {
        guard let (key, reason) = unreadable.min(by: { $0.key.lexicographicallyPrecedes($1.key) })
        else { return }
        throw CatalogError(
            .unavailable,
            "cannot read the record \(String(decoding: key.prefix(300), as: UTF8.self)) of topic "
                + "\(CatalogRecord.topic): \(reason). Upgrade this node if a newer version wrote "
                + "it, and otherwise write a tombstone for its key")
    }

    // MARK: Namespaces

    /// Returns whether a namespace exists by itself or as the parent of another.
    package func hasNamespace(_ levels: [String]) -> Bool {
        self[namespace: levels] != nil || namespaces.values.contains { $0.levels.isWithin(levels) }
    }

    /// Returns the pointers of the tables in a namespace and in those below it.
    package func tables(within levels: [String]) -> [Table] {
        tables.values.filter { $0.identifier.namespace.isWithin(levels) }
    }
}

extension [String] {
    /// Returns whether this namespace or path equals another or lies below it, by UTF-8 bytes.
    package func isWithin(_ parent: [String]) -> Bool {
        starts(with: parent) { $0.hasSameBytes(as: $1) }
    }
}

extension CatalogState.Table {
    /// The prefix of the table properties that hold a topic's offsets, and thus name it.
    private static let offsetsPrefix = "martlet.offsets."

    /// Creates the pointer to a metadata file.
    package init(_ identifier: TableIdentifier, _ metadata: TableMetadata, at file: String) {
        let topics = metadata.properties.keys.compactMap {
            $0.droppingBytePrefix(Self.offsetsPrefix).map(String.init)
        }
        self.init(
            identifier: identifier, uuid: metadata.uuid, location: metadata.location,
            metadataLocation: file, topics: UTF8Set(topics).sortedByBytes())
    }
}
