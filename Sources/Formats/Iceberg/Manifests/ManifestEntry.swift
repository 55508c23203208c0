/// A data or delete file, as a manifest describes it. The statistics are by field ID.
package struct DataFile: Equatable, Sendable {
    /// The meaning of a file's rows.
    package enum Content: Int, Sendable { case data, positionDeletes, equalityDeletes }

    /// The ID of the column `file_path` of position deletes.
    package static let deletePathID = 2_147_483_546
    /// The ID of the column `pos` of position deletes.
    package static let deletePositionID = 2_147_483_545

    package var content: Content
    package var path: String
    package var format: String
    /// The partition spec of the manifest.
    package var specID: Int
    /// One value for each field of the spec.
    package var partition: [IcebergLiteral?]
    package var recordCount: Int
    /// The size of the file in bytes.
    package var size: Int
    package var columnSizes, valueCounts, nullCounts, nanCounts: [Int: Int]
    /// Bounds in the single-value binary form.
    package var lowerBounds, upperBounds: [Int: [UInt8]]
    package var keyMetadata: [UInt8]?
    package var splitOffsets: [Int]?
    package var equalityIDs: [Int]?
    package var sortOrderID: Int?
    /// The only data file to which a position delete file refers, if its writer recorded that.
    package var referencedDataFile: String?

    package init(
        content: Content = .data, path: String, format: String = "PARQUET", specID: Int,
        partition: [IcebergLiteral?], recordCount: Int, size: Int, columnSizes: [Int: Int] = [:],
        valueCounts: [Int: Int] = [:], nullCounts: [Int: Int] = [:], nanCounts: [Int: Int] = [:],
        lowerBounds: [Int: [UInt8]] = [:], upperBounds: [Int: [UInt8]] = [:],
        keyMetadata: [UInt8]? = nil, splitOffsets: [Int]? = nil, equalityIDs: [Int]? = nil,
        sortOrderID: Int? = nil, referencedDataFile: String? = nil
    ) {
        self.content = content
        self.path = path
        self.format = format
        self.specID = specID
        self.partition = partition
        self.recordCount = recordCount
        self.size = size
        self.columnSizes = columnSizes
        self.valueCounts = valueCounts
        self.nullCounts = nullCounts
        self.nanCounts = nanCounts
        self.lowerBounds = lowerBounds
        self.upperBounds = upperBounds
        self.keyMetadata = keyMetadata
        self.splitOffsets = splitOffsets
        self.equalityIDs = equalityIDs
        self.sortOrderID = sortOrderID
        self.referencedDataFile = referencedDataFile
    }
}

/// A record of a manifest. A nil ID or number is inherited from the manifest.
package struct ManifestEntry: Equatable, Sendable {
    /// The change that the manifest's snapshot made to the file.
    package enum Status: Int, Sendable { case existing, added, deleted }

    package var status: Status
    /// The snapshot that added the file, or that deleted it. It is never nil after reading.
    package var snapshotID: Int64?
    /// The age of the file's rows, which decides the deletes that apply to them. Only an added
    /// entry can inherit it. It is never nil after reading.
    package var sequenceNumber: Int64?
    /// The sequence number of the snapshot that added the file.
    package var fileSequenceNumber: Int64?
    package var file: DataFile

    package init(
        status: Status, snapshotID: Int64?, sequenceNumber: Int64? = nil,
        fileSequenceNumber: Int64? = nil, file: DataFile
    ) {
        self.status = status
        self.snapshotID = snapshotID
        self.file = file
        self.sequenceNumber = sequenceNumber
        self.fileSequenceNumber = fileSequenceNumber
    }
}

/// The values of one partition field in a manifest. The bounds exclude null and NaN.
package struct PartitionSummary: Equatable, Sendable {
    package var containsNull: Bool
    package var containsNaN: Bool?
    package var lowerBound, upperBound: [UInt8]?

    package init(containsNull: Bool, containsNaN: Bool?, lowerBound: [UInt8]?, upperBound: [UInt8]?)
    {
        self.containsNull = containsNull
        self.containsNaN = containsNaN
        self.lowerBound = lowerBound
        self.upperBound = upperBound
    }
}

/// A record of a manifest list.
package struct ManifestFile: Equatable, Sendable {
    /// The kind of files in a manifest.
    package enum Content: Int, Sendable { case data, deletes }

    package var path: String
    /// The size of the manifest in bytes.
    package var length: Int
    package var specID: Int
    package var content: Content
    /// The sequence number of the commit that added the manifest, or -1 before that commit.
    package var sequenceNumber: Int64
    /// The least sequence number of a live file, or -1 if that is of a future commit.
    package var minSequenceNumber: Int64
    package var addedSnapshotID: Int64
    /// Counts by status; -1 if a list of format version 1 omits them.
    package var addedFiles, existingFiles, deletedFiles, addedRows, existingRows, deletedRows: Int
    package var partitions: [PartitionSummary]?
    package var keyMetadata: [UInt8]?

    package init(
        path: String, length: Int, specID: Int, content: Content, sequenceNumber: Int64,
        minSequenceNumber: Int64, addedSnapshotID: Int64, addedFiles: Int, existingFiles: Int,
        deletedFiles: Int, addedRows: Int, existingRows: Int, deletedRows: Int,
        partitions: [PartitionSummary]? = nil, keyMetadata: [UInt8]? = nil
    ) {
        self.path = path
        self.length = length
        self.specID = specID
        self.content = content
        self.sequenceNumber = sequenceNumber
        self.minSequenceNumber = minSequenceNumber
        self.addedFiles = addedFiles
        self.addedRows = addedRows
        self.existingFiles = existingFiles
        self.existingRows = existingRows
        self.deletedFiles = deletedFiles
        self.deletedRows = deletedRows
        self.addedSnapshotID = addedSnapshotID
        self.partitions = partitions
        self.keyMetadata = keyMetadata
    }
}
