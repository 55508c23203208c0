import KafkaRecords
import KafkaText
import KafkaWire

/// Locates the chunks of a compressed `.log` object. Each chunk is one Zstandard frame, and all but
/// the last have the same size before compression.
package struct ChunkIndex: Equatable, Sendable {
    /// The maximum number of chunks: a segment of 2 GiB in chunks of 1 KiB.
    package static let maxCount = 1 << 21
    /// The maximum size of a chunk in bytes, before and after compression.
    package static let maxChunkBytes = StoreRequest.maxReadBytes

    /// The size of a chunk before compression.
    let chunkBytes: Int
    /// The size of the segment before compression.
    let originalBytes: Int
    /// The position of each chunk in the object, followed by the object's size.
    private let positions: [Int]

    /// The number of chunks.
    var count: Int { positions.count - 1 }
    /// The size of the object.
    var storedBytes: Int { positions[count] }

    /// Returns the bytes of the object that hold these chunks.
    func stored(_ chunks: Range<Int>) -> Range<Int> {
        positions[chunks.lowerBound]..<positions[chunks.upperBound]
    }

    /// Returns the bytes of the segment that these chunks decompress to.
    func original(_ chunks: Range<Int>) -> Range<Int> {
        chunks.lowerBound * chunkBytes..<min(chunks.upperBound * chunkBytes, originalBytes)
    }

    /// Returns the first chunks that hold `range` of the segment: at least one, and at most `limit`
    /// bytes of them before and after compression. The range must not be empty.
    func chunks(from range: Range<Int>, limit: Int) -> Range<Int> {
        let first = range.lowerBound / chunkBytes
        let last = (range.upperBound - 1) / chunkBytes
        var end = first + 1
        while end <= last, stored(first..<end + 1).count <= limit,
            original(first..<end + 1).count <= limit
        {
            end += 1
        }
        return first..<end
    }

    /// Reads the `chunkIndex` member of a compressed segment's manifest.
    init(_ field: ManifestField) throws(DataError) {
        guard try field["type"].string() == "variable" else {
            throw DataError("the segment is compressed, but chunkIndex.type is not 'variable'")
        }
        let chunkBytes = try field["originalChunkSize"].integer(in: 1...Int(Int32.max))
        let originalBytes = try field["originalFileSize"].size()
        let count = max(1, (originalBytes + chunkBytes - 1) / chunkBytes)
        guard count <= Self.maxCount else {
            throw DataError("it has \(count) chunks, and Martlet reads at most \(Self.maxCount)")
        }
        let sizes = try Self.sizes(field["transformedChunks"].string(), count: count)
        let largest = max(min(chunkBytes, originalBytes), sizes.max() ?? 0)
        guard largest <= Self.maxChunkBytes else {
            throw DataError(
                "it has a compressed chunk of \(largest) bytes (rsm.config.chunk.size), and "
                    + "Martlet reads at most \(Self.maxChunkBytes)")
        }
        var positions = [0]
        for size in sizes { positions.append(positions[positions.count - 1] + size) }
        self.chunkBytes = chunkBytes
        self.originalBytes = originalBytes
        self.positions = positions
    }

    /// Throws unless the `chunkIndex` member describes an object that is the segment byte for byte.
    static func checkUntransformed(_ field: ManifestField) throws(DataError) {
        guard try field["type"].string() == "fixed",
            try field["originalChunkSize"].size() == field["transformedChunkSize"].size()
        else {
            throw DataError("the segment is not compressed, but its chunks were transformed")
        }
    }

    /// Decodes `transformedChunks`, which must list `count` sizes.
    private static func sizes(_ text: String, count: Int) throws(DataError) -> [Int] {
        var sizes: [Int]?
        if let packed = Base64.decode(text, as: .standard),
            // Bytes have no padding.
            let bytes = try? unsafe Compression.decompress(
                packed.span.bytes, from: .zstd, limit: 9 + 4 * count)
        {
            sizes = try? unpack(bytes, count: count)
        }
        guard let sizes, sizes.count == count, sizes.allSatisfy({ $0 > 0 }) else {
            throw DataError("chunkIndex.transformedChunks is not a list of \(count) chunk sizes")
        }
        return sizes
    }

    /// Reads the count; if it is above 1, a base, a width and every size but the last as a
    /// difference from the base; and the last size. Returns no sizes if the header is invalid.
    private static func unpack(_ bytes: [UInt8], count: Int) throws(WireError) -> [Int] {
        // Bytes have no padding.
        var reader = unsafe WireReader(bytes.span.bytes)
        guard Int(try reader.readInt32()) == count else { return [] }
        var sizes: [Int] = []
        if count > 1 {
            let base = Int(try reader.readInt32())
            let width = try reader.readUInt8()
            guard (1...4).contains(width) else { return [] }
            for _ in 1..<count {
                var difference = 0
                for _ in 0..<width { difference = difference << 8 | Int(try reader.readUInt8()) }
                sizes.append(base + difference)
            }
        }
        sizes.append(Int(try reader.readInt32()))
        try reader.finish()
        return sizes
    }
}
