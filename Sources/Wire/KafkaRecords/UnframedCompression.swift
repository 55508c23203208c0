internal import CMartletCodecs

/// Raw compression for file formats, without the framing that Kafka's records use.
extension Compression {
    /// Compresses `bytes` into one raw snappy block.
    ///
    /// - Throws: `failed` if memory allocation fails.
    public static func snappyBlock(_ bytes: RawSpan) throws(CompressionError) -> [UInt8] {
        var output = CodecBuffer()
        // The pointers refer to one span and one buffer, both valid during the call.
        let status = unsafe output.append(bytes) { unsafe mc_snappy_compress($0, $1, $2) }
        guard status == MC_OK else {
            throw .failed("snappy could not compress \(bytes.byteCount) bytes")
        }
        // Strip the block's length prefix.
        return output.bytes.extracting(4..<output.bytes.byteCount).toArray()
    }

    /// Decompresses raw deflate data (RFC 1951) to at most `limit` bytes.
    ///
    /// - Throws: `tooLarge` as soon as the output exceeds `limit`, `corrupt` for invalid or
    ///   truncated input.
    public static func inflate(
        _ bytes: RawSpan, limit: Int
    ) throws(CompressionError) -> [UInt8] {
        guard limit >= 0 else { throw .tooLarge(limit: limit) }
        var output = CodecBuffer()
        // The pointers refer to one span and one buffer, both valid during the call.
        let status = unsafe output.append(bytes) { unsafe mc_inflate($0, $1, limit, $2) }
        try check(status, .gzip, limit: limit)
        return output.toArray()
    }
}
