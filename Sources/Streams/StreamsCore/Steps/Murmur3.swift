/// Austin Appleby's 128-bit hash for 64-bit machines, with the seed that Kafka Streams uses.
@usableFromInline struct Murmur3: Hashable, Sendable {
    @usableFromInline var high: UInt64
    @usableFromInline var low: UInt64

    @usableFromInline init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    private static let first: UInt64 = 0x87c3_7b91_1142_53d5
    private static let second: UInt64 = 0x4cf5_ad43_2745_937f

    @usableFromInline init(of bytes: [UInt8]) { self.init(of: bytes.span) }

    init(of bytes: Span<UInt8>) {
        func word(_ start: Int, _ count: Int) -> UInt64 {
            bytes.littleEndianWord(at: start, count: count)
        }
        var one: UInt64 = 104_729
        var two: UInt64 = 104_729
        let whole = bytes.count / 16 * 16
        for start in stride(from: 0, to: whole, by: 16) {
            one ^= Self.mix(word(start, 8), Self.first, 31, Self.second)
            one = one.rotated(27) &+ two
            one = one &* 5 &+ 0x52dc_e729
            two ^= Self.mix(word(start + 8, 8), Self.second, 33, Self.first)
            two = two.rotated(31) &+ one
            two = two &* 5 &+ 0x3849_5ab5
        }
        let rest = bytes.count - whole
        if rest > 8 {
            two ^= Self.mix(word(whole + 8, rest - 8), Self.second, 33, Self.first)
        }
        if rest > 0 {
            one ^= Self.mix(word(whole, min(8, rest)), Self.first, 31, Self.second)
        }
        one ^= UInt64(bytes.count)
        two ^= UInt64(bytes.count)
        one &+= two
        two &+= one
        one = Self.finish(one)
        two = Self.finish(two)
        one &+= two
        two &+= one
        high = one
        low = two
    }

    private static func mix(
        _ word: UInt64, _ before: UInt64, _ rotation: UInt64, _ after: UInt64
    ) -> UInt64 { (word &* before).rotated(rotation) &* after }

    private static func finish(_ hash: UInt64) -> UInt64 {
        var hash = hash
        hash = (hash ^ hash >> 33) &* 0xff51_afd7_ed55_8ccd
        hash = (hash ^ hash >> 33) &* 0xc4ce_b9fe_1a85_ec53
        return hash ^ hash >> 33
    }
}

extension UInt64 {
    fileprivate func rotated(_ bits: UInt64) -> UInt64 { self << bits | self >> (64 - bits) }
}
