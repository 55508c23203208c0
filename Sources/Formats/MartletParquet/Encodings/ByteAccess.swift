/// Access to values inside a byte buffer, without slices and their reference counting.
extension [UInt8] {
    /// Returns the little-endian integer at `offset`, which must be within the array.
    @inline(__always)
    func load<Number: FixedWidthInteger & BitwiseCopyable>(
        _: Number.Type, at offset: Int
    ) -> Number {
        precondition(offset >= 0 && offset <= count - MemoryLayout<Number>.size, "out of bounds")
        // The bounds were just checked, and every bit pattern is a valid integer.
        return unsafe withUnsafeBytes {
            Number(littleEndian: unsafe $0.loadUnaligned(fromByteOffset: offset, as: Number.self))
        }
    }

    /// Returns the first eight bytes of `start..<end` as a little-endian word, padded with zeros.
    @inline(__always)
    func word(_ start: Int, _ end: Int) -> UInt64 {
        let length = end &- start
        if start <= count - 8 {
            let word = load(UInt64.self, at: start)
            return length >= 8
                ? word : word & ~(UInt64.max &<< UInt64(truncatingIfNeeded: length &* 8))
        }
        var word: UInt64 = 0
        for index in 0..<length { word |= UInt64(self[start + index]) &<< UInt64(index * 8) }
        return word
    }

    /// Compares two ranges as unsigned bytes. The result is negative if this array's is smaller.
    @inline(__always)
    func compare(_ range: Range<Int>, _ other: [UInt8], _ otherRange: Range<Int>) -> Int {
        let length = Swift.min(range.count, otherRange.count)
        let start = range.lowerBound
        let otherStart = otherRange.lowerBound
        var offset = 0
        while length - offset > 8,
            load(UInt64.self, at: start + offset)
                == other.load(UInt64.self, at: otherStart + offset)
        {
            offset += 8
        }
        let own = word(start + offset, start + length)
        let others = other.word(otherStart + offset, otherStart + length)
        if own != others { return own.byteSwapped < others.byteSwapped ? -1 : 1 }
        return range.count - otherRange.count
    }

    /// Returns the big-endian two's complement number in `range`; nil if it is empty or too large.
    func signedNumber(_ range: Range<Int>) -> Int128? {
        guard !range.isEmpty else { return nil }
        var number = Int128(Int8(bitPattern: self[range.lowerBound]))
        for index in range.dropFirst() {
            guard (number &<< 8) &>> 8 == number else { return nil }
            number = number &<< 8 | Int128(self[index])
        }
        return number
    }

    /// Appends a range of another array.
    @inline(__always)
    mutating func append(_ range: Range<Int>, of other: [UInt8]) {
        precondition(range.lowerBound >= 0 && range.upperBound <= other.count, "out of bounds")
        // The bounds were just checked, and the buffer is only copied.
        unsafe other.withUnsafeBufferPointer {
            unsafe append(contentsOf: UnsafeBufferPointer(rebasing: $0[range]))
        }
    }

    /// Appends a fixed-width little-endian integer.
    @inline(__always)
    mutating func append(fixed number: some FixedWidthInteger & BitwiseCopyable) {
        // An integer has no padding, and the buffer is only copied.
        unsafe Swift.withUnsafeBytes(of: number.littleEndian) {
            unsafe $0.withMemoryRebound(to: UInt8.self) { unsafe append(contentsOf: $0) }
        }
    }
}
