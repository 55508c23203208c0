import Iceberg
import KafkaText

/// The identity, clocks and random source of a process that writes tables.
package struct WriterEnvironment {
    /// The writing cluster. Only files of this cluster are ever removed as orphans.
    package let clusterID: String
    /// The `created_by` field of Parquet files.
    package let createdBy: String
    /// Returns the milliseconds since 1970.
    package let now: () -> Int64
    /// Returns the milliseconds of a monotonic clock.
    package let uptime: () -> Int64
    package let random: () -> UInt64

    /// Creates an environment from its parts.
    package init(
        clusterID: String, createdBy: String, now: @escaping () -> Int64,
        uptime: @escaping () -> Int64, random: @escaping () -> UInt64
    ) {
        self.clusterID = clusterID
        self.createdBy = createdBy
        self.now = now
        self.uptime = uptime
        self.random = random
    }
}

/// A change that no longer fits the table, and must be built again from its source.
package struct StaleChange: Error, CustomStringConvertible {
    package let description: String
}

/// One table, identified by its UUID, with its latest known metadata and a cache of manifests.
///
/// Untyped errors in this module are `DataError` (permanent), `TableFileError` and `CatalogError`
/// (see their kinds), or `StaleChange`.
package final class OpenTable {
    package let identifier: TableIdentifier
    /// The catalog's latest response.
    package private(set) var loaded: LoadedTable
    let environment: WriterEnvironment
    /// The `owner` in the names of this cluster's files of this table.
    let owner: UInt64
    let catalog: any IcebergCatalog
    private var cachedList: (path: String, manifests: [ManifestFile])?
    private var cachedEntries = UTF8Dictionary<[ManifestEntry]>()

    /// Opens a table that `catalog` has returned.
    package init(
        _ loaded: LoadedTable, named identifier: TableIdentifier, in catalog: any IcebergCatalog,
        environment: WriterEnvironment
    ) {
        self.loaded = loaded
        self.identifier = identifier
        self.catalog = catalog
        self.environment = environment
        owner = "\(environment.clusterID)/\(loaded.metadata.uuid.lowercased())".stableHash
    }

    package var metadata: TableMetadata { loaded.metadata }
    var files: any TableFiles { loaded.files }
    var properties: TableProperties { TableProperties(values: loaded.metadata.properties) }

    /// Loads the current metadata.
    ///
    /// - Throws: The kind `notFound` also if the name now belongs to another table.
    package func reload() throws(CatalogError) {
        let fresh = try catalog.load(identifier)
        guard fresh.metadata.uuid == metadata.uuid else {
            throw CatalogError(
                .notFound,
                "The table \(identifier) was dropped and created again: its UUID changed from "
                    + "\(metadata.uuid) to \(fresh.metadata.uuid).")
        }
        loaded = fresh
    }

    /// Sends a commit once, on the condition that the table still has its UUID.
    package func commit(_ commit: TableCommit) throws(CatalogError) {
        var commit = commit
        let sameTable = TableRequirement.uuid(metadata.uuid)
        if !commit.requirements.contains(sameTable) { commit.requirements.insert(sameTable, at: 0) }
        loaded = try catalog.commit(commit, to: identifier)
    }

    /// Reads a file of the metadata log. Returns nil if it is gone, damaged, or of a format version
    /// that the table has left.
    package func earlierMetadata(_ location: String) throws -> TableMetadata? {
        try unlessMissing { try files.read(location) }.flatMap { try? TableMetadata(parsing: $0) }
    }

    /// Deletes new files that no commit has named, so that retries do not fill the warehouse.
    package func discard(_ unused: [DataFile]) {
        do {
            guard try properties.allowsDeletion else { return }
            for file in unused { try files.delete(file.path) }
        } catch {
            // The store is failing, which its owner reports. Orphan removal finds the rest.
        }
    }

    /// Returns a unique location for a new file.
    func newLocation(_ kind: OwnFileName.Kind) -> String {
        let part = kind == .data || kind == .deletes ? "data" : "metadata"
        var directory = metadata.properties["write.\(part).path"] ?? "\(metadata.location)/\(part)"
        while directory.hasSuffix("/") { directory.removeLast() }
        let name = OwnFileName(
            time: max(0, environment.now()), sequenceNumber: metadata.lastSequenceNumber,
            owner: owner, random: environment.random(), kind: kind)
        return "\(directory)/\(name)"
    }

    /// Returns the manifests of a snapshot, and evicts all others from the cache.
    func manifests(of snapshot: IcebergSnapshot?) throws -> [ManifestFile] {
        guard let snapshot else { return [] }
        let path = snapshot.manifestList
        if let cachedList, cachedList.path.hasSameBytes(as: path) { return cachedList.manifests }
        let manifests = try readManifestList(path)
        // Wrong totals of another engine must not stop the table.
        if manifests.isEmpty || OwnFileName(location: path) != nil {
            try snapshot.checkCompleteness(of: manifests)
        }
        let paths = UTF8Set(manifests.map(\.path))
        cachedEntries = cachedEntries.filter { paths.contains($0.key) }
        cachedList = (path, manifests)
        return manifests
    }

    /// Returns the live entries of a manifest from the cache. They lack statistics, which take
    /// kilobytes for each file, so they must not be written to another manifest.
    func entries(of manifest: ManifestFile) throws -> [ManifestEntry] {
        if let entries = cachedEntries[manifest.path] { return entries }
        // The bounds of a delete file identify the data files to which it applies.
        let entries = try readManifest(manifest, statistics: manifest.content == .deletes)
        cachedEntries[manifest.path] = entries
        return entries
    }

    /// Reads a manifest list, bypassing the cache.
    func readManifestList(_ path: String) throws -> [ManifestFile] {
        try Self.reading(path) { try ManifestList.read(files.read(path)) }
    }

    /// Reads the live entries of a manifest, bypassing the cache.
    func readManifest(_ file: ManifestFile, statistics: Bool) throws -> [ManifestEntry] {
        try Self.reading(file.path) {
            try Manifest.read(
                files.read(file.path), file: file, table: metadata, statistics: statistics)
        }.filter { $0.status != .deleted }
    }

    /// Runs `body`, and adds the file's path to a `DataError`.
    static func reading<Value>(_ path: String, _ body: () throws -> Value) throws -> Value {
        do {
            return try body()
        } catch let error as DataError {
            throw DataError("Cannot read \(path): \(error)")
        }
    }
}

