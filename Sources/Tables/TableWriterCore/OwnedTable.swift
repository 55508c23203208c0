import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaWire
import RowConversion

/// A topic's table or error table, with the protocol that commits rows exactly once.
///
/// A commit adds a snapshot and sets the offsets, on condition that the table's current snapshot is
/// unchanged. Offsets change only with a snapshot, so a commit succeeds only while they are those
/// of `claim` or of this writer's last commit. That also fences earlier writers and late requests.
final class OwnedTable {
    /// The property with which an operator accepts a gap. Its value is the snapshot ID in the
    /// offsets, so it has no effect after the next commit.
    static let acceptKey = "martlet.accept.gap"
    /// The property that keeps the proof of a rollback, which may expire while the table is
    /// stopped. It has the same value.
    static let rollbackKey = "martlet.rolled.back"
    /// The properties that a commit of offsets removes.
    static let stopKeys = [acceptKey, rollbackKey]
    /// The property that keeps a `Lineage.Doubt` until a rebuild or an operator removes it.
    static let doubtKey = "martlet.doubt"
    /// The remedy for a table that the topic cannot use.
    static let otherTable = "Set another martlet.table.name, or drop the table."
    private static let maintenanceKey = "martlet.maintenance"
    /// The attempts of a commit that follow each other without a pause.
    private static let maxAttempts = 4

    /// A commit, which stays the same in each attempt.
    struct Pending {
        fileprivate let snapshot: PendingSnapshot
        fileprivate let files: [DataFile]
        fileprivate let offsets: TableOffsets
        /// Whether all rows have been read again from their source.
        fileprivate var isRebuilt = false
    }

    let table: OpenTable
    /// The key index of an `upsert` or `cdc` table.
    var keys: LiveKeys?
    /// The offsets on which the next commit builds; `nil` for a table without an owner.
    private(set) var offsets: TableOffsets?
    /// How the current snapshot relates to `offsets`.
    private(set) var lineage = Lineage.intact

    private let context: WriterContext
    private var offsetsText: String?
    private var search: LineageSearch
    private var maintenance: TableMaintenance?
    private var mayBeStale = false

    init(_ loaded: LoadedTable, named name: TableIdentifier, _ context: WriterContext) {
        table = OpenTable(
            loaded, named: name, in: context.catalog, environment: context.environment)
        self.context = context
        search = LineageSearch(key: context.offsetsKey)
    }

    deinit { maintenance?.abandon() }

    /// Returns the table as it is now: `known` if it still exists, and `nil` if none has the name.
    static func load(
        _ name: TableIdentifier, known: OwnedTable?, _ context: WriterContext
    ) throws(CatalogError) -> OwnedTable? {
        do {
            try known?.table.reload()
            if let known { return known }
        } catch {
            guard error.kind == .notFound else { throw error }
        }
        do {
            return OwnedTable(try context.catalog.load(name), named: name, context)
        } catch {
            guard error.kind == .notFound else { throw error }
            return nil
        }
    }

    /// Creates a table that belongs to the topic `id`.
    static func create(
        _ name: TableIdentifier, schema: IcebergSchema, spec: PartitionSpec = PartitionSpec(),
        topic id: KafkaUUID, _ context: WriterContext
    ) throws(CatalogError) -> OwnedTable {
        var properties = [
            context.offsetsKey: context.offsets([], of: id).text,
            maintenanceKey: "\(context.catalog.isBuiltIn)", "format-version": "2",
            "write.parquet.compression-codec": "zstd",
        ]
        if context.catalog.isBuiltIn {
            properties["write.metadata.delete-after-commit.enabled"] = "true"
        }
        let request = CreateTableRequest(
            name: name.name, schema: schema, spec: spec, properties: properties)
        return OwnedTable(
            try context.catalog.create(request, in: name.namespace), named: name, context)
    }

    /// Takes the table's offsets as the base of the next commit. An empty table needs no owner.
    ///
    /// - Parameter fromAnyCluster: whether an operator has chosen to continue another cluster's
    ///   table.
    /// - Throws: `WriterFailure` if the table is not this topic's.
    func claim(fromAnyCluster: Bool = false) throws {
        func foreign(_ reason: String) -> WriterFailure {
            WriterFailure(.stop, "The table \(table.identifier) \(reason). \(Self.otherTable)")
        }
        if let owner = otherOwner { throw foreign("belongs to the topic \(owner)") }
        let text = table.metadata.properties[context.offsetsKey]
        let stored = text.flatMap { TableOffsets($0) }
        // First, because a failed read must not leave new offsets with an earlier lineage.
        lineage = try search.lineage(of: table, to: stored)
        offsetsText = text
        offsets = stored
        guard let offsets else {
            if offsetsText != nil {
                throw foreign("has an invalid or newer format in \(context.offsetsKey)")
            }
            if table.metadata.snapshots.isEmpty { return }
            throw foreign("has data, but no property \(context.offsetsKey)")
        }
        guard fromAnyCluster || offsets.clusterID == context.environment.clusterID else {
            throw WriterFailure(
                .stop,
                "The table \(table.identifier) belongs to the cluster \(offsets.clusterID). If this "
                    + "cluster replaces that one, as after a restore, run "
                    + "\(Remedy.resume(context.topic)) to continue the table. Otherwise set "
                    + "another martlet.table.name.")
        }
    }

