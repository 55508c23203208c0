import KafkaRecords
import KafkaText

/// The content of a table's metadata file, in format version 2.
///
/// The current schema, the default spec and the snapshot of each reference always exist. Use
/// `applying` to derive the next version.
package struct TableMetadata: Equatable, Sendable {
    /// The name of the branch whose head is the current snapshot.
    package static let mainBranch = "main"

    package internal(set) var uuid = ""
    /// The table's directory, without a trailing slash.
    package internal(set) var location = ""
    package internal(set) var lastSequenceNumber: Int64 = 0
    /// The time of the last change, in milliseconds since 1970.
    package internal(set) var lastUpdated: Int64 = 0
    package internal(set) var lastColumnID = 0
    package internal(set) var lastPartitionID = PartitionSpec.firstFieldID - 1
    package internal(set) var schemas: [IcebergSchema] = []
    package internal(set) var currentSchemaID = 0
    package internal(set) var specs: [PartitionSpec] = []
    package internal(set) var defaultSpecID = 0
    package internal(set) var sortOrders: [JSONValue] = []
    package internal(set) var defaultSortOrderID = 0
    package internal(set) var properties: [String: String] = [:]
    package internal(set) var snapshots: [IcebergSnapshot] = []
    package internal(set) var refs: [String: SnapshotRef] = [:]
    package internal(set) var snapshotLog: [SnapshotLogEntry] = []
    package internal(set) var metadataLog: [MetadataLogEntry] = []
    package internal(set) var statistics: [JSONValue] = []
    package internal(set) var partitionStatistics: [JSONValue] = []
    /// The JSON members that Martlet does not interpret.
    private var extra = JSONObject()

    /// Creates the state before a table's first update.
    init() {}

    /// The locations of other engines' statistics files.
    package var statisticsFiles: [String] {
        (statistics + partitionStatistics).compactMap { $0["statistics-path"]?.string }
    }

    /// The current schema.
    package var schema: IcebergSchema {
        guard let schema = schema(id: currentSchemaID) else {
            preconditionFailure("table metadata lacks its current schema")
        }
        return schema
    }

    /// The partition spec for new files.
    package var spec: PartitionSpec {
        guard let spec = spec(id: defaultSpecID) else {
            preconditionFailure("table metadata lacks its default partition spec")
        }
        return spec
    }

    /// The head of the main branch, or nil before the first snapshot.
    package var currentSnapshot: IcebergSnapshot? {
        refs[Self.mainBranch].flatMap { snapshot(id: $0.snapshotID) }
    }

    /// Returns the schema with this ID.
    package func schema(id: Int) -> IcebergSchema? { schemas.last { $0.id == id } }

    /// Returns the partition spec with this ID.
    package func spec(id: Int) -> PartitionSpec? { specs.last { $0.id == id } }

    /// Returns the snapshot with this ID, searching from the newest.
    package func snapshot(id: Int64) -> IcebergSnapshot? { snapshots.last { $0.id == id } }

    /// Returns a snapshot, its parent and so on, up to the first that has expired.
    package func ancestors(of id: Int64) -> [IcebergSnapshot] {
        var indexes = Dictionary(zip(snapshots.map(\.id), snapshots.indices)) { $1 }
        var found: [IcebergSnapshot] = []
        var next: Int64? = id
        // Removing each visited snapshot ends a cycle of parents.
        while let id = next, let index = indexes.removeValue(forKey: id) {
            found.append(snapshots[index])
            next = snapshots[index].parentID
        }
        return found
    }

    /// Returns the types of a spec's partition values. A source column that has been dropped has
    /// the type from the last schema that contains it.
    ///
    /// - Throws: `DataError` if a transform is unknown or no schema has its source.
    package func partitionTypes(of spec: PartitionSpec) throws(DataError) -> [IcebergType] {
        let schemas = [schema] + schemas.reversed()
        return try spec.fields.map { field throws(DataError) in
            let source = schemas.lazy.compactMap { $0.field(id: field.sourceID) }.first
            if let source, let type = field.transform.resultType(of: source.type) { return type }
            guard field.transform == .void else {
                throw DataError(
                    "partition field \(field.name) is not supported: cannot apply the transform "
                        + "\(field.transform) to field \(field.sourceID)")
            }
            return .int
        }
    }

    /// Returns a random UUID of version 4, with hyphens.
    package static func uuidText(using generator: inout some RandomNumberGenerator) -> String {
        let words: [UInt64] = [generator.next(), generator.next()]
        var bytes = (0..<16).map { UInt8(truncatingIfNeeded: words[$0 / 8] >> ($0 % 8 * 8)) }
        bytes[6] = bytes[6] & 0x0f | 0x40
        bytes[8] = bytes[8] & 0x3f | 0x80
        return Hex.uuid(bytes)
    }

    /// Throws unless the IDs of the current schema, spec, sort order and references resolve.
    func checkReferences() throws(DataError) {
        guard schema(id: currentSchemaID) != nil else {
            throw DataError("the table lacks its current schema \(currentSchemaID)")
        }
        guard spec(id: defaultSpecID) != nil else {
            throw DataError("the table lacks its default partition spec \(defaultSpecID)")
        }
        guard sortOrder(id: defaultSortOrderID) != nil else {
            throw DataError("the table lacks its default sort order \(defaultSortOrderID)")
        }
        if let name = danglingRef { throw DataError("the table lacks the snapshot of \(name)") }
    }

    /// Returns the sort order with this ID.
    func sortOrder(id: Int) -> JSONValue? { sortOrders.last { $0["order-id"]?.integer == id } }

    /// The name of a branch or tag whose snapshot is missing.
    var danglingRef: String? {
        let ids = Set(snapshots.map(\.id))
        return refs.filter { !ids.contains($0.value.snapshotID) }.keys.min()
    }

    /// Returns the error for a format version other than 2.
    static func unsupported(version: some CustomStringConvertible) -> DataError {
        DataError("Iceberg format version \(version) is not supported; use format version 2")
    }
}

