internal import CMartletCodecs

/// CRC-32C (Castagnoli), the checksum of record batches of format 2.
public enum CRC32C {
    /// Returns the checksum of `bytes`, which is 0 for empty input.
    ///
    /// Uses SSE4.2 with three interleaved streams or ARMv8 instructions if available, otherwise
    /// lookup tables.
    public static func checksum(_ bytes: RawSpan) -> UInt32 {
        update(0, bytes)
    }

    /// Extends `checksum` to also cover `bytes`.
    public static func update(_ checksum: UInt32, _ bytes: RawSpan) -> UInt32 {
        // The pointer and count come from one span, and the C code stays within them.
        unsafe bytes.withUnsafeBytes { buffer in
            guard let start = buffer.baseAddress else { return checksum }
            return unsafe mc_crc32c(checksum, start, buffer.count)
        }
    }

    /// Returns the checksum using only lookup tables. This fallback is exposed so that tests can
    /// compare the two.
    static func checksumByTables(_ bytes: RawSpan) -> UInt32 {
        // The pointer and count come from one span, and the C code stays within them.
        unsafe bytes.withUnsafeBytes { buffer in
            guard let start = buffer.baseAddress else { return 0 }
            return unsafe mc_crc32c_tables(0, start, buffer.count)
        }
    }
}

/// CRC-32 of ISO 3309, the checksum of message formats 0 and 1, and the hash of librdkafka's
/// `consistent` partitioners.
package enum CRC32 {
    /// Returns the checksum of `bytes`.
    package static func checksum(_ bytes: RawSpan) -> UInt32 {
        // The pointer and count come from one span, and the C code stays within them.
        unsafe bytes.withUnsafeBytes { buffer in
            guard let start = buffer.baseAddress else { return 0 }
            return unsafe mc_crc32(0, start, buffer.count)
        }
    }
}
