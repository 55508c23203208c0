import Iceberg
import KafkaText

extension LoadedTable {
    /// Passes the location of each file that the table names to `visit`, possibly several times.
    /// A manifest list or manifest that is missing, or that `mayRead` rejects, is not followed.
    ///
    /// - Parameter foreignOnly: whether to skip the older snapshots that only added the writer's
    ///   own files to their parents. Files in another table's location are still found.
    /// - Throws: `DataError` or `TableFileError` if a file cannot be read.
    package func forEachFile(
        foreignOnly: Bool, mayRead: (String) -> Bool, _ visit: (String) -> Void
    ) throws {
        ([metadataLocation] + metadata.metadataLog.map(\.file) + metadata.statisticsFiles)
            .forEach(visit)
        var visited = UTF8Set()
        for list in manifestLists(foreignOnly: foreignOnly) where mayRead(list) {
            visit(list)
            for manifest in try read(list, ManifestList.read)
            where visited.insert(manifest.path).inserted && mayRead(manifest.path) {
                visit(manifest.path)
                let entries = try read(manifest.path) {
                    try Manifest.read($0, file: manifest, table: metadata, statistics: false)
                }
                for entry in entries where entry.status != .deleted { visit(entry.file.path) }
            }
        }
    }

    private func manifestLists(foreignOnly: Bool) -> [String] {
        let ids = Set(metadata.snapshots.map(\.id))
        let heads = Set(metadata.refs.values.map(\.snapshotID))
        return metadata.snapshots.filter {
            !foreignOnly || heads.contains($0.id) || $0.parentID.map(ids.contains) != true
                || OwnFileName(location: $0.manifestList) == nil
        }.map(\.manifestList)
    }

    private func read<Item>(_ location: String, _ parse: ([UInt8]) throws -> [Item]) throws
        -> [Item]
    {
        try unlessMissing {
            try OpenTable.reading(location) { try parse(files.read(location)) }
        } ?? []
    }
}
