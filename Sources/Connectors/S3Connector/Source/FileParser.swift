import KafkaRecords
import MartletConnect

/// Parses records incrementally from a file's bytes.
protocol FileParser {
    /// Returns the records that these bytes complete.
    ///
    /// - Parameter isLast: no more bytes follow.
    mutating func records(in bytes: [UInt8], isLast: Bool) throws -> [SchemaAndValue]
}

/// Parses records that are terminated by a separator.
struct LineParser: FileParser {
    /// Parses each line as JSON; if nil, lines are returned as raw bytes.
    private var json: (any Converter)?
    private let separator: [UInt8]
    private var rest: [UInt8] = []
    private var count = 0

    init(separator: [UInt8], json: (any Converter)?) {
        self.separator = separator
        self.json = json
    }

    mutating func records(in bytes: [UInt8], isLast: Bool) throws -> [SchemaAndValue] {
        rest += bytes
        var records: [SchemaAndValue] = []
        var start = 0
        if let first = separator.first {
            var index = 0
            while index + separator.count <= rest.count {
                guard rest[index] == first, rest[index...].starts(with: separator) else {
                    index += 1
                    continue
                }
                try append(rest[start..<index], to: &records)
                index += separator.count
                start = index
            }
        }
        // The last line may lack a separator.
        if isLast, start < rest.count {
            try append(rest[start...], to: &records)
            start = rest.count
        }
        rest.removeFirst(start)
        return records
    }

    private mutating func append(
        _ line: ArraySlice<UInt8>, to records: inout [SchemaAndValue]
    ) throws(DataError) {
        guard json != nil else { return records.append(.init(.bytes, .bytes(Array(line)))) }
        let isBlank = line.allSatisfy { $0 == 0x20 || $0 == 0x0d || $0 == 0x09 }
        guard !isBlank else { return }
        count += 1
        do throws(DataError) {
            if let value = try json?.toConnect(topic: "", Array(line)) { records.append(value) }
        } catch { throw DataError("record \(count) is not valid JSON: \(error)") }
    }
}

/// Parses a file that is gzip-compressed as a whole.
struct GzipParser: FileParser {
    private var packed: [UInt8] = []
    private var content: any FileParser
    /// The maximum decompressed file size in bytes.
    private static let limit = 1 << 30

    init(_ content: any FileParser) { self.content = content }

    mutating func records(in bytes: [UInt8], isLast: Bool) throws -> [SchemaAndValue] {
        packed += bytes
        guard isLast else { return [] }
        let plain = try Compression.decompress(packed.span.bytes, from: .gzip, limit: Self.limit)
        packed = []
        return try content.records(in: plain, isLast: true)
    }
}
