import Foundation
import Iceberg
import IcebergOperations
import KafkaText
import Synchronization
import Warehouse

/// The catalog whose pointers are in the topic `_martlet_tables`, and whose files are in the
/// warehouse (ADR 68). Any number of processes may use it. All calls block.
///
/// A commit writes a metadata file under a new name, and then moves the table's pointer to it,
/// provided that the pointer has not changed.
package final class BuiltInCatalog: IcebergCatalog, Sendable {
    /// The number of times that a commit is applied again after it has lost a race.
    private static let maxAttempts = 10
    /// The maximum total size in bytes of the metadata files that are kept parsed.
    private static let maxCachedBytes = 16 << 20
    /// The maximum length in bytes of a table's name with its namespace.
    static let maxNameBytes = 1024

    let log: any CatalogLog
    let storage: TableStorage
    private let warn: @Sendable (String) -> Void
    /// The last metadata of each table, by UUID.
    private let cache = Mutex<[String: (file: String, size: Int, metadata: TableMetadata)]>([:])
    /// The UUIDs of the tables that have passed `checkIsCurrent`.
    private let checked = Mutex<Set<String>>([])

    init(_ log: any CatalogLog, _ storage: TableStorage, warn: @escaping @Sendable (String) -> Void)
    {
        self.log = log
        self.storage = storage
        self.warn = warn
    }

    package var isBuiltIn: Bool { true }

    /// Closes the connections to the cluster.
    package func close() async { await log.close() }

    // MARK: Loading

    package func load(_ table: TableIdentifier) throws(CatalogError) -> LoadedTable {
        let state = try log.read()
        let pointer = try state.pointer(of: table)
        let loaded = try load(pointer, in: state)
        if !pointer.topics.isEmpty { try checkIsCurrent(pointer, loaded.files) }
        return loaded
    }

    /// Throws if the warehouse has commits that follow a pointer, as after the restore of a log
    /// directory. A writer that continued would start a second history, without their rows.
    ///
    /// A single later file may be from a failed commit. Each table is checked until it has passed.
    private func checkIsCurrent(_ pointer: CatalogState.Table, _ files: any TableFiles)
        throws(CatalogError)
    {
        guard !checked.withLock({ $0.contains(pointer.uuid) }) else { return }
        if let newest = try newestMetadata(after: pointer, files),
            newest.commits(since: pointer.metadataLocation) ?? 0 > 1,
            try log.read()[pointer.identifier] == pointer
        {
            throw CatalogError(
                .unavailable,
                "the catalog has an older state of table \(pointer.identifier) than the warehouse, "
                    + "as after a restore. If that is intended, move the later metadata files out "
                    + "of the table's directory. Otherwise register the newest one. "
                    + NewestMetadata.advice(toRegister: newest.location, as: pointer.identifier))
        }
        checked.withLock { _ = $0.insert(pointer.uuid) }
    }

    private func newestMetadata(after pointer: CatalogState.Table, _ files: any TableFiles)
        throws(CatalogError) -> NewestMetadata?
    {
        try storing {
            try NewestMetadata(after: pointer.metadataLocation, uuid: pointer.uuid, in: files)
        }
    }

    /// Loads the table of a pointer, as it is or was at some time since `state` was read.
    func load(_ pointer: CatalogState.Table, in state: CatalogState) throws(CatalogError)
        -> LoadedTable
    {
        let files = try files(state)
        let file = pointer.metadataLocation
        if let known = cache.withLock({ $0[pointer.uuid] }), known.file == file {
            return LoadedTable(metadata: known.metadata, metadataLocation: file, files: files)
        }
        let bytes: [UInt8]
        do { bytes = try files.read(file) } catch {
            guard error.kind == .missing else {
                throw CatalogError(.unavailable, error.description)
            }
            // Later commits may have deleted the file.
            let state = try log.read()
            let latest = try state.pointer(of: pointer.identifier)
            if latest != pointer, latest.uuid == pointer.uuid { return try load(latest, in: state) }
            let remedy = try newestMetadata(after: pointer, files).map {
                "The catalog is older than the warehouse, so register the newest metadata file. "
                    + NewestMetadata.advice(toRegister: $0.location, as: pointer.identifier)
            }
            throw CatalogError(
                .unavailable,
                "cannot load table \(pointer.identifier): \(error). "
                    + (remedy ?? "The table has no later metadata file, so restore this one"))
        }
        let metadata = try Self.metadata(bytes, of: file, failing: .unavailable)
        remember(metadata, file, size: bytes.count)
        return LoadedTable(metadata: metadata, metadataLocation: file, files: files)
    }

    private static func metadata(_ bytes: [UInt8], of file: String, failing kind: CatalogError.Kind)
        throws(CatalogError) -> TableMetadata
    {
        do { return try TableMetadata(parsing: bytes) } catch {
            throw CatalogError(kind, "\(file) is not valid table metadata: \(error)")
        }
    }

    private func remember(_ metadata: TableMetadata, _ file: String, size: Int) {
        cache.withLock { cache in
            cache[metadata.uuid] = nil
            var total = cache.values.reduce(size) { $0 + $1.size }
            while total > Self.maxCachedBytes, let (_, evicted) = cache.popFirst() {
                total -= evicted.size
            }
            cache[metadata.uuid] = (file, size, metadata)
        }
    }

    /// Returns the warehouse's files. The first table claims the warehouse for the cluster.
    private func files(_ state: CatalogState) throws(CatalogError) -> any TableFiles {
        let clusterID = try log.clusterID()
        let location = storage.settings.location
        guard let claim = state.claim, claim.location == location else {
            try state.checkMayClaim(location)
            if state.claim == nil { try checkNotLost(clusterID) }
            let marker = try storing { try storage.claim(for: clusterID) }
            do throws(CatalogError) {
                try log.write { state throws(CatalogError) in
                    guard state.claim?.location != location else { return [] }
                    try state.checkMayClaim(location)
                    return [CatalogRecord(warehouse: location, marker: marker)]
                }
            } catch { throw CatalogError(.unavailable, error.description) }
            return try files(try log.read())
        }
        return try storing { try storage.files(marker: claim.marker, of: clusterID) }
    }

    /// Throws if the topic has lost the catalog. Writers would otherwise replace their tables with
    /// new ones, which lack the records that retention has deleted.
    private func checkNotLost(_ clusterID: String) throws(CatalogError) {
        guard let note = try storing({ try storage.catalogNote(of: clusterID) }),
            try log.read().claim == nil
        else { return }
        throw CatalogError(
            .unavailable,
            "the topic \(CatalogRecord.topic) has lost this cluster's catalog. To start new "
                + "tables, delete the file \(note). To continue the old ones, set "
                + "martlet.table.mode=none on their topics, delete that file, create their "
                + "namespaces, register the newest metadata file of each table and error table, "
                + "and set the modes again")
    }

    private func storing<Value>(_ body: () throws -> Value) throws(CatalogError) -> Value {
        do { return try body() } catch { throw CatalogError(.unavailable, "\(error)") }
    }

    // MARK: Creating

    package func create(_ request: CreateTableRequest, in namespace: [String]) throws(CatalogError)
        -> LoadedTable
    {
        let table = TableIdentifier(namespace: namespace, name: request.name)
        var generator = SystemRandomNumberGenerator()
        let uuid = TableMetadata.uuidText(using: &generator)
        var location = request.location ?? storage.settings.location(of: table, uuid: uuid)
        while location.hasSuffix("/") { location.removeLast() }
        let metadata = try TableMetadata(
            creating: request, location: location, uuid: uuid, now: Self.now)
        let files = try admit(metadata, as: table, in: try log.read())
        if request.isStaged {
            // DuckDB writes the manifests of a staged table without creating their directory.
            try storing { try files.prepare(directory: location + "/metadata") }
            return LoadedTable(metadata: metadata, metadataLocation: "", files: files)
        }
        return try publish(metadata, as: table, replacing: nil, files)
    }

    /// Adds a table whose metadata file is in the warehouse, such as one that was dropped.
    ///
    /// - Parameter overwrites: whether to replace a table of that name, whose files then stay.
    func register(_ file: String, as table: TableIdentifier, overwrites: Bool = false)
        throws(CatalogError) -> LoadedTable
    {
        guard storage.settings.admits(tableAt: file) else { throw outside(file) }
        let state = try log.read()
        let files = try files(state)
        let bytes: [UInt8]
        do { bytes = try files.read(file) } catch {
            throw CatalogError(error.kind == .missing ? .rejected : .unavailable, error.description)
        }
        let metadata = try Self.metadata(bytes, of: file, failing: .rejected)
        try checkLocations(of: metadata)
        try noteCatalog()
        let new = CatalogState.Table(table, metadata, at: file)
        try log.write { [settings = storage.settings] state throws(CatalogError) in
            guard overwrites, state[table] != nil else { return try state.addition(new, settings) }
            try state.checkIsApart(new, in: settings)
            return [CatalogRecord(new)]
        }
        return LoadedTable(metadata: metadata, metadataLocation: file, files: files)
    }

    /// Checks that a new table may be created, and returns the warehouse's files.
    private func admit(_ metadata: TableMetadata, as table: TableIdentifier, in state: CatalogState)
        throws(CatalogError) -> any TableFiles
    {
        try checkLocations(of: metadata)
        try state.checkMayAdd(CatalogState.Table(table, metadata, at: ""), in: storage.settings)
        let files = try files(state)
        guard !metadata.location.hasSuffix(metadata.uuid) else { return files }
        let existing = try storing { try files.list(prefix: metadata.location + "/metadata/") }
        guard !existing.contains(where: { $0.location.hasSuffix(".metadata.json") }) else {
            throw CatalogError(
                .rejected,
                "\(metadata.location) holds a former table; omit the location, or register that table"
            )
        }
        return files
    }

    private func checkLocations(of metadata: TableMetadata) throws(CatalogError) {
        let settings = storage.settings
        guard settings.admits(tableAt: metadata.location),
            let own = settings.names(of: metadata.location)
        else { throw outside(metadata.location) }
        for key in ["data", "metadata", "object-storage", "folder-storage"].map({
            "write.\($0).path"
        }) {
            guard let path = metadata.properties[key],
                settings.names(of: path)?.isWithin(own) != true
            else { continue }
            throw CatalogError(
                .rejected,
                "\(key)=\(path) is outside the table's location \(metadata.location); remove it")
        }
    }

    private func outside(_ location: String) -> CatalogError {
        CatalogError(
            .rejected,
            "\(location) is not a valid location inside the warehouse \(storage.settings.location); "
                + "choose one below it")
    }

    // MARK: Committing

    package func commit(_ commit: TableCommit, to table: TableIdentifier) throws(CatalogError)
        -> LoadedTable
    {
        for _ in 0..<Self.maxAttempts {
            let state = try log.read()
            let pointer = state[table]
            if pointer == nil, !commit.requirements.contains(.create) {
                _ = try state.pointer(of: table)
            }
            let base = try pointer.map { pointer throws(CatalogError) in
                try load(pointer, in: state)
            }
            let metadata = try apply(commit, to: base, of: table)
            if let base, base.metadata == metadata { return base }
            let files =
                if let base { base.files } else { try admit(metadata, as: table, in: state) }
            do throws(CatalogError) {
                let result = try publish(metadata, as: table, replacing: pointer, files)
                if let base { deleteOldMetadata(of: base.metadata, after: result) }
                return result
            } catch {
                // The commit's requirements decide whether it conflicts with the winner.
                guard error.kind == .conflict || error.kind == .alreadyExists else { throw error }
            }
        }
        throw CatalogError(
            .conflict, "table \(table) keeps changing concurrently; load it and retry")
    }

    private func apply(_ commit: TableCommit, to base: LoadedTable?, of table: TableIdentifier)
        throws(CatalogError) -> TableMetadata
    {
        var commit = commit
        let metadata = try TableMetadata.applying(
            commit, to: base?.metadata, at: base?.metadataLocation, now: Self.now)
        guard let old = base?.metadata else {
            guard metadata.location.isEmpty else { return metadata }
            commit.updates.append(
                .setLocation(storage.settings.location(of: table, uuid: metadata.uuid)))
            return try TableMetadata.applying(commit, to: nil, at: nil, now: Self.now)
        }
        guard metadata.location.hasSameBytes(as: old.location), metadata.uuid == old.uuid else {
            throw CatalogError(
                .rejected,
                "the location and UUID of table \(table) cannot change; create another table")
        }
        try checkLocations(of: metadata)
        return metadata
    }

    /// Writes the metadata file, and then the pointer.
    private func publish(
        _ metadata: TableMetadata, as table: TableIdentifier, replacing old: CatalogState.Table?,
        _ files: any TableFiles
    ) throws(CatalogError) -> LoadedTable {
        let bytes = metadata.bytes
        guard bytes.count <= IcebergLimits.metadataBytes else {
            throw CatalogError(
                .rejected,
                "the metadata of table \(table) would exceed \(IcebergLimits.metadataBytes) bytes; "
                    + "expire its snapshots")
        }
        let previous = old?.metadataLocation.split(separator: "/").last?.prefix { $0 != "-" }
        let version = String(previous.flatMap { Int32($0) }.map { Int($0) + 1 } ?? 0)
        var generator = SystemRandomNumberGenerator()
        let file =
            "\(metadata.location)/metadata/\(String(repeating: "0", count: max(0, 5 - version.count)))"
            + "\(version)-\(TableMetadata.uuidText(using: &generator)).metadata.json"
        if old == nil { try noteCatalog() }
        try storing { try files.write(bytes, to: file) }
        do { try move(old, to: CatalogState.Table(table, metadata, at: file)) } catch {
            if error.kind != .unknownOutcome { delete(file, from: files) }
            throw error
        }
        remember(metadata, file, size: bytes.count)
        return LoadedTable(metadata: metadata, metadataLocation: file, files: files)
    }

    private func noteCatalog() throws(CatalogError) {
        let clusterID = try log.clusterID()
        try storing { try storage.noteCatalog(of: clusterID) }
    }

    private func move(_ old: CatalogState.Table?, to new: CatalogState.Table) throws(CatalogError) {
        try log.write { [settings = storage.settings] state throws(CatalogError) in
            guard let old else { return try state.addition(new, settings) }
            guard state[old.identifier] == old else {
                throw CatalogError(.conflict, "table \(old.identifier) has changed")
            }
            return [CatalogRecord(new)]
        }
    }

    /// Deletes the table's own metadata files that a commit has dropped from the metadata log.
    private func deleteOldMetadata(of base: TableMetadata, after table: LoadedTable) {
        let setting = table.metadata.properties["write.metadata.delete-after-commit.enabled"]
        guard setting?.lowercased() == "true" else { return }
        let kept = Set(table.metadata.metadataLog.map(\.file))
        for file in base.metadataLog.map(\.file)
        where !kept.contains(file) && file.hasPrefix(base.location + "/")
            && file.hasSuffix(".metadata.json")
        {
            delete(file, from: table.files)
        }
    }

    private func delete(_ file: String, from files: any TableFiles) {
        do { try files.delete(file) } catch {
            warn("Cannot delete an unused metadata file: \(error)")
        }
    }

    private static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1000) }
}