    /// Checks that the known metadata still allows the next commit.
    func verify() throws {
        let metadata = table.metadata
        let reason: String
        if metadata.properties[context.offsetsKey] != offsetsText || otherOwner != nil {
            reason = "Another writer has changed the offsets of"
        } else if try search.lineage(of: table, to: offsets) != lineage {
            reason = "Another engine has changed the current snapshot of"
        } else if let keys, keys.snapshotID != metadata.currentSnapshot?.id {
            reason = "The key index does not reflect the current snapshot of"
        } else if offsets == nil, !metadata.snapshots.isEmpty {
            reason = "Another engine has written to"
        } else {
            return
        }
        throw WriterFailure(.outdated, "\(reason) the table \(table.identifier).")
    }

    /// The offsets up to which the current snapshot has the rows. They are `offsets`, unless the
    /// table was rolled back to a snapshot with earlier ones.
    var heldOffsets: TableOffsets? {
        guard case .rolledBack(var earlier?) = lineage, let offsets else { return offsets }
        if earlier.state.firstOwnID == nil { earlier.state = offsets.state }
        earlier.state.requestID = offsets.state.requestID
        return earlier
    }

    /// The reason to stop, if the table was rolled back to unknown offsets.
    var unknownRollback: String? {
        guard lineage == .rolledBack(nil) else { return nil }
        return "The table \(table.identifier) was rolled back or replaced, so it lacks records "
            + "below its offsets, and no snapshot shows which."
    }

    /// The snapshot of the offsets, if the table was rolled back from it.
    private var abandonedSnapshotID: Int64? {
        guard case .rolledBack = lineage else { return nil }
        return offsets?.origin?.id
    }

    /// The advice to undo a rollback, if the snapshot of the offsets still exists.
    var rollbackRemedy: String? {
        guard let id = abandonedSnapshotID, table.metadata.snapshot(id: id) != nil else {
            return nil
        }
        return "Setting its current snapshot to \(id) also repairs that."
    }

    /// Sets `rollbackKey` if the table was rolled back.
    func recordRollback() throws(CatalogError) {
        guard let id = abandonedSnapshotID, table.metadata.properties[Self.rollbackKey] != "\(id)"
        else { return }
        try table.commit(
            TableCommit(requirements: [], updates: [.setProperties([Self.rollbackKey: "\(id)"])]))
    }

    /// Why the rows may differ from the records, with the remedy.
    var doubt: String? {
        table.metadata.properties[Self.doubtKey].map {
            "\($0) Run \(Remedy.verify(context.topic)). Then run \(Remedy.rebuild(context.topic)) "
                + "or, if the rows are right, remove the table property \(Self.doubtKey)."
        }
    }

    /// The time of the last commit of offsets, in ms since 1970.
    var lastCommitMs: Int64? {
        offsets?.origin.flatMap {
            (table.metadata.snapshot(id: $0.id) ?? table.metadata.currentSnapshot)?.timestamp
        }
    }

    /// The number of rows, from the current snapshot's totals; `nil` if its writer omitted them.
    var rowCount: Int64? {
        guard let summary = table.metadata.currentSnapshot?.summary else { return 0 }
        func total(_ name: String) -> Int64? { summary[name].flatMap { Int64($0) } }
        let deleted = max(0, total("total-position-deletes") ?? 0)
        return total("total-records").map { $0 > deleted ? $0 - deleted : 0 }
    }

    /// Returns a commit that adds `files` and sets `offsets`.
    func pending(_ files: [DataFile], offsets: TableOffsets) -> Pending {
        Pending(snapshot: PendingSnapshot(table, adding: files), files: files, offsets: offsets)
    }

    /// Returns a commit that replaces the table with its successor, and sets `offsets`.
    func pending(publishing successor: StagedTable, offsets: TableOffsets, isRebuilt: Bool)
        -> Pending
    {
        Pending(
            snapshot: PendingSnapshot(table, publishing: successor), files: [], offsets: offsets,
            isRebuilt: isRebuilt)
    }

