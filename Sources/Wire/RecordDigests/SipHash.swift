/// SipHash-2-4 with a 128-bit output. It is keyed, so that producers, which do not know the key,
/// cannot search for collisions.
package struct SipHash {
    private var v0: UInt64
    private var v1: UInt64
    private var v2: UInt64
    private var v3: UInt64

    /// Starts a hash with the two halves of a key.
    package init(k0: UInt64, k1: UInt64) {
        v0 = k0 ^ 0x736F_6D65_7073_6575
        v1 = k1 ^ 0x646F_7261_6E64_6F6D ^ 0xEE
        v2 = k0 ^ 0x6C79_6765_6E65_7261
        v3 = k1 ^ 0x7465_6462_7974_6573
    }

    /// Adds one word.
    package mutating func absorb(word: UInt64) {
        v3 ^= word
        round()
        round()
        v0 ^= word
    }

    /// Adds bytes, padded as the end of a message. One call gives the standard hash of `bytes`.
    package mutating func absorb(_ bytes: [UInt8]) {
        let whole = bytes.count & ~7
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var index = 0
        while index < whole {
            // The load checks its bounds, and every bit pattern is an integer.
            let word = unsafe span.unsafeLoadUnaligned(fromByteOffset: index, as: UInt64.self)
            absorb(word: UInt64(littleEndian: word))
            index += 8
        }
        var last = UInt64(truncatingIfNeeded: bytes.count) << 56
        while index < bytes.count {
            last |= UInt64(bytes[index]) << UInt64(8 * (index - whole))
            index += 1
        }
        absorb(word: last)
    }

    /// Returns the hash. Nothing may be added afterwards.
    package mutating func finish() -> (low: UInt64, high: UInt64) {
        v2 ^= 0xEE
        for _ in 0..<4 { round() }
        let first = v0 ^ v1 ^ v2 ^ v3
        v1 ^= 0xDD
        for _ in 0..<4 { round() }
        return (first, v0 ^ v1 ^ v2 ^ v3)
    }

    private mutating func round() {
        v0 = v0 &+ v1
        v1 = Self.rotate(v1, 13) ^ v0
        v0 = Self.rotate(v0, 32)
        v2 = v2 &+ v3
        v3 = Self.rotate(v3, 16) ^ v2
        v0 = v0 &+ v3
        v3 = Self.rotate(v3, 21) ^ v0
        v2 = v2 &+ v1
        v1 = Self.rotate(v1, 17) ^ v2
        v2 = Self.rotate(v2, 32)
    }

    private static func rotate(_ word: UInt64, _ count: UInt64) -> UInt64 {
        word << count | word >> (64 - count)
    }
}
