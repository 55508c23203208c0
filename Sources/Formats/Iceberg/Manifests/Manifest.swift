import KafkaText

/// Writes and reads manifests, the Avro files that list the data or delete files of one spec.
package enum Manifest {
    /// Returns a manifest and its record for a manifest list. Both stay valid when a commit is
    /// retried with the same snapshot ID.
    ///
    /// - Parameter entries: at least one. All have the same spec, and all or none are deletes.
    /// - Throws: `DataError` if the entries break these rules, a partition does not fit the spec,
    ///   or an entry that is not added lacks its sequence number.
    package static func write(
        _ entries: [ManifestEntry], path: String, snapshotID: Int64, table: TableMetadata
    ) throws(DataError) -> (bytes: [UInt8], file: ManifestFile) {
        guard let first = entries.first?.file, let spec = table.spec(id: first.specID) else {
            throw DataError("the manifest \(path) has no entries, or an unknown partition spec")
        }
        let types = try table.partitionTypes(of: spec)
        let isData = first.content == .data
        var encoder = RecordEncoder()
        var files = [0, 0, 0]
        var rows = [0, 0, 0]
        for entry in entries {
            let file = entry.file
            guard file.specID == spec.id, (file.content == .data) == isData,
                file.partition.elementsEqual(types, by: { $0?.fits($1) ?? true })
            else {
                throw DataError("the content or partition of \(file.path) does not fit \(path)")
            }
            guard entry.status == .added || entry.sequenceNumber ?? -1 >= 0 else {
                throw DataError("the rewritten entry of \(file.path) lacks its sequence number")
            }
            encoder.integer(entry.status.rawValue)
            for number in [
                entry.snapshotID ?? snapshotID, entry.sequenceNumber, entry.fileSequenceNumber,
            ] {
                encoder.optional(number == -1 ? nil : number) { $0.integer($1) }
            }
            encoder.write(file, types: types)
            files[entry.status.rawValue] += 1
            rows[entry.status.rawValue] &+= file.recordCount
        }
        // Readers bind the spec to this schema, so it must contain the source columns.
        let schema =
            ([table.schema] + table.schemas.reversed()).first { schema in
                spec.fields.allSatisfy { schema.field(id: $0.sourceID) != nil }
            } ?? table.schema
        let bytes = try encoder.file(
            count: entries.count, schema: layout(spec, types: types).description, name: path,
            header: [
                "schema": schema.json.description, "schema-id": "\(schema.id)",
                "partition-spec": spec.fieldsJSON.description, "partition-spec-id": "\(spec.id)",
                "format-version": "2", "content": isData ? "data" : "deletes",
            ])
        let live = entries.filter { $0.status != .deleted }.compactMap(\.sequenceNumber)
        let file = ManifestFile(
            path: path, length: bytes.count, specID: spec.id, content: isData ? .data : .deletes,
            sequenceNumber: -1, minSequenceNumber: live.filter { $0 >= 0 }.min() ?? -1,
            addedSnapshotID: snapshotID, addedFiles: files[1], existingFiles: files[0],
            deletedFiles: files[2], addedRows: rows[1], existingRows: rows[0], deletedRows: rows[2],
            partitions: types.indices.map { index in
                summary(of: entries.map { $0.file.partition[index] }, type: types[index])
            })
        return (bytes, file)
    }

    private static func summary(of values: [IcebergLiteral?], type: IcebergType) -> PartitionSummary
    {
        let present = values.compactMap { $0 }
        let ordered = present.filter { !$0.isNaN }
        return PartitionSummary(
            containsNull: present.count < values.count, containsNaN: ordered.count < present.count,
            lowerBound: ordered.min()?.bytes(as: type), upperBound: ordered.max()?.bytes(as: type))
    }

    private static func layout(_ spec: PartitionSpec, types: [IcebergType]) -> JSONValue {
        typealias Avro = AvroLayout
        let file = [
            Avro.field(134, "content", "int"),
            Avro.field(100, "file_path", "string"),
            Avro.field(101, "file_format", "string"),
            Avro.field(102, "partition", Avro.record("r102", Avro.partition(spec, types: types))),
            Avro.field(103, "record_count", "long"),
            Avro.field(104, "file_size_in_bytes", "long"),
            Avro.map(108, "column_sizes", 117, "long"),
            Avro.map(109, "value_counts", 119, "long"),
            Avro.map(110, "null_value_counts", 121, "long"),
            Avro.map(137, "nan_value_counts", 138, "long"),
            Avro.map(125, "lower_bounds", 126, "bytes"),
            Avro.map(128, "upper_bounds", 129, "bytes"),
            Avro.optional(131, "key_metadata", "bytes"),
            Avro.list(132, "split_offsets", 133, "long"),
            Avro.list(135, "equality_ids", 136, "int"),
            Avro.optional(140, "sort_order_id", "int"),
            Avro.optional(143, "referenced_data_file", "string"),
        ]
        let entry = [
            Avro.field(0, "status", "int"),
            Avro.optional(1, "snapshot_id", "long"),
            Avro.optional(3, "sequence_number", "long"),
            Avro.optional(4, "file_sequence_number", "long"),
            Avro.field(2, "data_file", Avro.record("r2", file)),
        ]
        return Avro.record("manifest_entry", entry)
    }

    /// Returns all entries, including deleted ones, with their inherited IDs and numbers.
    ///
    /// - Parameter statistics: whether to read the counts and bounds of columns. Reading is faster
    ///   without them, but such entries must not be rewritten.
    /// - Throws: `DataError` if the manifest is corrupt, or has fewer bytes or entries than `file`
    ///   states.
    package static func read(
        _ bytes: [UInt8], file: ManifestFile, table: TableMetadata, statistics: Bool = true
    ) throws(DataError) -> [ManifestEntry] {
        do {
            guard let spec = table.spec(id: file.specID) else {
                throw DataError("the table has no partition spec \(file.specID)")
            }
            let reader = EntryReader(
                manifest: file, spec: spec, types: try table.partitionTypes(of: spec),
                readsStatistics: statistics)
            let entries = try RecordDecoder.records(in: bytes, reader.entry)
            let counts = [file.addedFiles, file.existingFiles, file.deletedFiles]
            guard bytes.count >= file.length, entries.count >= counts.reduce(0, &+) else {
                throw DataError("it has fewer bytes or entries than its manifest list states")
            }
            return entries
        } catch { throw DataError("cannot read the manifest \(file.path): \(error)") }
    }
}

