import CMartletCodecs
import KafkaRecords
import KafkaText

/// The framing and compression of Avro object container files. `AvroContainer` splits such a file.
package enum AvroFile {
    /// The compression of written blocks (`avro.codec`).
    package enum Codec: String, Sendable {
        case null, deflate, snappy

        /// Returns the content of a block in this codec's encoding.
        package func compress(_ block: [UInt8]) throws(CompressionError) -> [UInt8] {
            // Bytes have no padding, so all of the raw span is initialized.
            let bytes = unsafe block.span.bytes
            switch self {
            case .null: return block
            case .deflate:
                // Raw deflate is gzip without the header and the trailing checksum.
                let member = try Compression.compress(bytes, as: .gzip)
                return Array(member.dropFirst(10).dropLast(8))
            case .snappy:
                // The block ends with the big-endian CRC-32 of its uncompressed content. The
                // function reads only the array's elements, and only during the call.
                let checksum = unsafe mc_crc32(0, block, block.count)
                return try Compression.snappyBlock(bytes)
                    + [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: checksum >> $0) }
            }
        }
    }

    /// Returns the file header.
    ///
    /// - Parameters:
    ///   - marker: the 16-byte sync marker that ends each block.
    ///   - entries: the application's metadata, which follows Avro's own.
    package static func header(
        schema: String, codec: Codec, marker: [UInt8], entries: KeyValuePairs<String, String> = [:]
    ) -> [UInt8] {
        var bytes = AvroContainer.magic
        bytes.append(zigZag: Int64(2 + entries.count))
        let custom = entries.flatMap { [$0.key, $0.value] }
        for text in ["avro.schema", schema, "avro.codec", codec.rawValue] + custom {
            bytes.append(zigZag: Int64(text.utf8.count))
            bytes += text.utf8
        }
        return bytes + [0] + marker
    }

    /// Returns a block of `count` records, whose encoding is `content`.
    package static func block(_ content: [UInt8], count: Int, marker: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(zigZag: Int64(count))
        bytes.append(zigZag: Int64(content.count))
        return bytes + content + marker
    }

    /// Decompresses the content of a block to at most `limit` bytes.
    ///
    /// - Throws: `DataError` for an unsupported codec, otherwise `CompressionError`.
    package static func decompress(_ block: [UInt8], codec: String, limit: Int) throws -> [UInt8] {
        // Bytes have no padding, so all of the raw span is initialized.
        let bytes = unsafe block.span.bytes
        switch codec {
        case "null": return block
        case "deflate": return try Compression.inflate(bytes, limit: limit)
        case "zstandard": return try Compression.decompress(bytes, from: .zstd, limit: limit)
        case "snappy":
            // Drop the trailing checksum.
            let data = bytes.extracting(droppingLast: 4)
            return try Compression.decompress(data, from: .snappy, limit: limit)
        default:
            throw DataError(
                "the Avro codec \(codec) is not supported; the supported codecs are null, deflate, "
                    + "snappy and zstandard"
            )
        }
    }
}
