import Iceberg
import IcebergOperations
import KafkaWire
import MartletParquet

/// A catalog in memory, whose commits a test can observe, fail or delay.
package final class MemoryCatalog: IcebergCatalog {
    /// The ways in which a commit fails.
    package enum Fault: Sendable {
        /// The commit is not applied, and the caller learns that.
        case unavailable
        /// The outcome is unknown, and the commit is never applied.
        case lostRequest
        /// The outcome is unknown, and the commit is applied.
        case lostResponse
        /// The outcome is unknown, and the commit waits for `deliverDelayed()`.
        case delayed
    }

    package let files: FaultyTableFiles
    package var isBuiltIn = true
    /// The time in milliseconds since 1970. Only the test advances it.
    package var now: Int64 = 1_800_000_000_000
    /// The tables. Remove one to drop it, or assign an earlier value to restore the catalog.
    package var tables: [TableIdentifier: LoadedTable] = [:]
    /// Chooses the fault of a commit. It may itself commit, as another writer.
    package var beforeCommit: (TableCommit, TableIdentifier) -> Fault? = { _, _ in nil }
    /// Runs before each load, and fails it by throwing.
    package var beforeLoad: (TableIdentifier) throws(CatalogError) -> Void = { _ in }
    /// Runs after each commit that is applied.
    package var afterCommit: (TableIdentifier, LoadedTable) -> Void = { _, _ in }
    private let warehouse: String
    private var delayed: [(TableCommit, TableIdentifier)] = []
    private var generator = SplitMix64(seed: 1)
    private var versions = 0

    /// Creates a catalog without tables. A table's location depends only on its name.
    package init(
        files: FaultyTableFiles = FaultyTableFiles(), warehouse: String = "mem://warehouse"
    ) {
        self.files = files
        self.warehouse = warehouse
    }

    /// Returns the environment of a writer whose clocks both show `now`.
    package func environment(clusterID: String = "cluster", seed: UInt64) -> WriterEnvironment {
        var generator = SplitMix64(seed: seed)
        return WriterEnvironment(
            clusterID: clusterID, createdBy: "martlet version 0.0.0", now: { self.now },
            uptime: { self.now }, random: { generator.next() })
    }

    package func load(_ table: TableIdentifier) throws(CatalogError) -> LoadedTable {
        try beforeLoad(table)
        return try find(table)
    }

    package func create(
        _ request: CreateTableRequest, in namespace: [String]
    ) throws(CatalogError) -> LoadedTable {
        let table = TableIdentifier(namespace: namespace, name: request.name)
        guard tables[table] == nil else { throw CatalogError(.alreadyExists, "\(table) exists.") }
        let metadata = try TableMetadata(
            creating: request,
            location: ([warehouse] + namespace + [request.name]).joined(separator: "/"),
            uuid: TableMetadata.uuidText(using: &generator), now: now)
        return store(metadata, as: table)
    }

    package func commit(
        _ commit: TableCommit, to table: TableIdentifier
    ) throws(CatalogError) -> LoadedTable {
        switch beforeCommit(commit, table) {
        case nil: return try apply(commit, to: table)
        case .unavailable: throw CatalogError(.unavailable, "The catalog is unavailable.")
        case .lostRequest: break
        case .lostResponse: _ = try? apply(commit, to: table)
        case .delayed: delayed.append((commit, table))
        }
        throw CatalogError(.unknownOutcome, "The catalog did not respond.")
    }

    /// Applies the delayed commits whose requirements still hold.
    package func deliverDelayed() {
        while !delayed.isEmpty {
            let (commit, table) = delayed.removeFirst()
            _ = try? apply(commit, to: table)
        }
    }

    private func find(_ table: TableIdentifier) throws(CatalogError) -> LoadedTable {
        guard let loaded = tables[table] else {
            throw CatalogError(.notFound, "The table \(table) does not exist.")
        }
        return loaded
    }

    private func apply(
        _ commit: TableCommit, to table: TableIdentifier
    ) throws(CatalogError) -> LoadedTable {
        let base = try find(table)
        let metadata = try TableMetadata.applying(
            commit, to: base.metadata, at: base.metadataLocation, now: now)
        guard metadata != base.metadata else { return base }
        let loaded = store(metadata, as: table)
        afterCommit(table, loaded)
        return loaded
    }

    private func store(_ metadata: TableMetadata, as table: TableIdentifier) -> LoadedTable {
        versions += 1
        let location = "\(metadata.location)/metadata/\(versions)-\(metadata.uuid).metadata.json"
        files.contents[location] = metadata.bytes
        let loaded = LoadedTable(metadata: metadata, metadataLocation: location, files: files)
        tables[table] = loaded
        return loaded
    }
}

extension OpenTable {
    /// Returns the live rows of a snapshot (by default the current one), in the current schema.
    package func rows(of snapshot: IcebergSnapshot? = nil) throws -> [[ParquetValue]] {
        let layout = try metadata.schema.parquetLayout()
        var rows: [[ParquetValue]] = []
        for file in try liveFiles(of: snapshot) {
            try scan(file, as: layout) { row, _ in rows.append(layout.fields.map(row.value)) }
        }
        return rows
    }
}