extension RecordEncoder {
    fileprivate mutating func write(_ file: DataFile, types: [IcebergType]) {
        integer(file.content.rawValue)
        bytes(file.path.utf8)
        bytes(file.format.utf8)
        for (value, type) in zip(file.partition, types) {
            optional(value) { $0.literal($1, as: type) }
        }
        integer(file.recordCount)
        integer(file.size)
        for counts in [file.columnSizes, file.valueCounts, file.nullCounts, file.nanCounts] {
            map(counts) { $0.integer($1) }
        }
        for bounds in [file.lowerBounds, file.upperBounds] { map(bounds) { $0.bytes($1) } }
        optional(file.keyMetadata) { $0.bytes($1) }
        for numbers in [file.splitOffsets, file.equalityIDs] { array(numbers) { $0.integer($1) } }
        optional(file.sortOrderID) { $0.integer($1) }
        optional(file.referencedDataFile) { $0.bytes($1.utf8) }
    }
}

/// Decodes the entries of one manifest. The numbers are the field IDs of `Manifest.layout`.
private struct EntryReader {
    let manifest: ManifestFile
    let spec: PartitionSpec
    let types: [IcebergType]
    let readsStatistics: Bool

    func entry(_ decoder: inout RecordDecoder, _ shape: AvroShape) throws -> ManifestEntry {
        var status: ManifestEntry.Status?
        var file: DataFile?
        var snapshotID: Int64?
        var sequence: Int64?
        var fileSequence: Int64?
        for (id, shape) in try decoder.fields(shape) {
            switch id {
            case 0: status = try decoder.integer(shape).flatMap(ManifestEntry.Status.init)
            case 1: snapshotID = try decoder.integer(shape)
            case 2: file = try self.file(&decoder, shape)
            case 3: sequence = try decoder.integer(shape)
            case 4: fileSequence = try decoder.integer(shape)
            default: try decoder.skip(shape)
            }
        }
        // All entries inherit in a manifest of format version 1, whose sequence number is 0.
        let inherits = status == .added || manifest.sequenceNumber == 0
        if inherits || status == .deleted { sequence = sequence ?? manifest.sequenceNumber }
        return ManifestEntry(
            status: try RecordDecoder.required(status, "status"),
            snapshotID: snapshotID ?? manifest.addedSnapshotID,
            sequenceNumber: try RecordDecoder.required(sequence, "sequence_number") as Int64,
            fileSequenceNumber: fileSequence ?? (inherits ? manifest.sequenceNumber : nil),
            file: try RecordDecoder.required(file, "data_file"))
    }

