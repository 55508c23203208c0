import Iceberg

/// The effect of one record on its table.
package enum RowOutcome: Equatable, Sendable {
    /// The record is a row of the mapper's schema. In `upsert` and `cdc`, it has a key.
    case row
    /// The record deletes the row of its key.
    case delete
    /// The record does not change the table.
    case skip
    /// The record is a row of this wider schema. Pass it to `RowMapper.use`, and map the record
    /// again.
    case evolve(IcebergSchema)
    /// The record has fractions for the integer columns with these IDs. Make them doubles or add
    /// them to `TableColumns.fixedIDs`, and map the record again.
    case widen([Int])
    /// The source of a `cdc` table was truncated.
    case truncate
    /// A connector reports on its copy of a database table.
    case marker(CopyMarker)
    /// The record cannot become a row, for this reason.
    case bad(String)
    /// The table would be wrong if it continued. The text has the reason and the remedy.
    case stop(String)
    /// The change of a database cannot be applied to its table, for this reason.
    case inapplicable(String)
    /// The schema registry is unavailable. Map the record again later.
    case wait(String)
}

/// The columns that every topic table and error table has.
package enum KafkaColumns {
    package static let partition = "_kafka_partition"
    package static let offset = "_kafka_offset"
    package static let timestamp = "_kafka_timestamp"
    package static let key = "_kafka_key"
    package static let headers = "_kafka_headers"
    /// A JSON object of the values that their columns do not hold. The first such value adds it.
    package static let overflow = "_kafka_overflow"

    /// The schema of a table before its first row.
    package static let schema = schema(adding: [])
    /// The schema of a table whose format is `raw`.
    package static let rawSchema = schema(adding: [("value", .binary)])
    /// The schema of an error table.
    package static let errorSchema = schema(adding: [("value", .binary), ("error", .string)])

    /// Returns whether a top-level column is one of these.
    package static func contains(_ name: String) -> Bool {
        [partition, offset, timestamp, key, headers, overflow].contains {
            $0.utf8.elementsEqual(name.utf8)
        }
    }

    private static func schema(adding others: [(String, IcebergType)]) -> IcebergSchema {
        func fields(_ members: [(String, IcebergType)]) -> [IcebergField] {
            members.map { IcebergField(id: 0, name: $0, type: $1) }
        }
        let header = IcebergType.structure(fields([("key", .string), ("value", .binary)]))
        let own: [(String, IcebergType)] = [
            (partition, .int), (offset, .long), (timestamp, .timestamptz), (key, .binary),
            (headers, .list(IcebergField(id: 0, name: "element", type: header))),
        ]
        return IcebergSchema(fields: fields(own + others)).withFreshIDs()
    }
}

/// Limits on records and on the columns that they add. A field beyond the first three goes to
/// `KafkaColumns.overflow`, and a record beyond another is bad.
package enum RowLimits {
    /// Maximum number of primitive columns, nested ones included, apart from `KafkaColumns`.
    package static let columns = 1000
    /// Maximum nesting of structs, lists and maps in a column.
    package static let depth = 30
    /// Maximum length in bytes of a new column's name.
    package static let nameLength = 1000
    /// Maximum number of values in a record, including its containers and absent fields.
    package static let values = 1_000_000
    /// Maximum number of cells in a row. A null struct has one for each of its columns.
    package static let cells = 4_000_000
    /// Maximum bytes that decoding adds to a record, such as enum symbols and JSON text.
    package static let addedBytes = 64 << 20
    /// Maximum number of digits of a decimal, and maximum magnitude of its scale.
    package static let decimalDigits = 1000
    /// Maximum number of fields and enum symbols in a record's schema.
    package static let fields = 100_000
    /// Number of compiled schemas above which a mapper clears its cache.
    package static let schemas = 128
}
