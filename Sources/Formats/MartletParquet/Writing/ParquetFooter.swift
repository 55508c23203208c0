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
        let chunks = group.chunks.map { chunk in
            defer { position += chunk.size }
            return (position: position, chunk: chunk)
        }
        writer.structures(1, chunks) { one, location in
            one.int64(2, location.position)
            one.structure(3) { write(location.chunk, at: location.position, to: &$0) }
        }
        writer.int64(2, group.chunks.reduce(0) { $0 + $1.plainSize })
        writer.int64(3, group.rowCount)
        writer.int64(5, group.position)
        writer.int64(6, group.chunks.reduce(0) { $0 + $1.size })
    }

    private func write(
        _ chunk: ColumnChunk.Summary, at position: Int, to writer: inout ThriftWriter
    ) {
        writer.int32(1, chunk.column.storage.rawValue)
        writer.int32s(2, chunk.dictionarySize == nil ? [0, 3] : [0, 3, 8])
        writer.texts(3, chunk.column.path)
        writer.int32(4, codec.number)
        writer.int64(5, chunk.valueCount)
        writer.int64(6, chunk.plainSize)
        writer.int64(7, chunk.size)
        writer.int64(9, position + (chunk.dictionarySize ?? 0))
        if chunk.dictionarySize != nil { writer.int64(11, position) }
        writer.structure(12) { statistics in
            statistics.int64(3, chunk.missingCount)
            guard let bounds = chunk.bounds else { return }
            statistics.binary(5, bounds.maximum)
            statistics.binary(6, bounds.minimum)
        }
    }
}

extension ParquetLayout.Element {
    /// Writes the element with both a logical type and a converted type, because old readers know
    /// only the latter.
    fileprivate func write(to element: inout ThriftWriter) {
        if let storage { element.int32(1, storage.rawValue) }
        element.int32(3, repetition.rawValue)
        element.text(4, name)
        if childCount > 0 { element.int32(5, childCount) }
        switch type {
        case .string:
            element.int32(6, 0)
            element.structure(10) { $0.structure(1) }
        case .map:
            element.int32(6, 1)
            element.structure(10) { $0.structure(2) }
        case .list:
            element.int32(6, 3)
            element.structure(10) { $0.structure(3) }
        case .decimal(let precision, let scale):
            element.int32(6, 5)
            element.int32(7, scale)
            element.int32(8, precision)
            element.structure(10) {
                $0.structure(5) {
                    $0.int32(1, scale)
                    $0.int32(2, precision)
                }
            }
        case .date:
            element.int32(6, 6)
            element.structure(10) { $0.structure(6) }
        case .time:
            element.int32(6, 7)
            element.structure(10) { $0.structure(7, Self.utcMilliseconds) }
        case .timestamp:
            element.int32(6, 9)
            element.structure(10) { $0.structure(8, Self.utcMilliseconds) }
        default: break
        }
    }

    private static func utcMilliseconds(_ type: inout ThriftWriter) {
        type.boolean(1, true)
        type.structure(2) { $0.structure(1) }
    }
}