// MARK: JSON

extension TableMetadata {
    private static let names = [
        "format-version", "table-uuid", "location", "last-sequence-number", "last-updated-ms",
        "last-column-id", "last-partition-id", "schemas", "current-schema-id", "partition-specs",
        "default-spec-id", "sort-orders", "default-sort-order-id", "properties", "refs",
        "current-snapshot-id", "snapshot-log", "metadata-log", "statistics", "partition-statistics",
    ]

    /// Parses a metadata file, which may be compressed with gzip.
    ///
    /// - Throws: `DataError` if it is invalid, too large, or not of format version 2.
    package init(parsing bytes: [UInt8]) throws(DataError) {
        var plain = bytes
        let limit = IcebergLimits.metadataBytes
        if bytes.starts(with: [0x1f, 0x8b]) {
            do {
                // Bytes have no padding, so all of the raw span is initialized.
                plain = try unsafe Compression.decompress(
                    bytes.span.bytes, from: .gzip, limit: limit)
            } catch {
                throw DataError("cannot decompress the table metadata: \(error)")
            }
        }
        self = try JSONReader.document(plain, limit: limit, Self.init(from:))
    }

    /// Parses metadata that is part of another document.
    package init(json: JSONValue) throws(DataError) { try self.init(parsing: json.bytes) }

    /// Reads the JSON form.
    init(from reader: inout JSONReader) throws(DataError) {
        var snapshots: [IcebergSnapshot] = []
        let json = try reader.object(streaming: "snapshots") { reader throws(DataError) in
            var isFirst = true
            try reader.open(.bracket)
            while try reader.next(until: .closingBracket, isFirst: &isFirst) {
                snapshots.append(try IcebergSnapshot(from: &reader))
            }
        }
        let members = try Members(json, of: "the table metadata")
        let version: Int = try members.required("format-version")
        guard version == 2 else { throw Self.unsupported(version: version) }
        self.snapshots = snapshots
        uuid = try members.required("table-uuid")
        location = (try members.required("location") as String).withoutTrailingSlashes
        lastSequenceNumber = try members.required("last-sequence-number")
        lastUpdated = try members.required("last-updated-ms")
        lastColumnID = try members.required("last-column-id")
        lastPartitionID = try members.required("last-partition-id")
        schemas = try members.required("schemas")
        currentSchemaID = try members.required("current-schema-id")
        specs = try members.required("partition-specs")
        defaultSpecID = try members.required("default-spec-id")
        sortOrders = try members.required("sort-orders")
        defaultSortOrderID = try members.required("default-sort-order-id")
        properties = try members.optional("properties") ?? [:]
        refs = try members.optional("refs") ?? [:]
        snapshotLog = try members.optional("snapshot-log") ?? []
        metadataLog = try members.optional("metadata-log") ?? []
        statistics = try members.optional("statistics") ?? []
        partitionStatistics = try members.optional("partition-statistics") ?? []
        extra = members.others(than: Self.names)
        if let current: Int64 = try members.optional("current-snapshot-id"), current != -1 {
            let main = refs[Self.mainBranch] ?? SnapshotRef(snapshotID: current)
            guard main.snapshotID == current else {
                throw DataError(
                    "the current snapshot \(current) is not the head of the main branch")
            }
            refs[Self.mainBranch] = main
        }
        try checkReferences()
    }

    /// The metadata file.
    package var bytes: [UInt8] {
        let json: JSONValue = [
            "format-version": .integer(2), "table-uuid": uuid.json, "location": location.json,
            "last-sequence-number": lastSequenceNumber.json, "last-updated-ms": lastUpdated.json,
            "last-column-id": lastColumnID.json, "last-partition-id": lastPartitionID.json,
            "current-schema-id": currentSchemaID.json, "schemas": schemas.json,
            "default-spec-id": defaultSpecID.json, "partition-specs": specs.json,
            "default-sort-order-id": defaultSortOrderID.json, "sort-orders": sortOrders.json,
            "properties": properties.json,
            "current-snapshot-id": (refs[Self.mainBranch]?.snapshotID ?? -1).json,
            "refs": refs.json, "snapshot-log": snapshotLog.json, "metadata-log": metadataLog.json,
            "statistics": statistics.json, "partition-statistics": partitionStatistics.json,
        ]
        var bytes: [UInt8] = []
        bytes.append(json.adding(extra), streaming: "snapshots") { bytes in
            bytes.append(.bracket)
            for (index, snapshot) in snapshots.enumerated() {
                if index > 0 { bytes.append(.comma) }
                snapshot.write(to: &bytes)
            }
            bytes.append(.closingBracket)
        }
        return bytes
    }
}

extension String {
    /// The location of a directory in the form to which file names are appended.
    var withoutTrailingSlashes: String {
        var scalars = unicodeScalars[...]
        while scalars.last == "/" { scalars.removeLast() }
        return String(scalars)
    }
}
