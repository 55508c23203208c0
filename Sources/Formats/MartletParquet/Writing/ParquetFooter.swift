/// The footer of a Parquet file: its schema and the locations of its column chunks.
struct ParquetFooter {
    struct Group {
        /// The row group's offset in the file.
        let position: Int
        let rowCount: Int
        let chunks: [ColumnChunk.Summary]
    }

    let layout: ParquetLayout
    let codec: ParquetCodec
    let createdBy: String
    /// The Avro schema that Java's Avro readers use for their records; nil if there is none.
    let avroSchema: String?
    var groups: [Group] = []

    /// The encoded footer, followed by the length and the magic bytes that end the file.
    var bytes: [UInt8] {
        let content = ThriftWriter.bytes { file in
            file.int32(1, 2)
            file.structures(2, layout.elements) { $1.write(to: &$0) }
            file.int64(3, groups.reduce(0) { $0 + $1.rowCount })
            file.structures(4, groups) { write($1, to: &$0) }
            if let avroSchema {
                file.structures(5, [("parquet.avro.schema", avroSchema)]) { entry, text in
                    entry.text(1, text.0)
                    entry.text(2, text.1)
                }
            }
            file.text(6, createdBy)
            // Write `column_orders`: min and max statistics use the order of each column's type.
            file.structures(7, layout.columns) { order, _ in order.structure(1) }
        }
        var end: [UInt8] = []
        end.append(fixed: UInt32(truncatingIfNeeded: content.count))
        return content + end + ParquetWriter.magic
    }

    private func write(_ group: Group, to writer: inout ThriftWriter) {
        var position = group.position
        let chunks = zip(layout.columns, group.chunks).map { column, chunk in
            defer { position += chunk.size }
            return (position: position, column: column, chunk: chunk)
        }
        writer.structures(1, chunks) { one, location in
            one.int64(2, location.position)
            one.structure(3) {
                write(location.chunk, location.column, at: location.position, to: &$0)
            }
        }
        writer.int64(2, group.chunks.reduce(0) { $0 + $1.plainSize })
        writer.int64(3, group.rowCount)
        writer.int64(5, group.position)
        writer.int64(6, group.chunks.reduce(0) { $0 + $1.size })
    }

    private func write(
        _ chunk: ColumnChunk.Summary, _ column: ParquetLayout.Column, at position: Int,
        to writer: inout ThriftWriter
    ) {
        writer.int32(1, column.storage.rawValue)
        writer.int32s(2, chunk.dictionarySize == nil ? [0, 3] : [0, 3, 8])
        writer.texts(3, column.path)
        writer.int32(4, codec.number)
        writer.int64(5, chunk.valueCount)
        writer.int64(6, chunk.plainSize)
        writer.int64(7, chunk.size)
        writer.int64(9, position + (chunk.dictionarySize ?? 0))
        if chunk.dictionarySize != nil { writer.int64(11, position) }
        writer.structure(12) { statistics in
            statistics.int64(3, chunk.nullCount)
            guard let bounds = chunk.bounds else { return }
            statistics.binary(5, bounds.maximum.bytes)
            statistics.binary(6, bounds.minimum.bytes)
            statistics.boolean(7, bounds.maximum.isExact)
            statistics.boolean(8, bounds.minimum.isExact)
        }
    }
}

extension ParquetLayout.Element {
    /// Writes the element with both a logical type and a converted type, because old readers know
    /// only the latter.
    fileprivate func write(to element: inout ThriftWriter) {
        if let storage { element.int32(1, storage.rawValue) }
        if length > 0 { element.int32(2, length) }
        element.int32(3, repetition.rawValue)
        element.text(4, name)
        if childCount > 0 { element.int32(5, childCount) }
        if let converted = annotation?.converted { element.int32(6, converted) }
        if let (precision, scale) = digits {
            element.int32(7, scale)
            element.int32(8, precision)
        }
        if let id { element.int32(9, id) }
        guard let logical = annotation?.logical else { return }
        element.structure(10) { $0.structure(logical, writeParameters) }
    }

    /// The format's numbers for the converted type and the logical type.
    private var annotation: (converted: Int?, logical: Int)? {
        switch type {
        case .string: (0, 1)
        case .map: (1, 2)
        case .list: (3, 3)
        case .decimal, .compactDecimal: (5, 5)
        case .date: (6, 6)
        case .time: (7, 7)
        case .timeMicros: (8, 7)
        case .timestamp: (9, 8)
        case .timestampMicros: (10, 8)
        case .uuid: (nil, 14)
        default: nil
        }
    }

    private var digits: (precision: Int, scale: Int)? {
        switch type {
        case .decimal(let precision, let scale), .compactDecimal(let precision, let scale):
            (precision, scale)
        default: nil
        }
    }

    private func writeParameters(to logical: inout ThriftWriter) {
        if let (precision, scale) = digits {
            logical.int32(1, scale)
            logical.int32(2, precision)
        }
        let isUTC: Bool
        let unit: Int
        switch type {
        case .time, .timestamp:
            isUTC = true
            unit = 1
        case .timeMicros:
            isUTC = false
            unit = 2
        case .timestampMicros(let flag):
            isUTC = flag
            unit = 2
        default: return
        }
        logical.boolean(1, isUTC)
        logical.structure(2) { $0.structure(unit) }
    }
}
