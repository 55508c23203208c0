import Iceberg
import KafkaText

/// A snapshot of the main branch that is not committed yet.
///
/// It never deletes a file: after a failed attempt, the commit may still arrive.
package final class PendingSnapshot {
    /// The snapshot's id, which is the same in each attempt.
    package let id: Int64
    private let table: OpenTable
    private let added: [DataFile]
    /// The live files that `added` replaces without a change to the rows; nil for other changes.
    private let replaced: [DataFile]?
    private var addedManifests: [ManifestFile]?
    private var successor: StagedTable?

    /// Creates a snapshot that has the rows of the table's successor, and no others.
    package convenience init(_ table: OpenTable, publishing successor: StagedTable) {
        self.init(table, adding: [], replacing: nil)
        self.successor = successor
    }

    /// Creates a snapshot that adds data files and position delete files, or nothing.
    package convenience init(_ table: OpenTable, adding files: [DataFile]) {
        self.init(table, adding: files, replacing: nil)
    }

    /// Creates a snapshot whose operation is `replace`, unless `replacing` is nil.
    init(_ table: OpenTable, adding: [DataFile], replacing: [DataFile]?) {
        self.table = table
        added = adding
        replaced = replacing
        id = max(1, Int64(table.environment.random() >> 1))
    }

    /// Writes the snapshot's manifests on top of the table's latest known metadata, and returns the
    /// commit that adds it. After a conflict, reload the table and call this again.
    ///
    /// - Throws: `StaleChange` if the table has this snapshot already, if a delete refers to a file
    ///   that is no longer live, or if orphan removal may have deleted a new file.
    package func prepare() throws -> TableCommit {
        if let successor { return try Self.publish(successor, as: id, in: table) }
        let metadata = table.metadata
        let parent = metadata.currentSnapshot
        let inherited = try table.manifests(of: parent)
            .filter { $0.addedFiles != 0 || $0.existingFiles != 0 }
        try validate(inherited)
        let own = try addedManifests ?? writeAdded()
        addedManifests = own
        let manifests = try own + rewrite(inherited)
        let snapshot = IcebergSnapshot(
            id: id, parentID: parent?.id, sequenceNumber: metadata.lastSequenceNumber + 1,
            timestamp: max(table.environment.now(), parent?.timestamp ?? 0),
            manifestList: table.newLocation(.manifestList),
            summary: summary(of: manifests, after: parent),
            schemaID: metadata.currentSchemaID)
        let list = try ManifestList.write(
            manifests, snapshotID: id, parentID: parent?.id,
            sequenceNumber: snapshot.sequenceNumber)
        try table.files.write(list, to: snapshot.manifestList)
        var main = metadata.refs["main"] ?? SnapshotRef(snapshotID: id)
        main.snapshotID = id
        return TableCommit(
            requirements: [.uuid(metadata.uuid), .ref("main", snapshotID: parent?.id)],
            updates: [.addSnapshot(snapshot), .setRef("main", main)])
    }

    private func validate(_ inherited: [ManifestFile]) throws {
        guard table.metadata.snapshot(id: id) == nil else {
            throw StaleChange(description: "The snapshot \(id) is committed already.")
        }
        let fence = try table.properties.fence
        for path in added.map(\.path) + (addedManifests ?? []).map(\.path) {
            guard let name = OwnFileName(location: path), name.sequenceNumber < fence else {
                continue
            }
            throw StaleChange(description: "Orphan removal may have deleted \(path).")
        }
        var missing = UTF8Set(added.compactMap(\.referencedDataFile)).subtracting(added.map(\.path))
        for manifest in inherited where manifest.content == .data && !missing.isEmpty {
            for entry in try table.entries(of: manifest) { _ = missing.remove(entry.file.path) }
        }
        if let path = Array(missing).sortedByBytes().first {
            throw StaleChange(description: "The data file \(path) is no longer in the table.")
        }
    }

    private func writeAdded() throws -> [ManifestFile] {
        try added.orderedGroups { [$0.specID, $0.content == .data ? 0 : 1] }.flatMap { files in
            var output = try ManifestOutput(table, snapshotID: id)
            for file in files {
                try output.append(ManifestEntry(status: .added, snapshotID: id, file: file))
            }
            return try output.finish()
        }
    }

    /// Rewrites the manifests that list a replaced file, and merges small ones if there are many.
    private func rewrite(_ manifests: [ManifestFile]) throws -> [ManifestFile] {
        let removed = UTF8Set((replaced ?? []).map(\.path))
        let merges = try table.properties.flag("commit.manifest-merge.enabled") ?? true
        let minCount = try table.properties.number("commit.manifest.min-count-to-merge") ?? 100
        return try manifests.orderedGroups { [$0.specID, $0.content.rawValue] }.flatMap { group in
            var output = try ManifestOutput(table, snapshotID: id)
            let small = group.filter(output.isSmall)
            let isCrowded = merges && small.count + 1 >= max(minCount, 3)
            let merged = UTF8Set(
                isCrowded ? small.prefix(ManifestOutput.maxMerged).map(\.path) : [])
            var kept: [ManifestFile] = []
            for manifest in group {
                guard
                    try merged.contains(manifest.path)
                        || !removed.isEmpty
                            && table.entries(of: manifest).contains(where: {
                                removed.contains($0.file.path)
                            })
                else {
                    kept.append(manifest)
                    continue
                }
                let entries = try table.readManifest(manifest, statistics: true)
                for var entry in entries {
                    entry.status = removed.contains(entry.file.path) ? .deleted : .existing
                    if entry.status == .deleted { entry.snapshotID = id }
                    try output.append(entry, size: manifest.length / entries.count)
                }
            }
            return try output.finish() + kept
        }
    }

    private func summary(of manifests: [ManifestFile], after parent: IcebergSnapshot?) -> [String:
        String]
    {
        let inherited = parent?.summary
        var summary: [String: String] = [:]
        let addsDeletes = added.contains { $0.content != .data }
        let addsData = added.contains { $0.content == .data }
        summary["operation"] =
            replaced != nil
            ? "replace" : !addsDeletes ? "append" : addsData ? "overwrite" : "delete"
        func count(_ name: String, _ removal: String, _ amount: (DataFile) -> Int) {
            let plus = added.reduce(0) { $0 &+ amount($1) }
            let minus = (replaced ?? []).reduce(0) { $0 &+ amount($1) }
            if plus > 0 { summary["added-\(name)"] = String(plus) }
            if minus > 0 { summary["\(removal)-\(name)"] = String(minus) }
            // A total that an earlier writer omitted stays unknown.
            let before = parent == nil ? 0 : inherited?["total-\(name)"].flatMap { Int($0) }
            summary["total-\(name)"] = before.map { String($0 &+ plus &- minus) }
        }
        count("data-files", "deleted") { $0.content == .data ? 1 : 0 }
        count("records", "deleted") { $0.content == .data ? $0.recordCount : 0 }
        count("delete-files", "removed") { $0.content == .data ? 0 : 1 }
        count("position-deletes", "removed") { $0.content == .data ? 0 : $0.recordCount }
        count("equality-deletes", "removed") { _ in 0 }
        count("files-size", "removed") { $0.size }
        for (name, total) in IcebergSnapshot.fileTotals(of: manifests) {
            summary[name] = String(total)
        }
        summary["added-position-delete-files"] = summary["added-delete-files"]
        summary["removed-position-delete-files"] = summary["removed-delete-files"]
        summary["changed-partition-count"] = String(
            Set((added + (replaced ?? [])).map(\.partitionKey)).count)
        return summary
    }
}

