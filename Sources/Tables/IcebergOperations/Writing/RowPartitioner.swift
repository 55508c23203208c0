import Iceberg
import KafkaText
import MartletParquet

/// Computes the partition tuple of a row. It allocates only for values that are byte strings.
struct RowPartitioner {
    private struct Source {
        let slot: ParquetSlot
        let type: IcebergType
        let transform: IcebergTransform
    }

    /// The tuple of the latest row.
    private(set) var tuple: [IcebergLiteral?]
    /// The source of each partition field; nil for `void`, whose column may have been dropped.
    private var sources: [Source?] = []

    /// - Throws: `DataError` if a transform is unknown, or does not apply to its column.
    init(_ spec: PartitionSpec, schema: IcebergSchema, layout: ParquetLayout) throws(DataError) {
        tuple = spec.fields.map { _ in nil }
        for field in spec.fields {
            guard field.transform != .void else {
                sources.append(nil)
                continue
            }
            guard let type = schema.field(id: field.sourceID)?.type,
                let slot = layout.node(id: field.sourceID)?.slot, slot.repetition == 0,
                field.transform.resultType(of: type) != nil
            else {
                throw DataError(
                    "Cannot compute the partition field \(field.name): the transform "
                        + "\(field.transform) does not apply to the column with id "
                        + "\(field.sourceID). Change the table's partitioning.")
            }
            sources.append(Source(slot: slot, type: type, transform: field.transform))
        }
    }

    /// Sets `tuple` from a row. Returns whether it changed.
    mutating func advance(to row: ParquetRow) -> Bool {
        var hasChanged = false
        for index in sources.indices {
            guard let source = sources[index] else { continue }
            let value = Self.value(of: source, in: row)
            guard value != tuple[index] else { continue }
            tuple[index] = value
            hasChanged = true
        }
        return hasChanged
    }

    private static func value(of source: Source, in row: ParquetRow) -> IcebergLiteral? {
        guard let cell = row.cell(of: source.slot) else { return nil }
        let value: IcebergLiteral
        switch source.type {
        case .string, .binary, .uuid, .fixed:
            let bytes = row.bytes
            return source.transform.apply(bytes.span.extracting(cell.range), of: source.type)
        case .boolean: value = .boolean(cell.integer != 0)
        case .float: value = .real(Double(cell.float))
        case .double: value = .real(cell.double)
        case .decimal: value = .decimal(row.decimal(of: cell))
        default: value = .integer(cell.integer)
        }
        return source.transform.apply(value, of: source.type)
    }
}
