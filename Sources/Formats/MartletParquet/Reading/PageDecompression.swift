import KafkaRecords
import KafkaText

/// Decompresses pages, given the codec's number in the file format.
enum PageDecompression {
    /// - Parameter size: the page's decompressed size in bytes.
    static func unpack(_ page: [UInt8], codec: Int, size: Int) throws -> [UInt8] {
        // Bytes have no padding, so all of the raw span is initialized.
        let bytes = unsafe page.span.bytes
        let plain: [UInt8]
        switch codec {
        case 0: plain = page
        // An empty page may be compressed to zero bytes.
        case _ where size == 0: plain = []
        case 1: plain = try Compression.decompress(bytes, from: .snappy, limit: size)
        case 2: plain = try Compression.decompress(bytes, from: .gzip, limit: size)
        case 5: plain = try hadoopBlocks(page, size: size) ?? lz4Block(page[...], size: size)
        case 6: plain = try Compression.decompress(bytes, from: .zstd, limit: size)
        case 7: plain = try lz4Block(page[...], size: size)
        default:
            let name = [3: "LZO", 4: "Brotli"][codec] ?? "number \(codec)"
            throw DataError(
                "the compression codec \(name) is not supported; the supported codecs are snappy, "
                    + "gzip, zstd and lz4"
            )
        }
        guard plain.count == size else {
            throw DataError(
                "the page has \(plain.count) bytes after decompression, but its header declares "
                    + "\(size)"
            )
        }
        return plain
    }

    /// Decompresses Hadoop's LZ4 framing, in which each block is prefixed with its decompressed and
    /// compressed lengths. Returns nil if the page has another format.
    private static func hadoopBlocks(_ page: [UInt8], size: Int) throws(DataError) -> [UInt8]? {
        func length(at place: Int) -> Int {
            page[place..<place + 4].reduce(0) { $0 << 8 | Int($1) }
        }
        var plain: [UInt8] = []
        var position = 0
        while position < page.count {
            guard position + 8 <= page.count else { return nil }
            let room = length(at: position)
            let count = length(at: position + 4)
            position += 8
            guard count <= page.count - position, room <= size - plain.count else { return nil }
            plain += try lz4Block(page[position..<position + count], size: room)
            position += count
        }
        return plain.count == size ? plain : nil
    }

    /// Decompresses one LZ4 block, which alternates between literals and matches.
    static func lz4Block(_ block: ArraySlice<UInt8>, size: Int) throws(DataError) -> [UInt8] {
        var rest = block
        var plain: [UInt8] = []
        plain.reserveCapacity(size)
        func length(_ short: UInt8) throws(DataError) -> Int {
            var length = Int(short)
            guard short == 15 else { return length }
            while true {
                guard let byte = rest.popFirst() else { throw corrupt }
                length += Int(byte)
                if byte < 255 { return length }
            }
        }
        while let token = rest.popFirst() {
            let literals = try length(token >> 4)
            guard literals <= rest.count, literals <= size - plain.count else { throw corrupt }
            plain += rest.prefix(literals)
            rest = rest.dropFirst(literals)
            // The last sequence has only literals.
            if rest.isEmpty { break }
            guard let low = rest.popFirst(), let high = rest.popFirst() else { throw corrupt }
            let distance = Int(high) << 8 | Int(low)
            let count = try length(token & 15) + 4
            guard distance > 0, distance <= plain.count, count <= size - plain.count else {
                throw corrupt
            }
            // Copy byte by byte, because a match may overlap its own output.
            for _ in 0..<count { plain.append(plain[plain.count - distance]) }
        }
        return plain
    }

    private static let corrupt = DataError("the page contains invalid LZ4 data")
}
