import Iceberg
import KafkaText

/// A record of the catalog's topic. The key and the value are JSON objects.
struct CatalogRecord: Sendable, Equatable {
    /// The maximum size in bytes of a key and its value.
    static let maxBytes = 16 << 10
    /// The version of the values that this release writes and reads.
    static let version = 1

    let key: [UInt8]
    /// Nil for a tombstone.
    let value: [UInt8]?
}

extension CatalogRecord {
    static let warehouseKey = JSONValue.members(["type": .string("warehouse")]).bytes

    static func key(ofNamespace levels: [String]) -> [UInt8] {
        JSONValue.members(["type": .string("namespace"), "namespace": .strings(levels)]).bytes
    }

    static func key(of table: TableIdentifier) -> [UInt8] {
        JSONValue.members([
            "type": .string("table"), "namespace": .strings(table.namespace),
            "name": .string(table.name),
        ]).bytes
    }

    private init(_ key: [UInt8], _ members: KeyValuePairs<String, JSONValue>) {
        let all =
            [("version", JSONValue.integer(Self.version))] + members.map { ($0.key, $0.value) }
        self.init(key: key, value: JSONValue.object(JSONObject(all)).bytes)
    }

    init(_ claim: CatalogState.Claim) {
        self.init(
            Self.warehouseKey,
            ["location": .string(claim.location), "marker": .string(claim.marker)])
    }

    init(_ namespace: CatalogState.Namespace) {
        self.init(
            Self.key(ofNamespace: namespace.levels), ["properties": .object(namespace.properties)])
    }

    init(_ table: CatalogState.Table) {
        self.init(
            Self.key(of: table.identifier),
            [
                "uuid": .string(table.uuid), "location": .string(table.location),
                "metadata-location": .string(table.metadataLocation),
                "topics": .strings(table.topics),
            ])
    }
}

/// The contents of the built-in catalog, built by replaying the committed records of its topic.
package struct CatalogState: Sendable {
    /// The warehouse that holds the tables, and the name of the cluster's marker in it.
    struct Claim: Sendable, Equatable {
        let location: String
        let marker: String
    }

    struct Namespace: Sendable {
        let levels: [String]
        var properties = JSONObject()
    }

    /// The pointer to a table's current metadata.
    struct Table: Sendable, Equatable {
        var identifier: TableIdentifier
        let uuid: String
        let location: String
        let metadataLocation: String
        /// The topics whose records the table holds. Loading it requires READ on each.
        let topics: [String]
    }

    private(set) var claim: Claim?
    private(set) var namespaces: [[UInt8]: Namespace] = [:]
    private(set) var tables: [[UInt8]: Table] = [:]
    /// The reason for each key whose latest value is not understood.
    private var unreadable: [[UInt8]: String] = [:]

    package init() {}

    subscript(table: TableIdentifier) -> Table? { tables[CatalogRecord.key(of: table)] }

    subscript(namespace levels: [String]) -> Namespace? {
        namespaces[CatalogRecord.key(ofNamespace: levels)]
    }

    /// Applies a record. One that is not understood makes `check` fail until it is replaced.
    package mutating func replay(key: [UInt8], value: [UInt8]?) {
        (namespaces[key], tables[key], unreadable[key]) = (nil, nil, nil)
        if key == CatalogRecord.warehouseKey { claim = nil }
        guard let value else { return }
        do { try insert(key, value) } catch { unreadable[key] = error.description }
    }

    private mutating func insert(_ key: [UInt8], _ bytes: [UInt8]) throws(DataError) {
        guard key.count + bytes.count <= CatalogRecord.maxBytes else {
            throw DataError("it has more than \(CatalogRecord.maxBytes) bytes")
        }
        let (name, value) = (try JSONValue(parsing: key), try JSONValue(parsing: bytes))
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
                + "\(CatalogTopic.name): \(reason). Upgrade this node if a newer version wrote it, "
                + "and otherwise write a tombstone for its key")
    }

    // MARK: Namespaces

    /// Returns whether a namespace exists by itself or as the parent of another.
    func hasNamespace(_ levels: [String]) -> Bool {
        self[namespace: levels] != nil || namespaces.values.contains { $0.levels.isWithin(levels) }
    }

    /// Returns the pointers of the tables in a namespace and in those below it.
    func tables(within levels: [String]) -> [Table] {
        tables.values.filter { $0.identifier.namespace.isWithin(levels) }
    }
}

extension [String] {
    /// Returns whether this namespace or path equals another or lies below it, by UTF-8 bytes.
    func isWithin(_ parent: [String]) -> Bool { starts(with: parent) { $0.hasSameBytes(as: $1) } }
}

extension JSONValue {
    static func strings(_ texts: [String]) -> JSONValue { .array(texts.map { .string($0) }) }

    /// The elements of an array of strings; nil for any other value.
    var strings: [String]? {
        guard let array, case let texts = array.compactMap(\.string), texts.count == array.count
        else { return nil }
        return texts
    }
}
