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
        // A run can start only after whole groups of eight.
        while index + 8 <= numbers.count {
            let number = numbers[index]
            var end = index + 1
            if numbers[index + 7] == number {
                while end < numbers.count, numbers[end] == number { end += 1 }
            }
            if end - index >= 8 {
                append(groups: start..<index, of: numbers, width, to: &bytes)
                bytes += run(of: Int(number), count: end - index, width: width)
                start = end
                index = end
            } else {
                index += 8
            }
        }
        append(groups: start..<numbers.count, of: numbers, width, to: &bytes)
        return bytes
    }

    /// Returns the encoding of `count` equal numbers.
    static func run(of number: Int, count: Int, width: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(16)
        bytes.append(variable: UInt64(count) << 1)
        for shift in stride(from: 0, to: width, by: 8) {
            bytes.append(UInt8(truncatingIfNeeded: number >> shift))
        }
        return bytes
    }

    private static func append(
        groups range: Range<Int>, of numbers: [some FixedWidthInteger], _ width: Int,
        to bytes: inout [UInt8]
    ) {
        guard !range.isEmpty else { return }
        let groups = (range.count + 7) / 8
        bytes.append(variable: UInt64(groups) << 1 | 1)
        // The last group is padded to eight numbers.
        let end = bytes.count + groups * width
        var bits: UInt64 = 0
        var count = 0
        for index in range {
            let number = UInt64(truncatingIfNeeded: numbers[index])
            bits |= number &<< UInt64(truncatingIfNeeded: count)
            count += width
            guard count >= 64 else { continue }
            bytes.append(fixed: bits)
            count -= 64
            bits = number &>> UInt64(truncatingIfNeeded: width - count)
        }
        while bytes.count < end {
            bytes.append(UInt8(truncatingIfNeeded: bits))
            bits >>= 8
        }
    }
}
