internal import CMartletCodecs

/// Compresses a sequence of pieces into one gzip member (RFC 1952), which every HTTP client can
/// read, unlike a member for each piece. Pieces are compressed independently, so no memory is held
/// between them.
package struct GzipStream: Sendable {
    /// The magic number and the deflate method; no flags, no time, and an unknown operating system.
    private static let header: [UInt8] = [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 0xFF]
    /// An empty deflate block that is marked as the last.
    private static let finalBlock: [UInt8] = [3, 0]
    /// zlib's fastest level.
    private static let level: Int32 = 1

    private var pendingHeader = Self.header
    private var checksum: UInt32 = 0
    /// The size of the input, modulo 2^32.
    private var size: UInt32 = 0

    package init() {}

    /// Returns the next part of the stream.
    ///
    /// - Throws: `failed` if memory allocation fails.
    package mutating func compress(_ piece: RawSpan) throws(CompressionError) -> [UInt8] {
        var output = CodecBuffer()
        // The pointers refer to one span and one buffer, both valid during the call.
        let status = unsafe output.append(piece) {
            checksum = unsafe mc_crc32(checksum, $0, $1)
            return unsafe mc_deflate_blocks($0, $1, Self.level, $2)
        }
        guard status == MC_OK else {
            throw .failed("gzip could not compress \(piece.byteCount) bytes")
        }
        size &+= UInt32(truncatingIfNeeded: piece.byteCount)
        return exchange(&pendingHeader, with: []) + output.toArray()
    }

    /// Returns the last part of the stream.
    package func end() -> [UInt8] {
        let trailer = [checksum, size].flatMap { number in
            (0..<4).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
        }
        return pendingHeader + Self.finalBlock + trailer
    }
}
