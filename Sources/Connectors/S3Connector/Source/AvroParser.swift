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
            let block = try AvroFile.decompress(
                $0.bytes, codec: header.codec, limit: Self.blockLimit)
            return try reader.read(block: block, count: $0.count)
        }
    }
}