/// Writes entries of one spec and content to as many manifests as their limits require.
private struct ManifestOutput {
    /// The maximum number of entries in a manifest, which bounds the memory of a rewrite.
    static let maxEntries = 4096
    /// The maximum number of small manifests that one commit merges.
    static let maxMerged = 256

    private let table: OpenTable
    private let snapshotID: Int64
    private let targetSize: Int
    private var entries: [ManifestEntry] = []
    private var size = 0
    private var written: [ManifestFile] = []

    init(_ table: OpenTable, snapshotID: Int64) throws(DataError) {
        self.table = table
        self.snapshotID = snapshotID
        targetSize = try table.properties.size("commit.manifest.target-size-bytes") ?? 8 << 20
    }

    func isSmall(_ manifest: ManifestFile) -> Bool {
        manifest.length < targetSize / 2
            && manifest.addedFiles &+ manifest.existingFiles < Self.maxEntries / 2
    }

    mutating func append(_ entry: ManifestEntry, size: Int = 0) throws {
        entries.append(entry)
        self.size += size
        if entries.count >= Self.maxEntries || self.size >= targetSize { _ = try finish() }
    }

    mutating func finish() throws -> [ManifestFile] {
        guard !entries.isEmpty else { return written }
        let (bytes, file) = try Manifest.write(
            entries, path: table.newLocation(.manifest), snapshotID: snapshotID,
            table: table.metadata)
        try table.files.write(bytes, to: file.path)
        written.append(file)
        entries = []
        size = 0
        return written
    }
}
