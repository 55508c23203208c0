/// Parquet's RLE/bit-packing hybrid encoding for levels and dictionary indices: runs of one number,
/// and bit-packed groups of eight.
enum RLEBitPacking {
    /// Returns the number of bits needed to represent `largest`.
    static func width(_ largest: Int) -> Int { Int.bitWidth - largest.leadingZeroBitCount }

    /// - Parameter width: bits of each number, from 1 to 32.
    static func encode<Number: FixedWidthInteger>(_ numbers: [Number], width: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        // The index of the first pending number to be bit-packed.
        var start = 0
        var index = 0
        while index < numbers.count {
            var end = index + 1
            while end < numbers.count, numbers[end] == numbers[index] { end += 1 }
            // A bit-packed group needs eight numbers, so take the first `missing` numbers of this
            // run of equal values to complete the pending group.
            let missing = (8 - (index - start) % 8) % 8
            if end - index - missing >= 8 {
                append(groups: numbers[start..<index + missing], width, to: &bytes)
                append(run: numbers[index], count: end - index - missing, width, to: &bytes)
                start = end
            }
            index = end
        }
        append(groups: numbers[start...], width, to: &bytes)
        return bytes
    }

    private static func append(
        run number: some FixedWidthInteger, count: Int, _ width: Int, to bytes: inout [UInt8]
    ) {
        bytes.append(variable: UInt64(count) << 1)
        for shift in stride(from: 0, to: width, by: 8) {
            bytes.append(UInt8(truncatingIfNeeded: number >> shift))
        }
    }

    private static func append(
        groups numbers: ArraySlice<some FixedWidthInteger>, _ width: Int, to bytes: inout [UInt8]
    ) {
        guard !numbers.isEmpty else { return }
        let groups = (numbers.count + 7) / 8
        bytes.append(variable: UInt64(groups) << 1 | 1)
        var bits: UInt64 = 0
        var count = 0
        for number in numbers {
            bits |= UInt64(truncatingIfNeeded: number) &<< UInt64(count)
            count += width
            while count >= 8 {
                bytes.append(UInt8(truncatingIfNeeded: bits))
                bits >>= 8
                count -= 8
            }
        }
        // Pad the last group to eight numbers.
        let padding = (groups * 8 - numbers.count) * width + count
        for _ in 0..<(padding + 7) / 8 {
            bytes.append(UInt8(truncatingIfNeeded: bits))
            bits = 0
        }
    }
}
