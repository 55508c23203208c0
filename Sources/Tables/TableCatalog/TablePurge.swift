import Iceberg
import IcebergOperations
import KafkaText
import Warehouse

/// The deletion of a dropped table's files (`purgeRequested=true`, ADR 87). All calls block.
///
/// A file is deleted only if it is inside the table's location, and no other table names it. In a
/// location that the user has chosen, which may hold other files, the table must also name it.
struct TablePurge {
    private let table: LoadedTable
    private let warehouse: WarehouseSettings
    /// The files that the table names; nil if the catalog has created its location for it alone.
    private var own: UTF8Set?
    /// The files in the location that other tables name.
    private var shared = UTF8Set()

    /// Decides which files to delete, and changes nothing.
    ///
    /// - Throws: `rejected` if the table forbids it, and `unavailable` if a table is unreadable.
    init(_ pointer: CatalogState.Table, in state: CatalogState, of catalog: BuiltInCatalog)
        throws(CatalogError)
    {
        table = try catalog.load(pointer, in: state)
        warehouse = catalog.storage.settings
        if let setting = table.metadata.properties["gc.enabled"], setting.lowercased() != "true" {
            throw CatalogError(
                .rejected,
                "table \(pointer.identifier) has gc.enabled=\(setting), so other tables may use its "
                    + "files; drop it without purging, or set that property to true")
        }
        var reading = pointer.identifier
        do {
            if !pointer.location.hasSuffix(pointer.uuid) {
                own = try files(of: table, foreignOnly: false)
            }
            for other in state.tables.values where other != pointer {
                reading = other.identifier
                for file in try files(of: catalog.load(other, in: state), foreignOnly: true) {
                    shared.insert(file)
                }
            }
        } catch {
            throw CatalogError(
                .unavailable,
                "cannot purge table \(pointer.identifier), because the files of table \(reading) "
                    + "are unknown. Drop it without purging, or correct this: \(error)")
        }
    }

    /// Deletes the files, those of the metadata last.
    func run() throws(TableFileError) {
        let doomed = try table.files.list(prefix: table.metadata.location + "/").map(\.location)
            .filter { location in
                guard let path = path(of: location) else { return false }
                return own?.contains(path) != false && !shared.contains(path)
            }
        for isMetadata in [false, true] {
            for file in doomed where file.hasSuffix(".metadata.json") == isMetadata {
                try table.files.delete(file)
            }
        }
    }

    /// Returns the paths of the files that `other` names in this table's location.
    private func files(of other: LoadedTable, foreignOnly: Bool) throws -> UTF8Set {
        var found = UTF8Set()
        try other.forEachFile(foreignOnly: foreignOnly, mayRead: warehouse.admits(tableAt:)) {
            if let path = path(of: $0) { found.insert(path) }
        }
        return found
    }

    /// Returns the one spelling of a file's location, or nil if it is outside the table's.
    private func path(of location: String) -> String? {
        guard let names = warehouse.names(of: location),
            let root = warehouse.names(of: table.metadata.location), names.isWithin(root)
        else { return nil }
        return names.joined(separator: "/")
    }
}
