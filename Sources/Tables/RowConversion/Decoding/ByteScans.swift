import KafkaText

/// Loops that run for every string, and therefore read eight bytes at a time.
extension Span<UInt8> {
    /// Returns the eight bytes at `index` as a little-endian number.
    @inline(__always) func word(at index: Int) -> UInt64 {
        // Safe because the load checks its bounds, and every bit pattern is a valid integer.
        UInt64(
            littleEndian: unsafe bytes.unsafeLoadUnaligned(fromByteOffset: index, as: UInt64.self))
    }

    /// Returns whether the bytes are the same as the other's.
    @inline(__always) func equals(_ other: Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        var index = 0
        while count - index >= 8 {
            guard word(at: index) == other.word(at: index) else { return false }
            index += 8
        }
        if count >= 8 { return word(at: count - 8) == other.word(at: count - 8) }
        while index < count, self[index] == other[index] { index += 1 }
        return index == count
    }

    /// Whether the bytes are valid UTF-8.
    @inline(__always) var isUTF8: Bool {
        var union: UInt64 = 0
        if count >= 8 {
            union = word(at: count - 8)
            for index in 0..<count / 8 { union |= word(at: index &* 8) }
        } else {
            for index in indices { union |= UInt64(self[index]) }
        }
        if union & 0x8080_8080_8080_8080 == 0 { return true }
        do { _ = try UTF8Span(validating: self) } catch { return false }
        return true
    }

    /// Returns the index of the next quote, backslash or control character, or else `count`.
    @inline(__always) func endOfPlainText(from start: Int) -> Int {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var index = start
        while count - index >= 8 {
            let word = word(at: index)
            // A subtraction sets the high bit of the first byte that is zero, or is below 0x20.
            let borrows =
                ((word ^ (ones * 0x22)) &- ones) | ((word ^ (ones * 0x5c)) &- ones)
                | (word &- (ones * 0x20))
            let found = borrows & ~word & (ones * 0x80)
            if found != 0 { return index + found.trailingZeroBitCount / 8 }
            index += 8
        }
        while index < count, self[index] != .quote, self[index] != .backslash, self[index] >= 0x20 {
            index += 1
        }
        return index
    }
}
