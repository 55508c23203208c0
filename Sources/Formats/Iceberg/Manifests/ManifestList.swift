import KafkaText

/// Writes and reads manifest lists, the Avro files that list the manifests of one snapshot.
package enum ManifestList {
    private static let layout: String = {
        typealias Avro = AvroLayout
        let summary = [
            Avro.field(509, "contains_null", "boolean"),
            Avro.optional(518, "contains_nan", "boolean"),
            Avro.optional(510, "lower_bound", "bytes"),
            Avro.optional(511, "upper_bound", "bytes"),
        ]
        let fields = [
            Avro.field(500, "manifest_path", "string"),
            Avro.field(501, "manifest_length", "long"),
            Avro.field(502, "partition_spec_id", "int"),
            Avro.field(517, "content", "int"),
            Avro.field(515, "sequence_number", "long"),
            Avro.field(516, "min_sequence_number", "long"),
            Avro.field(503, "added_snapshot_id", "long"),
            Avro.field(504, "added_files_count", "int"),
            Avro.field(505, "existing_files_count", "int"),
            Avro.field(506, "deleted_files_count", "int"),
            Avro.field(512, "added_rows_count", "long"),
            Avro.field(513, "existing_rows_count", "long"),
            Avro.field(514, "deleted_rows_count", "long"),
            Avro.list(507, "partitions", 508, Avro.record("r508", summary)),
            Avro.optional(519, "key_metadata", "bytes"),
        ]
        return Avro.record("manifest_file", fields).description
    }()

    /// Returns the manifest list of a snapshot. Its new manifests receive `sequenceNumber`.
    ///
    /// - Throws: `DataError` if a new manifest is of another snapshot, or a manifest lacks counts.
    package static func write(
        _ manifests: [ManifestFile], snapshotID: Int64, parentID: Int64?, sequenceNumber: Int64
    ) throws(DataError) -> [UInt8] {
        var encoder = RecordEncoder()
        for file in manifests {
            let numbers = [file.sequenceNumber, file.minSequenceNumber]
            guard !numbers.contains(-1) || file.addedSnapshotID == snapshotID else {
                throw DataError("the new manifest \(file.path) was written for another snapshot")
            }
            let counts = [
                file.addedFiles, file.existingFiles, file.deletedFiles, file.addedRows,
                file.existingRows, file.deletedRows,
            ]
            guard !counts.contains(-1) else {
                throw DataError(
                    "the manifest \(file.path) lacks the counts that format version 2 requires; "
                        + "rewrite the table's manifests")
            }
            encoder.bytes(file.path.utf8)
            for number in [file.length, file.specID, file.content.rawValue] {
                encoder.integer(number)
            }
            for number in numbers { encoder.integer(number == -1 ? sequenceNumber : number) }
            encoder.integer(file.addedSnapshotID)
            for count in counts { encoder.integer(count) }
            encoder.array(file.partitions) { encoder, summary in
                encoder.boolean(summary.containsNull)
                encoder.optional(summary.containsNaN) { $0.boolean($1) }
                encoder.optional(summary.lowerBound) { $0.bytes($1) }
                encoder.optional(summary.upperBound) { $0.bytes($1) }
            }
            encoder.optional(file.keyMetadata) { $0.bytes($1) }
        }
        return try encoder.file(
            count: manifests.count, schema: layout, name: "the manifest list of \(snapshotID)",
            header: [
                "snapshot-id": "\(snapshotID)",
                "parent-snapshot-id": parentID.map { "\($0)" } ?? "null",
                "sequence-number": "\(sequenceNumber)", "format-version": "2",
            ])
    }

    /// Returns the manifests of a list, which may be from before an upgrade to format version 2.
    package static func read(_ bytes: [UInt8]) throws(DataError) -> [ManifestFile] {
        do { return try RecordDecoder.records(in: bytes, manifest) } catch {
            throw DataError("cannot read the manifest list: \(error)")
        }
    }

    private static func manifest(_ decoder: inout RecordDecoder, _ shape: AvroShape) throws
        -> ManifestFile
    {
        var path: String?
        var partitions: [PartitionSummary]?
        var key: [UInt8]?
        var numbers = [Int?](repeating: nil, count: 18)
        for (id, shape) in try decoder.fields(shape) {
            switch id {
            case 500: path = try decoder.string(shape)
            case 501...506, 512...517: numbers[id - 500] = try decoder.integer(shape)
            case 507: partitions = try decoder.array(shape, summary)
            case 519: key = try decoder.bytes(shape)
            default: try decoder.skip(shape)
            }
        }
        func number(_ id: Int) -> Int? { numbers[id - 500] }
        let content = ManifestFile.Content(rawValue: number(517) ?? 0)
        return ManifestFile(
            path: try RecordDecoder.required(path, "manifest_path"),
            length: try RecordDecoder.required(number(501), "manifest_length"),
            specID: try RecordDecoder.required(number(502), "partition_spec_id"),
            content: try RecordDecoder.required(content, "content"),
            sequenceNumber: Int64(number(515) ?? 0), minSequenceNumber: Int64(number(516) ?? 0),
            addedSnapshotID: Int64(try RecordDecoder.required(number(503), "added_snapshot_id")),
            addedFiles: number(504) ?? -1, existingFiles: number(505) ?? -1,
            deletedFiles: number(506) ?? -1, addedRows: number(512) ?? -1,
            existingRows: number(513) ?? -1, deletedRows: number(514) ?? -1,
            partitions: partitions, keyMetadata: key)
    }

    private static func summary(_ decoder: inout RecordDecoder, _ shape: AvroShape) throws
        -> PartitionSummary?
    {
        var summary = PartitionSummary(
            containsNull: true, containsNaN: nil, lowerBound: nil, upperBound: nil)
        for (id, shape) in try decoder.fields(shape) {
            switch id {
            case 509: summary.containsNull = try decoder.boolean(shape) ?? true
            case 518: summary.containsNaN = try decoder.boolean(shape)
            case 510: summary.lowerBound = try decoder.bytes(shape)
            case 511: summary.upperBound = try decoder.bytes(shape)
            default: try decoder.skip(shape)
            }
        }
        return summary
    }
}
