import KafkaRecords
import MartletConnect
import SchemaLanguages

/// Reads Avro's object container files: a schema, then blocks of records.
struct AvroParser: FileParser {
    private var container = AvroContainer()
    private var reader: AvroReader?
    /// The maximum decompressed block size in bytes.
    private static let blockLimit = 1 << 28

    mutating func records(in bytes: [UInt8], isLast: Bool) throws -> [SchemaAndValue] {
        let blocks = try container.blocks(in: bytes, isLast: isLast)
        guard let header = container.header else { return [] }
        let reader = try self.reader ?? AvroReader(schema: header.schema)
        self.reader = reader
        return try blocks.flatMap {
            try reader.read(block: try Self.unpack($0.bytes, header.codec), count: $0.count)
        }
    }

    private static func unpack(_ block: [UInt8], _ codec: String) throws -> [UInt8] {
        let bytes = block.span.bytes
        switch codec {
        case "null": return block
        case "deflate": return try Compression.inflate(bytes, limit: blockLimit)
        case "zstandard":
            return try Compression.decompress(bytes, from: .zstd, limit: blockLimit)
        case "snappy":
            // Drop the trailing checksum.
            let data = Array(block.dropLast(4))
            return try Compression.decompress(data.span.bytes, from: .snappy, limit: blockLimit)
        default:
            throw DataError(
                "the Avro codec \(codec) is not supported; the supported codecs are null, deflate, "
                    + "snappy and zstandard"
            )
        }
    }
}