    /// Commits. After an error of kind `wait`, call it again with the same value, which also finds
    /// out whether an earlier attempt has succeeded.
    func commit(_ pending: Pending) throws {
        var attempts = 0
        while true {
            if mayBeStale { try table.reload() }
            mayBeStale = false
            let text = table.metadata.properties[context.offsetsKey]
            if let stored = text.flatMap({ TableOffsets($0) }),
                stored.origin?.id == pending.snapshot.id
            {
                offsetsText = text
                offsets = stored
                lineage = .intact
                keys?.didCommit(pending.snapshot.id)
                return
            }
            attempts += 1
            guard attempts <= Self.maxAttempts else {
                throw WriterFailure(
                    .wait, "Other commits to the table \(table.identifier) keep preceding ours.")
            }
            try verify()
            let request = try request(pending)
            mayBeStale = true
            do {
                try table.commit(request)
                mayBeStale = false
            } catch {
                guard error.kind == .conflict else { throw error }
            }
        }
    }

    /// Commits `schema`, and the partitioning for it, unless the table has both already.
    ///
    /// - Parameters:
    ///   - base: the metadata from whose schema `schema` was derived.
    ///   - partitioning: `nil` keeps the table's.
    func evolve(to schema: IcebergSchema, from base: TableMetadata, _ partitioning: Partitioning?)
        throws
    {
        var commit = TableCommit(
            requirements: [
                .currentSchemaID(base.currentSchemaID), .lastColumnID(base.lastColumnID),
                .defaultSpecID(base.defaultSpecID), .lastPartitionID(base.lastPartitionID),
            ], updates: [])
        if schema.fields != base.schema.fields {
            commit.updates += [.addSchema(schema), .setCurrentSchema(-1)]
        }
        if let partitioning, !partitioning.matches(base.spec) {
            let id = (base.specs.map(\.id).max() ?? 0) + 1
            let spec = PartitionSpec(id: id, fields: partitioning.fields)
            commit.updates += [.addSpec(spec), .setDefaultSpec(-1)]
        }
        guard !commit.updates.isEmpty else { return }
        do {
            try table.commit(commit)
        } catch {
            guard error.kind == .conflict else { throw error }
            throw WriterFailure(
                .outdated, "The schema or partitioning of the table \(table.identifier) changed.")
        }
    }

    /// Why maintenance is failing.
    var maintenanceProblem: String? { maintenance?.problem }

    /// Runs one step of maintenance if the table allows it, and returns whether more is due.
    func maintain() -> Bool {
        let setting = table.metadata.properties[Self.maintenanceKey]?.lowercased()
        guard setting.map({ $0 == "true" }) ?? context.catalog.isBuiltIn else {
            maintenance?.abandon()
            maintenance = nil
            return false
        }
        let running = maintenance ?? TableMaintenance(table)
        maintenance = running
        let step = running.step(mayMoveRows: keys?.holdsPositions != true)
        if let snapshot = step.snapshot { keys?.follow(snapshot, moves: step.moves) }
        return step.hasMore
    }

    private var otherOwner: String? {
        table.metadata.properties.keys
            .filter { $0.hasPrefix(TableOffsets.prefix) && $0 != context.offsetsKey }
            .min().map { String($0.dropFirst(TableOffsets.prefix.count)) }
    }

    /// Returns the request of one attempt. The offsets name its snapshot and sequence number.
    private func request(_ pending: Pending) throws -> TableCommit {
        var commit = try pending.snapshot.prepare()
        var offsets = pending.offsets
        let raised = pending.isRebuilt ? nil : lineage.doubt
        offsets.state.doubt =
            pending.isRebuilt ? nil : raised ?? table.metadata.properties[Self.doubtKey]
        var needed = pending.files.map { ($0.path, $0.size) }
        if let parent = table.metadata.currentSnapshot { needed.append((parent.manifestList, 1)) }
        for index in commit.updates.indices {
            guard case .addSnapshot(var snapshot) = commit.updates[index] else { continue }
            offsets.origin = .init(id: snapshot.id, sequenceNumber: snapshot.sequenceNumber)
            let text = offsets.text
            snapshot.summary[context.offsetsKey] =
                text.utf8.count <= TableOffsets.maxSummaryBytes ? text : "omitted"
            commit.updates[index] = .addSnapshot(snapshot)
            needed.append((snapshot.manifestList, 1))
        }
        // If a mount was swapped meanwhile, the new files or the table's are in the other one.
        for (path, size) in needed { _ = try table.loaded.files.read(path, range: size - 1..<size) }
        var properties = [context.offsetsKey: offsets.text]
        properties[Self.doubtKey] = raised
        commit.updates.append(.setProperties(properties))
        let obsolete = (Self.stopKeys + (pending.isRebuilt ? [Self.doubtKey] : []))
            .filter { table.metadata.properties[$0] != nil }
        if !obsolete.isEmpty { commit.updates.append(.removeProperties(obsolete)) }
        return commit
    }
}
