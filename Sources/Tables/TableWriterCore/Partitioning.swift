import Iceberg
import KafkaConfig

/// `martlet.table.partition.by`, resolved against a schema.
struct Partitioning {
    /// The entries whose columns exist. The others take effect once a record has their column.
    private(set) var fields: [PartitionField] = []

    /// - Parameter table: the table whose earlier partition fields keep their IDs and names; `nil`
    ///   for a new table.
    /// - Throws: `WriterFailure` if a transform does not apply to its column's type, or if readers
    ///   would return wrong rows.
    init(
        _ terms: [TableSettings.PartitionTerm], schema: IcebergSchema, table: TableMetadata?
    ) throws(WriterFailure) {
        let earlier = table?.specs.flatMap(\.fields) ?? []
        var lastID = max(table?.lastPartitionID ?? 0, 999)
        for term in terms {
            guard let column = schema.field(named: term.column) else { continue }
            let transform = IcebergTransform(term.transform)
            guard column.type.isPrimitive, transform.resultType(of: column.type) != nil else {
                throw WriterFailure(
                    .stop,
                    "martlet.table.partition.by applies \(term.transform) to the column "
                        + "\(term.column), whose type \(column.type) does not allow that. Change "
                        + "or remove the entry.")
            }
            let isNested = !schema.fields.contains { $0.id == column.id }
            if let fault = Self.readerFault(transform, of: column.type, isNested: isNested) {
                throw WriterFailure(
                    .stop,
                    "martlet.table.partition.by cannot apply \(term.transform) to the column "
                        + "\(term.column), because \(fault). Change or remove the entry.")
            }
            var field =
                earlier.last { $0.sourceID == column.id && $0.transform == transform }
                ?? PartitionField(
                    sourceID: column.id, fieldID: lastID + 1,
                    name: Self.name(term.column, transform), transform: transform)
            lastID = max(lastID, field.fieldID)
            while isTaken(field, in: schema, earlier: earlier) { field.name += "_" }
            fields.append(field)
        }
    }

    /// Returns why Spark 3.5, DuckDB 1.5 or pyiceberg 0.12 would misread such partitions.
    private static func readerFault(
        _ transform: IcebergTransform, of type: IcebergType, isNested: Bool
    ) -> String? {
        switch (type, transform) {
        case (.uuid, _): "readers skip partitions of UUIDs under a filter"
        // A float may be promoted to a double.
        case (.float, _), (.double, _): "pyiceberg rounds floating-point partition values"
        case (.fixed, .identity): "Spark cannot read fixed partition values; bucket() works"
        case (_, .identity) where isNested:
            "Spark misreads a struct with a partition value; bucket(), truncate() and day() work"
        default: nil
        }
    }

    /// Returns whether `spec` partitions rows in the same way.
    func matches(_ spec: PartitionSpec) -> Bool {
        spec.fields.filter { $0.transform != .void }.elementsEqual(fields) {
            $0.sourceID == $1.sourceID && $0.transform == $1.transform
        }
    }

    /// Iceberg allows a column's name only for the identity of that column.
    private func isTaken(
        _ field: PartitionField, in schema: IcebergSchema, earlier: [PartitionField]
    ) -> Bool {
        if (fields + earlier).contains(where: {
            $0.name == field.name && $0.fieldID != field.fieldID
        }) {
            return true
        }
        guard let column = schema.field(named: field.name) else { return false }
        return field.transform != .identity || column.id != field.sourceID
    }

    /// Returns the name that Iceberg's Java library gives to a field that is added to a spec.
    private static func name(_ column: String, _ transform: IcebergTransform) -> String {
        switch transform {
        case .identity: column
        case .bucket(let count): "\(column)_bucket_\(count)"
        case .truncate(let width): "\(column)_trunc_\(width)"
        default: "\(column)_\(transform)"
        }
    }
}