extension IcebergSnapshot {
    /// Returns the summary's totals of files, as far as the manifest list states them.
    static func fileTotals(of manifests: [ManifestFile]) -> [(name: String, count: Int)] {
        guard manifests.allSatisfy({ $0.addedFiles >= 0 && $0.existingFiles >= 0 }) else {
            return []
        }
        return [("total-data-files", ManifestFile.Content.data), ("total-delete-files", .deletes)]
            .map { name, content in
                let own = manifests.filter { $0.content == content }
                return (name, own.reduce(0) { $0 &+ $1.addedFiles &+ $1.existingFiles })
            }
    }

    /// Throws if the manifest list has fewer files than the summary. An Avro file that was cut
    /// after its header or after a block is still valid, so nothing else detects that.
    func checkCompleteness(of manifests: [ManifestFile]) throws(DataError) {
        let summary = summary
        for (name, count) in Self.fileTotals(of: manifests) {
            guard let total = summary[name].flatMap({ Int($0) }), count < total else { continue }
            throw DataError(
                "The manifest list \(manifestList) has \(count) files, but its snapshot's \(name) "
                    + "is \(total). Restore the file, or roll the table back.")
        }
    }
}

extension Sequence {
    /// Groups the elements by a key, in the order in which the keys first occur.
    func orderedGroups<Key: Hashable>(by key: (Element) -> Key) -> [[Element]] {
        var indexes: [Key: Int] = [:]
        var groups: [[Element]] = []
        for element in self {
            let key = key(element)
            if let index = indexes[key] {
                groups[index].append(element)
            } else {
                indexes[key] = groups.count
                groups.append([element])
            }
        }
        return groups
    }
}
