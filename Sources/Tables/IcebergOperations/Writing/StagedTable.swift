import Iceberg
import KafkaText

/// The successor of a table, which is filled beside it and then replaces it in one commit (ADR 88).
///
/// It is a catalog in memory with that one table. The successor has the table's UUID, location and
/// schemas, but starts without rows. Its files are orphans until a `PendingSnapshot` publishes
/// them, so readers never see a part of it, and a crash only loses its progress.
package final class StagedTable: IcebergCatalog {
    /// The table's metadata when the successor was created.
    let base: TableMetadata
    /// The successor's metadata, which has only its current snapshot.
    package private(set) var metadata: TableMetadata
    /// The changes of its schema and partitioning, in order.
    private(set) var definitions: [TableUpdate] = []
    private let original: OpenTable

    /// - Parameter properties: the names of the table's properties that the successor lacks.
    package init(replacing table: OpenTable, without properties: [String]) throws(CatalogError) {
        original = table
        base = table.metadata
        let updates =
            base.refs.keys.sorted().map(TableUpdate.removeRef)
            + [.removeSnapshots(base.snapshots.map(\.id)), .removeProperties(properties)]
        metadata = try Self.applying(TableCommit(requirements: [], updates: updates), base, table)
    }

    package var isBuiltIn: Bool { original.catalog.isBuiltIn }

    /// Returns the successor, with the table's latest credentials for its files.
    package func load(_ table: TableIdentifier) throws(CatalogError) -> LoadedTable {
        try original.reload()
        return loaded
    }

    package func create(_ request: CreateTableRequest, in namespace: [String]) throws(CatalogError)
        -> LoadedTable
    {
        throw CatalogError(.notFound, "The table \(original.identifier) was dropped.")
    }

    package func commit(_ commit: TableCommit, to table: TableIdentifier) throws(CatalogError)
        -> LoadedTable
    {
        var commit = commit
        var added: [TableUpdate] = []
        for update in commit.updates {
            switch update {
            case .addSchema, .setCurrentSchema, .addSpec, .setDefaultSpec: added.append(update)
            case .addSnapshot: commit.updates.append(.removeSnapshots(metadata.snapshots.map(\.id)))
            default: break
            }
        }
        // Vended credentials expire, and a successor may take hours.
        try original.reload()
        metadata = try Self.applying(commit, metadata, original)
        definitions += added
        return loaded
    }

    /// The successor as a catalog returns it.
    package var loaded: LoadedTable {
        LoadedTable(
            metadata: metadata, metadataLocation: original.loaded.metadataLocation,
            files: original.files)
    }

    /// Deletes the successor's data files, as far as that is possible. No commit may have named
    /// them.
    package func discard() {
        let successor = OpenTable(
            loaded, named: original.identifier, in: self, environment: original.environment)
        // Orphan removal finds the files that cannot be listed now.
        guard let files = try? successor.liveFiles() else { return }
        successor.discard(files.flatMap { [$0.file] + $0.deletes })
    }

    private static func applying(_ commit: TableCommit, _ base: TableMetadata, _ table: OpenTable)
        throws(CatalogError) -> TableMetadata
    {
        try TableMetadata.applying(
            commit, to: base, at: table.loaded.metadataLocation, now: table.environment.now())
    }
}

extension PendingSnapshot {
    /// Returns the commit that gives `table` the schema, the partitioning and the rows of a
    /// successor.
    ///
    /// - Throws: `StaleChange` if the table's definition has changed since the successor was
    ///   created.
    static func publish(_ staged: StagedTable, as id: Int64, in table: OpenTable) throws
        -> TableCommit
    {
        let metadata = table.metadata
        let base = staged.base
        guard metadata.schemas == base.schemas, metadata.specs == base.specs,
            metadata.currentSchemaID == base.currentSchemaID,
            try table.properties.fence <= base.lastSequenceNumber
        else {
            throw StaleChange(
                description: "The table \(table.identifier) changed during a rebuild.")
        }
        let parent = metadata.currentSnapshot
        let last = staged.metadata.currentSnapshot
        let manifests = try last.map { try table.readManifestList($0.manifestList) } ?? []
        var summary = (last?.summary ?? [:]).filter { $0.key.hasPrefix("total-") }
        summary["operation"] = "overwrite"
        let snapshot = IcebergSnapshot(
            id: id, parentID: parent?.id,
            sequenceNumber: max(metadata.lastSequenceNumber, staged.metadata.lastSequenceNumber)
                + 1,
            timestamp: max(table.environment.now(), parent?.timestamp ?? 0),
            manifestList: table.newLocation(.manifestList), summary: summary,
            schemaID: staged.metadata.currentSchemaID)
        let list = try ManifestList.write(
            manifests, snapshotID: id, parentID: parent?.id,
            sequenceNumber: snapshot.sequenceNumber)
        try table.files.write(list, to: snapshot.manifestList)
        var main = metadata.refs["main"] ?? SnapshotRef(snapshotID: id)
        main.snapshotID = id
        return TableCommit(
            requirements: [
                .uuid(metadata.uuid), .ref("main", snapshotID: parent?.id),
                .currentSchemaID(base.currentSchemaID), .lastColumnID(base.lastColumnID),
                .defaultSpecID(metadata.defaultSpecID), .lastPartitionID(base.lastPartitionID),
            ], updates: staged.definitions + [.addSnapshot(snapshot), .setRef("main", main)])
    }
}
