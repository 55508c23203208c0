import Iceberg
import IcebergOperations
import KafkaRecords
import KafkaWire
import MartletParquet
import RowConversion

/// Selects the columns that identify a row's record: its partition, its timestamp, and its key or
/// offset.
struct KafkaColumnScan {
    let layout: ParquetLayout
    /// The key or the offset.
    let identifier: ParquetSlot
    /// The column of the headers, if it is selected.
    let headers: ParquetNode?
    private let partition: ParquetSlot, timestamp: ParquetSlot

    /// - Throws: `WriterFailure` if the table has rows, but lacks one of the columns.
    init(_ table: OpenTable, identifier: String, type: IcebergType, withHeaders: Bool = false)
        throws
    {
        let isEmpty = try table.liveFiles().isEmpty
        let schema = isEmpty ? KafkaColumns.schema : table.metadata.schema
        let wanted = [
            (identifier, type), (KafkaColumns.partition, .int),
            (KafkaColumns.timestamp, .timestamptz),
        ]
        let fields = try wanted.map { name, type in
            guard let field = schema.field(named: name), type.canPromote(to: field.type) else {
                throw WriterFailure(
                    .stop,
                    "The table has no column \(name) of type \(type), which the writer needs to "
                        + "identify rows. Undo its renaming, or set another martlet.table.name.")
            }
            return field
        }
        let extra = schema.fields.filter { withHeaders && $0.name == KafkaColumns.headers }
        layout = try IcebergSchema(fields: fields + extra).parquetLayout()
        headers = layout.fields.dropFirst(fields.count).first
        self.identifier = layout.fields[0].slot
        partition = layout.fields[1].slot
        timestamp = layout.fields[2].slot
    }

    /// Returns the partition and the timestamp in milliseconds of a row's record; -1 for null.
    func source(of row: ParquetRow) -> (partition: Int32, timestamp: Int64) {
        (
            Int32(truncatingIfNeeded: row.cell(of: partition)?.integer ?? -1),
            row.cell(of: timestamp).map { $0.integer / 1000 } ?? -1
        )
    }
}

/// Reads the record that a row was made from, without the value unless it is from an error table.
package struct RecordColumns {
    /// The columns to read.
    package let layout: ParquetLayout
    private let nodes: [String: ParquetNode]

    /// Selects the `_kafka_` columns of a table and, for an error table, `value`.
    package init(_ schema: IcebergSchema, withValue: Bool) throws {
        let fields = schema.fields.filter {
            KafkaColumns.contains($0.name) && $0.name != KafkaColumns.overflow
                || withValue && $0.name == "value"
        }
        let known =
            fields.isEmpty ? KafkaColumns.schema.withUnusedIDs(after: schema).fields : fields
        self.init(try IcebergSchema(fields: known).parquetLayout(), withValue: withValue)
    }

    /// Uses the columns of a layout that may have others too.
    package init(_ layout: ParquetLayout, withValue: Bool = false) {
        self.layout = layout
        let own = layout.fields.filter { KafkaColumns.contains($0.name) || withValue }
        nodes = Dictionary(own.map { ($0.name, $0) }) { first, _ in first }
    }

    /// Returns a row's record and partition. A null number is -1.
    package func record(of row: ParquetRow) -> (record: Record, partition: Int32) {
        func cell(_ name: String) -> ParquetRow.Cell? {
            nodes[name].flatMap { row.cell(of: $0.slot) }
        }
        func bytes(_ name: String) -> [UInt8]? { cell(name).map { Array(row.bytes[$0.range]) } }
        let record = Record(
            offset: Offset(cell(KafkaColumns.offset)?.integer ?? -1),
            timestamp: cell(KafkaColumns.timestamp).map { $0.integer / 1000 } ?? -1,
            key: bytes(KafkaColumns.key), value: bytes("value"),
            headers: nodes[KafkaColumns.headers].map { Self.headers(row.value(of: $0)) } ?? [])
        return (record, Int32(truncatingIfNeeded: cell(KafkaColumns.partition)?.integer ?? -1))
    }

    /// Converts a value of `KafkaColumns.headers`.
    static func headers(_ value: ParquetValue) -> [RecordHeader] {
        guard case .list(let entries) = value else { return [] }
        return entries.compactMap { entry in
            guard case .group(let parts) = entry, case .string(let key)? = parts.first else {
                return nil
            }
            guard case .bytes(let bytes)? = parts.last else {
                return RecordHeader(key: key, value: nil)
            }
            return RecordHeader(key: key, value: bytes)
        }
    }
}

extension IcebergSchema {
    /// Returns the first column with an ID that `other` lacks, so that it reads as null there.
    fileprivate func withUnusedIDs(after other: IcebergSchema) -> IcebergSchema {
        var field = fields[0]
        field.id = other.highestFieldID + 1
        return IcebergSchema(fields: [field])
    }
}
