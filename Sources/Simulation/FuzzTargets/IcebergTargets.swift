import Iceberg
import IcebergOperations

/// The fuzz targets for Iceberg's metadata, catalog requests and manifests.
let icebergTargets = [
    FuzzTarget("iceberg-metadata", fuzzMetadata), FuzzTarget("iceberg-request", fuzzRequest),
    FuzzTarget("iceberg-manifest", fuzzManifest), FuzzTarget("table-pointers", fuzzPointer),
]

private let tableUUID = "00000000-0000-4000-8000-000000000000"

/// A table with the partition types of the manifests in the corpus.
private let partitionedTable: TableMetadata = {
    let types: [IcebergType] = [.int, .long, .string, .decimal(precision: 9, scale: 2)]
    let schema = IcebergSchema(
        fields: types.enumerated().map { IcebergField(id: $0 + 1, name: "c\($0)", type: $1) })
    let spec = PartitionSpec(
        fields: schema.fields.map {
            PartitionField(
                sourceID: $0.id, fieldID: 999 + $0.id, name: $0.name, transform: .identity)
        })
    guard
        let table = try? TableMetadata(
            creating: CreateTableRequest(name: "t", schema: schema, spec: spec), location: "/t",
            uuid: tableUUID, now: 0)
    else { preconditionFailure("cannot create the table of the fuzz targets") }
    return table
}()

/// Checks that metadata can be used, written and read again.
private func check(_ table: TableMetadata?) {
    guard let table else { return }
    require((try? TableMetadata(parsing: table.bytes)) == table, "the metadata changed")
    _ = try? table.partitionTypes(of: table.spec)
    let history = table.currentSnapshot.map { table.ancestors(of: $0.id) } ?? []
    require(history.count <= table.snapshots.count, "a snapshot is its own ancestor")
}

private func fuzzMetadata(_ bytes: RawSpan) {
    check((try? LoadTableResponse(parsing: bytes.toArray()))?.metadata)
    guard let table = try? TableMetadata(parsing: bytes.toArray()) else { return }
    check(table)
    let commit = TableCommit(
        requirements: [], updates: [.addSchema(partitionedTable.schema), .addSpec(PartitionSpec())])
    check(try? TableMetadata.applying(commit, to: table, at: "/t/0.json", now: 0))
}

/// Checks that no accepted request leaves a table that cannot be loaded.
private func fuzzRequest(_ bytes: RawSpan) {
    let body = bytes.toArray()
    _ = try? IcebergErrorBody(parsing: body)
    if let request = try? CreateTableRequest(parsing: body) {
        check(try? TableMetadata(creating: request, location: "/t", uuid: tableUUID, now: 0))
    }
    guard let commit = try? TableCommit(parsing: body) else { return }
    require((try? TableCommit(json: commit.json)) == commit, "the commit changed")
    for base in [nil, partitionedTable] {
        check(try? TableMetadata.applying(commit, to: base, at: "/t/0.json", now: 0))
    }
}

/// Checks that a rewritten manifest or manifest list has the same files.
private func fuzzManifest(_ bytes: RawSpan) {
    if let list = try? ManifestList.read(bytes.toArray()),
        let copy = try? ManifestList.write(list, snapshotID: 1, parentID: nil, sequenceNumber: -1)
    {
        require((try? ManifestList.read(copy)) == list, "the manifest list changed")
    }
    let file = ManifestFile(
        path: "m", length: 0, specID: 0, content: .data, sequenceNumber: 1, minSequenceNumber: 1,
        addedSnapshotID: 1, addedFiles: 0, existingFiles: 0, deletedFiles: 0, addedRows: 0,
        existingRows: 0, deletedRows: 0)
    let table = partitionedTable
    guard let entries = try? Manifest.read(bytes.toArray(), file: file, table: table),
        let copy = try? Manifest.write(entries, path: "m", snapshotID: 1, table: table)
    else { return }
    let again = try? Manifest.read(copy.bytes, file: copy.file, table: table)
    require(again?.map(\.file) == entries.map(\.file), "the manifest changed")
}

/// Checks that a record of the catalog's topic, as a key and a value with a tab between them,
/// becomes one entry or makes the catalog fail, and that its tombstone undoes both.
private func fuzzPointer(_ bytes: RawSpan) {
    let parts = bytes.toArray().split(separator: 9, maxSplits: 1).map { Array($0) }
    guard parts.count == 2 else { return }
    var state = CatalogState()
    for (value, expected) in [(parts[1], 1), (nil, 0)] as [([UInt8]?, Int)] {
        state.replay(key: parts[0], value: value)
        let entries = state.tables.count + state.namespaces.count + (state.claim == nil ? 0 : 1)
        let failures = (try? state.check()) == nil ? 1 : 0
        require(entries + failures == expected, "a record was skipped or outlived its tombstone")
    }
}
