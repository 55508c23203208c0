import CMartletCodecs
import KafkaRecords
import MartletConnect
import SchemaLanguages

/// The framing of Avro object container files.
enum AvroFile {
    /// The compression of blocks (`avro.codec`).
    enum Codec: String {
        case null, deflate, snappy

        func compress(_ block: [UInt8]) throws(CompressionError) -> [UInt8] {
            switch self {
            case .null: return block
            case .deflate:
                // Raw deflate is gzip without the header and the trailing checksum.
                let member = try Compression.compress(block.span.bytes, as: .gzip)
                return Array(member.dropFirst(10).dropLast(8))
            case .snappy:
                // The block ends with the big-endian CRC-32 of its uncompressed content.
                let checksum = mc_crc32(0, block, block.count)
                return try Compression.snappyBlock(block.span.bytes)
                    + [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: checksum >> $0) }
            }
        }
    }

    /// Returns the file header.
    ///
    /// - Parameter marker: the 16-byte sync marker that ends each block.
    static func header(schema: String, codec: Codec, marker: [UInt8]) -> [UInt8] {
        var bytes = AvroContainer.magic
        bytes.append(zigZag: 2)
        for text in ["avro.schema", schema, "avro.codec", codec.rawValue] {
            bytes.append(data: Array(text.utf8))
        }
        return bytes + [0] + marker
    }

    /// Returns a block of `count` records, whose encoding is `content`.
    static func block(_ content: [UInt8], count: Int, marker: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(zigZag: Int64(count))
        bytes.append(data: content)
        return bytes + marker
    }
}
