import Iceberg
import KafkaText

/// Checks that the catalog knows the whole history in the table's metadata directory.
///
/// A catalog that was restored to an older state does not reach the files of later commits, which
/// then look like garbage. Their metadata files show that they are not. A metadata file is an
/// ancestor if the current one, or another ancestor, lists it. Any other is from a failed commit,
/// unless it is ahead of the catalog or continues another unknown file, as no failed commit does.
struct MetadataAudit {
    /// The table as the catalog returned it after the listing.
    let metadata: TableMetadata
    /// The ancestors that the current metadata no longer lists, newest first.
    private(set) var obsolete: [String] = []
    private let table: OpenTable
    private let currentName: String
    /// The locations, by name, of the metadata files that are not known to be ancestors.
    private var unknown = UTF8Dictionary<String>()
    /// The oldest known ancestor, if its list of earlier files has not been read.
    private var oldest: String?
    private var uninspected: [String]?

    /// Lists the directory between two loads of the table.
    ///
    /// - Throws: `DataError` if the listing lacks the current metadata file (an empty mount).
    init(_ table: OpenTable) throws {
        self.table = table
        try table.reload()
        let known = table.loaded.metadataLocation
        let directory = String(known.dropLast(known.fileName.count))
        for file in try table.files.list(prefix: directory) {
            let name = file.location.fileName
            guard name.hasSuffix(".metadata.json") || name.hasSuffix(".metadata.json.gz"),
                file.location.hasSameBytes(as: directory + name)
            else { continue }
            unknown[name] = file.location
        }
        guard unknown[known.fileName] != nil else {
            throw DataError(
                "The listing of \(directory) lacks the current metadata file \(known.fileName). "
                    + "Check that the warehouse is mounted and complete.")
        }
        try table.reload()
        metadata = table.metadata
        currentName = table.loaded.metadataLocation.fileName
        unknown[currentName] = nil
        oldest = claimAncestors(of: metadata).first
        // The catalog may delete that file with the next commit.
        _ = try followLog()
    }

    /// Reads at most one file. Returns false once the audit has passed.
    ///
    /// - Parameter harmless: The names of unknown files that earlier audits have inspected.
    /// - Throws: `DataError` if the directory has a history that the catalog does not know.
    mutating func advance(harmless: inout UTF8Set) throws -> Bool {
        if try followLog() { return true }
        if uninspected == nil {
            harmless = UTF8Set(unknown.keys.filter(harmless.contains))
            uninspected = unknown.valuesSortedByKey().filter { !harmless.contains($0.fileName) }
                .sorted { NewestMetadata.version(of: $0) < NewestMetadata.version(of: $1) }
        }
        guard let location = uninspected?.popLast() else { return false }
        if let other = try read(location), other.uuid == metadata.uuid {
            let previous = other.metadataLog.last?.file.fileName ?? ""
            guard other.lastSequenceNumber <= metadata.lastSequenceNumber, previous != currentName,
                unknown[previous] == nil
            else {
                throw DataError(
                    "The catalog does not know the commit in \(location), so it may have been "
                        + "restored to an older state. " + remedy(for: other, at: location))
            }
        }
        harmless.insert(location.fileName)
        return true
    }

    /// Returns how to repair the table. Registering a file is safe only if it continues the current
    /// one, because it discards the commits that it lacks.
    private func remedy(for other: TableMetadata, at location: String) -> String {
        guard isContinued(by: other) else {
            return "The table may have received other rows since, so do not register that file. "
                + "Copy the rows that only it has, for example with DuckDB's iceberg_scan, and "
                + "then move the metadata files of the lost commits out of the directory."
        }
        return "Register that file with overwrite, unless you want to discard its commit by moving "
            + "it out of the directory."
            + (table.catalog.isBuiltIn
                ? " " + NewestMetadata.advice(toRegister: location, as: table.identifier) : "")
    }

    /// Returns whether `other` has every change to the table's rows. Maintenance changes none.
    private func isContinued(by other: TableMetadata) -> Bool {
        if other.metadataLog.contains(where: { $0.file.fileName == currentName }) { return true }
        let theirs = other.currentSnapshot.map { other.ancestors(of: $0.id) } ?? []
        let known = Set(theirs.map(\.id) + theirs.compactMap(\.parentID))
        guard let current = metadata.currentSnapshot else { return false }
        for snapshot in metadata.ancestors(of: current.id) {
            if known.contains(snapshot.id) { return true }
            guard snapshot.summary["operation"] == "replace" else { return false }
            if snapshot.parentID.map(known.contains) == true { return true }
        }
        return false
    }

    /// Reads the oldest known ancestor to find earlier ones. Returns false if there is none.
    private mutating func followLog() throws -> Bool {
        guard let location = oldest else { return false }
        let ancestors = try read(location).map { claimAncestors(of: $0) } ?? []
        obsolete += ancestors.reversed()
        oldest = ancestors.first
        return true
    }

    /// Returns the listed files that `metadata` names and that were unknown, oldest first.
    private mutating func claimAncestors(of metadata: TableMetadata) -> [String] {
        metadata.metadataLog.compactMap { unknown.removeValue(forKey: $0.file.fileName) }
    }

    /// Returns nil if the file is gone, as after a catalog's own cleanup.
    private func read(_ location: String) throws -> TableMetadata? {
        try unlessMissing {
            try OpenTable.reading(location) {
                try TableMetadata(parsing: table.files.read(location))
            }
        }
    }
}

/// Returns the result of `read`, or nil if the store reports that the file does not exist.
func unlessMissing<Value>(_ read: () throws -> Value) throws -> Value? {
    do {
        return try read()
    } catch let error as TableFileError where error.kind == .missing {
        return nil
    }
}
