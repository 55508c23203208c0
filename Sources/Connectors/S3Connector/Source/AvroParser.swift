import KafkaRecords
import MartletConnect

/// Reads Avro's object container files: a schema, then blocks of records.
struct AvroParser: FileParser {
    /// The header of an object container file.
    private struct Header {
        let codec: String
        /// The sync marker that ends each block.
        let marker: [UInt8]
        var converter: any Converter
    }

    /// More bytes are needed.
    private struct Incomplete: Error {}

    private var header: Header?
    private var rest: [UInt8] = []
    /// The maximum decompressed block size in bytes.
    private static let blockLimit = 1 << 28
    /// A placeholder Schema Registry prefix (magic byte and schema id) for the file's schema.
    private static let schemaID: [UInt8] = [0, 0, 0, 0, 1]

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
            if isLast { throw DataError("the Avro file ends early") }
        }
        rest.removeFirst(cursor.position)
        return records
    }

    // MARK: File structure

    private static func header(_ cursor: inout Cursor) throws -> Header {
        guard try cursor.take(4) == Array("Obj\u{1}".utf8) else {
            throw DataError("it is no Avro file")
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
            throw DataError("the Avro file has no schema")
        }
        return Header(
            codec: entries["avro.codec"] ?? "null", marker: try cursor.take(16),
            converter: try converter(schema))
    }

    private mutating func block(_ cursor: inout Cursor) throws -> [SchemaAndValue] {
        let count = try cursor.number()
        let packed = try cursor.data()
        guard var header, try cursor.take(16) == header.marker, count >= 0 else {
            throw DataError("a block of the Avro file is damaged")
        }
        guard count > 0 else { return [] }
        // Prefixing the count and appending a zero turns the records into an Avro array.
        var message = Self.schemaID
        message.append(zigZag: Int64(count))
        message += try Self.unpack(packed, header.codec)
        message.append(0)
        let found = try header.converter.toConnect(topic: "", message)
        self.header = header
        return (found.value.array ?? []).map { .init(found.schema?.valueSchema, $0) }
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
                "the Avro file has the codec \(codec); there are null, deflate, snappy and "
                    + "zstandard")
        }
    }

    /// Returns an Avro converter whose only schema is an array of the file's schema.
    private static func converter(_ schema: String) throws -> any Converter {
        let name = "io.confluent.connect.avro.AvroConverter"
        let properties = ["converter.type": "value", "schema.registry.url": "http://none"]
        guard var converter = try ConnectPlugins.converters[name]?.make(properties) else {
            throw RunFailure("there is no \(name)")
        }
        do throws(DataError) { _ = try converter.toConnect(topic: "", schemaID + [0]) } catch {
            guard let lookup = converter.takeLookup() else { throw error }
            let text = #"{"type":"array","items":\#(schema)}"#
            try converter.learn(lookup, SchemaAnswer(id: 1, text: text))
        }
        return converter
    }

    private struct Cursor {
        let bytes: [UInt8]
        var position = 0

        mutating func take(_ count: Int) throws -> [UInt8] {
            guard count >= 0 else { throw DataError("the Avro file is damaged") }
            guard count <= bytes.count - position else { throw Incomplete() }
            position += count
            return Array(bytes[position - count..<position])
        }

        mutating func number() throws -> Int {
            var number: UInt64 = 0
            for shift in stride(from: 0, to: 64, by: 7) {
                guard position < bytes.count else { throw Incomplete() }
                let byte = bytes[position]
                position += 1
                number |= UInt64(byte & 0x7f) << UInt64(shift)
                if byte < 0x80 { return Int(bitPattern: UInt(number >> 1 ^ (0 &- number & 1))) }
            }
            throw DataError("the Avro file is damaged: a number does not end")
        }

        /// Reads length-prefixed bytes.
        mutating func data() throws -> [UInt8] { try take(try number()) }
    }
}
