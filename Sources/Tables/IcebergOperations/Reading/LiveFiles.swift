import Iceberg
import KafkaText

/// A data file of a snapshot.
package struct LiveFile: Sendable {
    /// The manifest entry, without statistics.
    package let file: DataFile
    /// The data sequence number.
    package let sequenceNumber: Int64
    /// The position delete files that may apply to the file.
    package fileprivate(set) var deletes: [DataFile] = []
}

/// A partition of one spec.
struct PartitionKey: Hashable {
    let specID: Int
    let values: [IcebergLiteral?]
}

extension DataFile {
    var partitionKey: PartitionKey { PartitionKey(specID: specID, values: partition) }

    /// The data file of a position delete file, if it is known to have only one.
    var onlyTarget: String? {
        if let referencedDataFile { return referencedDataFile }
        guard let lower = lowerBounds[Self.deletePathID], lower == upperBounds[Self.deletePathID]
        else { return nil }
        return String(decoding: lower, as: UTF8.self)
    }

    fileprivate func boundsInclude(path: String) -> Bool {
        lowerBounds[Self.deletePathID].map { !path.utf8.lexicographicallyPrecedes($0) } ?? true
            && upperBounds[Self.deletePathID].map { !$0.lexicographicallyPrecedes(path.utf8) }
                ?? true
    }
}

/// The files of a snapshot, with each delete file assigned to the data files that it applies to.
struct SnapshotFiles {
    /// The data files, oldest first.
    private(set) var live: [LiveFile]
    /// The delete files that apply to no data file.
    private(set) var dangling: [DataFile] = []
    private var indexes = UTF8Dictionary<Int>()

    /// - Throws: `DataError` if the snapshot has equality deletes, or a file that is not Parquet.
    init(of snapshot: IcebergSnapshot?, in table: OpenTable) throws {
        let entries = try table.manifests(of: snapshot).flatMap(table.entries)
        for entry in entries { try Self.checkSupport(of: entry.file) }
        live = entries.filter { $0.file.content == .data }
            .map { LiveFile(file: $0.file, sequenceNumber: $0.sequenceNumber ?? 0) }
            .sorted { $0.sequenceNumber < $1.sequenceNumber }
        for (index, file) in live.enumerated() {
            guard indexes.updateValue(index, forKey: file.file.path) != nil else { continue }
            throw DataError(
                "The table lists \(file.file.path) twice. Roll back the commit that added it "
                    + "again.")
        }
        var partitions: [PartitionKey: [Int]]?
        for entry in entries where entry.file.content != .data {
            var targets: [Int]
            if let path = entry.file.onlyTarget {
                targets = indexes[path].map { [$0] } ?? []
            } else {
                partitions =
                    partitions ?? Dictionary(grouping: live.indices) { live[$0].file.partitionKey }
                targets = partitions?[entry.file.partitionKey] ?? []
                targets.removeAll { !entry.file.boundsInclude(path: live[$0].file.path) }
            }
            targets.removeAll { live[$0].sequenceNumber > entry.sequenceNumber ?? 0 }
            for index in targets { live[index].deletes.append(entry.file) }
            if targets.isEmpty { dangling.append(entry.file) }
        }
    }

    /// Returns the live data file that has this path.
    subscript(path: String) -> LiveFile? { indexes[path].map { live[$0] } }

    private static func checkSupport(of file: DataFile) throws(DataError) {
        guard file.content != .equalityDeletes else {
            throw DataError(
                "The table has equality deletes (\(file.path)), which are not supported. Rewrite "
                    + "its data files and remove those deletes with the engine that wrote them.")
        }
        guard file.format == "PARQUET" || file.format.lowercased() == "parquet" else {
            throw DataError(
                "The file \(file.path) has the format \(file.format), but only Parquet is "
                    + "supported. Rewrite it with the engine that wrote it.")
        }
        guard file.recordCount >= 0, file.size >= 0, file.recordCount | file.size < 1 << 40 else {
            throw DataError(
                "The manifest entry of \(file.path) is damaged: it states \(file.recordCount) rows "
                    + "in \(file.size) bytes. Roll back the commit that added it.")
        }
    }
}

extension OpenTable {
    /// Returns the data files of a snapshot (by default the current one), oldest first.
    ///
    /// - Throws: `DataError` if the snapshot has equality deletes, or a file that is not Parquet.
    package func liveFiles(of snapshot: IcebergSnapshot? = nil) throws -> [LiveFile] {
        try SnapshotFiles(of: snapshot ?? metadata.currentSnapshot, in: self).live
    }
}
