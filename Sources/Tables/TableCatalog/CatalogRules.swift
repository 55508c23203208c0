import Iceberg
import IcebergOperations
import KafkaText
import Warehouse

/// The conditions under which the catalog may change.
extension CatalogState {
    /// The maximum number of tables and namespaces together.
    static let maxEntries = 100_000

    /// Returns a table's pointer, or throws `notFound`.
    func pointer(of table: TableIdentifier) throws(CatalogError) -> Table {
        guard let pointer = self[table] else {
            throw CatalogError(.notFound, "table \(table) does not exist")
        }
        return pointer
    }

    /// Throws if the catalog has tables in another warehouse.
    func checkMayClaim(_ location: String) throws(CatalogError) {
        guard let claim, !tables.isEmpty else { return }
        throw CatalogError(
            .unavailable,
            "the cluster's tables are in \(claim.location), but this node has \(location). Set "
                + "martlet.table.warehouse to the same location on all nodes, or drop all tables")
    }

    /// Throws unless a namespace or table may be created with these parts as its name.
    func checkMayAdd(named parts: [String]) throws(CatalogError) {
        let bytes = parts.joined(separator: ".").utf8
        guard !parts.isEmpty, !parts.contains(""), bytes.count <= BuiltInCatalog.maxNameBytes,
            !bytes.contains(where: { $0 < 0x20 })
        else {
            throw CatalogError(
                .rejected,
                "a name must have no empty parts or control characters, and with its namespace at "
                    + "most \(BuiltInCatalog.maxNameBytes) bytes")
        }
        guard tables.count + namespaces.count < Self.maxEntries else {
            throw CatalogError(
                .rejected, "the catalog has \(Self.maxEntries) tables and namespaces; drop some")
        }
    }

    /// Throws unless a table's name is valid and free.
    func checkIsFree(_ table: TableIdentifier) throws(CatalogError) {
        try checkMayAdd(named: table.namespace.isEmpty ? [] : table.namespace + [table.name])
        guard self[table] == nil else {
            throw CatalogError(.alreadyExists, "table \(table) already exists")
        }
    }

    /// Throws unless a new table's name is free, and its location apart from all others.
    func checkMayAdd(_ new: Table, in warehouse: WarehouseSettings) throws(CatalogError) {
        try checkIsFree(new.identifier)
        try checkCase(of: new)
        try checkIsApart(new, in: warehouse)
    }

    /// Throws if a table's location overlaps that of a table with another name.
    func checkIsApart(_ new: Table, in warehouse: WarehouseSettings) throws(CatalogError) {
        let own = warehouse.names(of: new.location) ?? []
        for table in tables.values where table.identifier != new.identifier {
            guard let other = warehouse.names(of: table.location),
                own.isWithin(other) || other.isWithin(own)
            else { continue }
            throw CatalogError(
                .rejected,
                "\(new.location) overlaps the location of table \(table.identifier); choose another, "
                    + "or drop that table")
        }
    }

    /// Returns the records that add a table and its namespace, or throws as `checkMayAdd` does.
    func addition(_ new: Table, _ warehouse: WarehouseSettings) throws(CatalogError)
        -> [CatalogRecord]
    {
        try checkMayAdd(new, in: warehouse)
        return creation(ofNamespace: new.identifier.namespace) + [CatalogRecord(new)]
    }

    /// Returns the record that creates a namespace, unless it has one.
    func creation(ofNamespace levels: [String]) -> [CatalogRecord] {
        self[namespace: levels] == nil ? [CatalogRecord(Namespace(levels: levels))] : []
    }
}
