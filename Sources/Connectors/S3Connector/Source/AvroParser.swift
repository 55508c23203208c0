import KafkaRecords
import MartletConnect
import SchemaLanguages

/// Reads Avro's object container files: a schema, then blocks of records.
struct AvroParser: FileParser {
    /// The header of an object container file.
    private struct Header {
        let codec: String
        /// The sync marker that ends each block.
        let marker: [UInt8]
        let reader: AvroReader
    }

    /// More bytes are needed.
    private struct Incomplete: Error {}

    private var header: Header?
    private var rest: [UInt8] = []
    /// The maximum decompressed block size in bytes.
    private static let blockLimit = 1 << 28

    mutating func records(in bytes: [UInt8], isLast: Bool) throws -> [SchemaAndValue] {
        rest += bytes
        var records: [SchemaAndValue] = []
        var cursor = Cursor(bytes: rest)
        do {
            if header == nil {
                var next = cursor
                header = try Self.header(&next)
                cursor = next
            }
            while cursor.position < rest.count {
                var next = cursor
                records += try block(&next)
                cursor = next
            }
        } catch is Incomplete {
            if isLast { throw DataError("the Avro file is truncated") }
        }
        rest.removeFirst(cursor.position)
        return records
    }

    // MARK: File structure

    private static func header(_ cursor: inout Cursor) throws -> Header {
        guard try cursor.take(4) == AvroFile.magic else {
            throw DataError("not an Avro container file")
        }
        var entries: [String: String] = [:]
        while true {
            var count = try cursor.number()
            if count == 0 { break }
            if count < 0 {
                _ = try cursor.number()
                count = count == .min ? .max : -count
            }
            for _ in 0..<count {
                let name = String(decoding: try cursor.data(), as: UTF8.self)
                entries[name] = String(decoding: try cursor.data(), as: UTF8.self)
            }
        }
        guard let schema = entries["avro.schema"] else {
            throw DataError("the Avro file's header has no schema")
        }
        return Header(
            codec: entries["avro.codec"] ?? "null", marker: try cursor.take(16),
            reader: try AvroReader(schema: schema))
    }

    private func block(_ cursor: inout Cursor) throws -> [SchemaAndValue] {
        let count = try cursor.number()
        let packed = try cursor.data()
        guard let header, try cursor.take(16) == header.marker, count >= 0 else {
            throw DataError("a block of the Avro file is corrupt")
        }
        guard count > 0 else { return [] }
        return try header.reader.read(block: try Self.unpack(packed, header.codec), count: count)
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

    private struct Cursor {
        private var reader: ZigZagReader
        private let end: Int

        init(bytes: [UInt8]) { (reader, end) = (ZigZagReader(bytes), bytes.count) }

        var position: Int { reader.position }

        mutating func take(_ count: Int) throws -> [UInt8] {
            guard count >= 0 else { throw DataError("the Avro file is corrupt: negative length") }
            guard let bytes = reader.take(count) else { throw Incomplete() }
            return Array(bytes)
        }

        mutating func number() throws -> Int {
            if let number = reader.next() { return number }
            guard position < end else { throw Incomplete() }
            throw DataError("the Avro file is corrupt: a varint is too long")
        }

        /// Reads length-prefixed bytes.
        mutating func data() throws -> [UInt8] { try take(try number()) }
    }
}
