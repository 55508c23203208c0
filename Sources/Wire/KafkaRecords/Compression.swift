internal import CMartletCodecs

/// Compression and decompression compatible with Kafka's clients.
///
/// - gzip: uses the gzip wrapper (RFC 1952), and reads multiple members as one stream.
/// - snappy: writes snappy-java's framing with 32 KiB blocks; reads that or a raw block.
/// - lz4: writes a frame of independent 64 KiB blocks; reads any valid frame and ignores trailing
///   bytes.
/// - zstd: writes one frame; reads consecutive frames as one stream.
public enum Compression {
    /// The base-2 logarithm of the maximum zstd window: 128 MiB, zstd's own limit without `--long`.
    /// A frame that declares more is rejected before its window is allocated.
    static let zstdWindowLog: Int32 = 27

    /// Compresses `bytes`. A nil level selects `CompressionType.defaultLevel`.
    ///
    /// - Throws: `badLevel` for a level that the codec does not support, `failed` if memory
    ///   allocation fails.
    public static func compress(
        _ bytes: RawSpan, as type: CompressionType, level: Int? = nil
    ) throws(CompressionError) -> [UInt8] {
        var output = CodecBuffer()
        try compress(bytes, as: type, level: level, into: &output)
        return type == .none ? bytes.toArray() : output.toArray()
    }

    /// Decompresses `bytes` to at most `limit` bytes, regardless of their declared size.
    ///
    /// - Throws: `tooLarge` as soon as the output exceeds `limit`, `corrupt` for invalid or
    ///   truncated input.
    public static func decompress(
        _ bytes: RawSpan, from type: CompressionType, limit: Int
    ) throws(CompressionError) -> [UInt8] {
        if type == .none {
            guard bytes.byteCount <= limit else { throw .tooLarge(limit: limit) }
            return bytes.toArray()
        }
        var output = CodecBuffer()
        try decompress(bytes, from: type, limit: limit, into: &output)
        return output.toArray()
    }

    /// Appends the compressed form of `bytes` to `output`. Appends nothing for `none`.
    static func compress(
        _ bytes: RawSpan, as type: CompressionType, level: Int?, into output: inout CodecBuffer
    ) throws(CompressionError) {
        if let level, !type.accepts(level: level) { throw .badLevel(level) }
        let level = Int32(level ?? type.defaultLevel ?? 0)
        let status: mc_status
        // The closures only forward their pointers, which refer to one span and one buffer.
        switch type {
        case .none: return
        case .gzip:
            status = unsafe output.append(bytes) { unsafe mc_gzip_compress($0, $1, level, $2) }
        case .snappy:
            return try SnappyFraming.compress(bytes, into: &output)
        case .lz4:
            let own = lz4Level(level)
            status = unsafe output.append(bytes) { unsafe mc_lz4_compress($0, $1, own, $2) }
        case .zstd:
            status = unsafe output.append(bytes) { unsafe mc_zstd_compress($0, $1, level, $2) }
        }
        guard status == MC_OK else {
            throw .failed("\(type.name) could not compress \(bytes.byteCount) bytes")
        }
    }

    /// Appends the decompressed form of `bytes` to `output`, up to a total of `limit` bytes.
    static func decompress(
        _ bytes: RawSpan, from type: CompressionType, limit: Int, into output: inout CodecBuffer
    ) throws(CompressionError) {
        guard limit >= 0 else { throw .tooLarge(limit: limit) }
        let status: mc_status
        // The closures only forward their pointers, which refer to one span and one buffer.
        switch type {
        case .none: return
        case .gzip:
            status = unsafe output.append(bytes) { unsafe mc_gzip_decompress($0, $1, limit, $2) }
        case .snappy:
            return try SnappyFraming.decompress(bytes, limit: limit, into: &output)
        case .lz4:
            status = unsafe output.append(bytes) { unsafe mc_lz4_decompress($0, $1, limit, $2) }
        case .zstd:
            status = unsafe output.append(bytes) {
                unsafe mc_zstd_decompress($0, $1, zstdWindowLog, limit, $2)
            }
        }
        try check(status, type, limit: limit)
    }

    /// Returns whether Kafka's Java client can read the framing of valid compressed data. It
    /// supports neither dependent lz4 blocks and dictionaries, nor snappy streams before version 1.
    package static func isPortable(_ bytes: RawSpan, as type: CompressionType) -> Bool {
        switch type {
        case .lz4: bytes.byteCount < 5 || bytes.load(UInt8.self, at: 4) & 0x21 == 0x20
        case .snappy: !SnappyFraming.isFramed(bytes, at: 0) || bytes.load(Int32.self, at: 8) >= 1
        case .none, .gzip, .zstd: true
        }
    }

    /// Returns an untrusted estimate of the decompressed size, without decompressing.
    package static func estimatedSize(of bytes: RawSpan, as type: CompressionType) -> Int {
        guard type == .gzip, bytes.byteCount >= 4 else { return bytes.byteCount }
        return Int(bytes.load(UInt32.self, at: bytes.byteCount - 4).byteSwapped)
    }

    /// Throws the error that corresponds to a decompressor's status, if any.
    static func check(
        _ status: mc_status, _ type: CompressionType, limit: Int
    ) throws(CompressionError) {
        switch status {
        case MC_OK: return
        case MC_TOO_LARGE: throw .tooLarge(limit: limit)
        case MC_CORRUPT: throw .corrupt("the data is not valid \(type.name)")
        case MC_TRUNCATED: throw .corrupt("the \(type.name) data is truncated")
        default: throw .failed("out of memory while decompressing \(type.name)")
        }
    }

    /// Maps Kafka's default level 9 to the fast compressor (0), and all others to the
    /// high-compression levels, which start at 3.
    private static func lz4Level(_ level: Int32) -> Int32 {
        level == 9 ? 0 : min(max(level, 3), 12)
    }
}

extension RawSpan {
    /// Returns a copy of the bytes.
    func toArray() -> [UInt8] {
        // The buffer covers exactly this span.
        unsafe withUnsafeBytes { unsafe [UInt8]($0) }
    }
}
