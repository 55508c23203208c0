import KafkaRecords
import SchemaLanguages

/// How a block of records is compressed and framed in a file.
enum BlockFormat {
    /// Uncompressed and unframed.
    case plain
    /// Members of a gzip file; a nil level means the default.
    case gzip(level: Int?)
    /// Avro blocks, each ending with a 16-byte sync marker.
    case avro(AvroFile.Codec, marker: [UInt8])

    /// - Parameter count: the number of records in `piece`.
    func pack(_ piece: [UInt8], count: Int) throws(CompressionError) -> [UInt8] {
        switch self {
        case .plain: return piece
        case .gzip(let level):
            return try Compression.compress(piece.span.bytes, as: .gzip, level: level)
        case .avro(let codec, let marker):
            return AvroFile.block(try codec.compress(piece), count: count, marker: marker)
        }
    }
}
