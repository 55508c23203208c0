import Iceberg
import KafkaWire
import MartletParquet
import TableTestSupport
import Testing

@testable import IcebergOperations

/// A table of (key, value) rows, written as an upsert writer does, beside a model of its content.
final class KeyedTable {
    static let schema = IcebergSchema(fields: [
        .init(id: 1, name: "key", type: .long), .init(id: 2, name: "value", type: .long),
    ])
    /// Properties with which snapshots expire, and their files are deleted, at once.
    static let eager = [
        "martlet.snapshots.max": "2", "martlet.snapshots.min-age-ms": "0",
        "martlet.files.delete-delay-ms": "0",
    ]
    static let day: Int64 = 86_400_000

    let catalog: MemoryCatalog
    let table: OpenTable
    let layout: ParquetLayout
    var maintenance: TableMaintenance
    private(set) var model: [Int64: Int64] = [:]
    /// The number of rows that compaction has moved.
    private(set) var movedRows = 0
    private var index: [Int64: (file: DataFile, position: Int)] = [:]
    private var nextValue: Int64 = 0
    private var writers: UInt64 = 1

    init(
        _ properties: [String: String] = [:], by transform: IcebergTransform? = nil,
        schema: IcebergSchema = schema, catalog: MemoryCatalog = MemoryCatalog()
    ) throws {
        var spec = PartitionSpec()
        if let transform, let key = schema.field(named: "key") {
            spec.fields = [.init(sourceID: key.id, fieldID: 1000, name: "p", transform: transform)]
        }
        let request = CreateTableRequest(
            name: "t", schema: schema, spec: spec, properties: properties)
        self.catalog = catalog
        table = OpenTable(
            try catalog.create(request, in: ["n"]),
            named: TableIdentifier(namespace: ["n"], name: "t"), in: catalog,
            environment: catalog.environment(seed: 1))
        layout = try table.metadata.schema.parquetLayout()
        maintenance = TableMaintenance(table)
    }

    var files: FaultyTableFiles { catalog.files }

    /// Opens the table as another process would.
    func otherWriter(cluster: String = "cluster") throws -> OpenTable {
        writers += 1
        return OpenTable(
            try catalog.load(table.identifier), named: table.identifier, in: catalog,
            environment: catalog.environment(clusterID: cluster, seed: writers))
    }

    /// Writes one data file without committing it.
    func stage(in other: OpenTable? = nil) throws -> [DataFile] {
        let writer = try DataFileWriter(other ?? table, schema: table.metadata.schema)
        try writer.append(ParquetRow([.integer(-1), .null], layout))
        return try writer.finish()
    }

    /// Commits new values for the keys, and deletes their earlier rows.
    func upsert(_ keys: some Sequence<Int64>) throws {
        let writer = try DataFileWriter(table, schema: table.metadata.schema)
        let locations = try keys.map { key in
            nextValue += 1
            model[key] = nextValue
            return (
                key, try writer.append(ParquetRow([.integer(key), .integer(nextValue)], layout))
            )
        }
        let data = try writer.finish()
        let replaced = locations.compactMap {
            index.updateValue((data[$1.file], $1.position), forKey: $0)
        }
        let deletes = try replaced.orderedGroups(by: \.file.path).map {
            try table.writeDeletes($0.map(\.position), of: $0[0].file)
        }
        try table.commit(PendingSnapshot(table, adding: data + deletes).prepare())
    }

    /// Does one step of maintenance, and follows its moves. Returns whether there is more.
    @discardableResult
    func step(mayMoveRows: Bool = true) throws -> Bool {
        let step = maintenance.step(mayMoveRows: mayMoveRows)
        for move in step.moves {
            guard let target = move.target else { continue }
            var keys: [Int: Int64] = [:]
            let live = try #require(try table.liveFiles().first { $0.file.path == target.path })
            try table.scan(live, as: layout) {
                keys[$1] = $0.cell(of: layout.fields[0].slot)?.integer
            }
            for (new, key) in keys {
                let old = try #require(index[key])
                let source = try #require(move.sources.firstIndex(of: old.file.path))
                #expect(move.position(of: old.position, inSource: source) == new)
                index[key] = (target, new)
                movedRows += 1
            }
        }
        return step.hasMore
    }

    /// Advances the clock, and does all maintenance that is due.
    func maintain(after milliseconds: Int64 = 0, mayMoveRows: Bool = true) throws {
        catalog.now += milliseconds
        for _ in 0..<1000 { guard try step(mayMoveRows: mayMoveRows) else { return } }
        Issue.record("maintenance does not end")
    }

    func update(_ updates: TableUpdate...) throws {
        try table.commit(TableCommit(requirements: [], updates: updates))
    }

    /// Checks the rows as a new reader sees them, and the totals of the snapshot's summary.
    func verify(sourceLocation: SourceLocation = #_sourceLocation) throws {
        let reader = try otherWriter()
        let rows = try reader.rows().map { "\($0)" }.sorted()
        let expected = model.map { "\([ParquetValue.integer($0), .integer($1)])" }.sorted()
        #expect(rows == expected, sourceLocation: sourceLocation)
        let snapshot = reader.metadata.currentSnapshot
        let all = try reader.manifests(of: snapshot).flatMap(reader.entries).map(\.file)
        let data = all.filter { $0.content == .data }
        let deletes = all.filter { $0.content != .data }
        let totals = [
            "data-files": data.count, "delete-files": deletes.count,
            "records": data.map(\.recordCount).reduce(0, +),
            "position-deletes": deletes.map(\.recordCount).reduce(0, +),
            "files-size": all.map(\.size).reduce(0, +),
        ]
        let stated = snapshot?.summary ?? [:]
        let wrong = totals.filter { stated["total-\($0.key)"] != String($0.value) }
        #expect(wrong == [:], sourceLocation: sourceLocation)
    }

    /// Returns the files that the metadata does not reach. Throws if it reaches a missing one.
    func garbage() throws -> Set<String> {
        var reached = Set([table.loaded.metadataLocation] + table.metadata.metadataLog.map(\.file))
        for list in table.metadata.snapshots.map(\.manifestList) {
            reached.insert(list)
            for manifest in try table.readManifestList(list)
            where reached.insert(manifest.path).inserted {
                reached.formUnion(
                    try table.readManifest(manifest, statistics: false).map(\.file.path))
            }
        }
        #expect(reached.subtracting(files.contents.keys) == [])
        return Set(files.contents.keys).subtracting(reached)
    }
}

/// Returns the description of the error that `body` throws, or an empty string.
func failure(_ body: () throws -> Any) -> String {
    do { _ = try body() } catch { return "\(error)" }
    return ""
}