    private func file(_ decoder: inout RecordDecoder, _ shape: AvroShape) throws -> DataFile {
        var file = DataFile(
            path: "", format: "", specID: spec.id, partition: [], recordCount: -1, size: -1)
        func counts(_ shape: AvroShape) throws -> [Int: Int] {
            try decoder.map(shape) { try $0.integer($1) }
        }
        for (id, shape) in try decoder.fields(shape) {
            switch id {
            case 134:
                let content = DataFile.Content(rawValue: try decoder.integer(shape) ?? 0)
                file.content = try RecordDecoder.required(content, "content")
            case 100: file.path = try decoder.string(shape) ?? ""
            case 101: file.format = try decoder.string(shape)?.uppercased() ?? ""
            case 102: file.partition = try partition(&decoder, shape)
            case 103: file.recordCount = try decoder.integer(shape) ?? -1
            case 104: file.size = try decoder.integer(shape) ?? -1
            case 108 where readsStatistics: file.columnSizes = try counts(shape)
            case 109 where readsStatistics: file.valueCounts = try counts(shape)
            case 110 where readsStatistics: file.nullCounts = try counts(shape)
            case 137 where readsStatistics: file.nanCounts = try counts(shape)
            case 125 where readsStatistics:
                file.lowerBounds = try decoder.map(shape) { try $0.bytes($1) }
            case 128 where readsStatistics:
                file.upperBounds = try decoder.map(shape) { try $0.bytes($1) }
            case 131: file.keyMetadata = try decoder.bytes(shape)
            case 132: file.splitOffsets = try decoder.array(shape) { try $0.integer($1) }
            case 135: file.equalityIDs = try decoder.array(shape) { try $0.integer($1) }
            case 140: file.sortOrderID = try decoder.integer(shape)
            case 143: file.referencedDataFile = try decoder.string(shape)
            default: try decoder.skip(shape)
            }
        }
        guard !file.path.isEmpty, !file.format.isEmpty, file.recordCount >= 0, file.size >= 0,
            file.partition.count == types.count,
            (file.content == .data) == (manifest.content == .data)
        else {
            throw DataError(
                "the entry of \"\(file.path)\" has no valid path, format, record count, size, "
                    + "partition or content")
        }
        return file
    }

    private func partition(_ decoder: inout RecordDecoder, _ shape: AvroShape) throws
        -> [IcebergLiteral?]
    {
        var values = [IcebergLiteral??](repeating: .none, count: types.count)
        for (id, shape) in try decoder.fields(shape) {
            guard let index = spec.fields.firstIndex(where: { $0.fieldID == id }) else {
                try decoder.skip(shape)
                continue
            }
            var value = try decoder.literal(shape)
            if case .decimal = types[index], case .bytes(let bytes) = value {
                value = try IcebergLiteral(bytes: bytes, type: types[index])
            } else if case .uuid = types[index], case .bytes(let text) = value, text.count == 36 {
                // Avro's own UUID type is a string.
                value = .bytes(Hex.decode(text.filter { $0 != UInt8(ascii: "-") }) ?? [])
            }
            if value?.fits(types[index]) ?? true { values[index] = .some(value) }
        }
        return try zip(values, spec.fields).map { value, field in
            if let value { return value }
            if field.transform == .void { return nil }
            throw DataError("an entry has no valid value of partition field \(field.name)")
        }
    }
}
