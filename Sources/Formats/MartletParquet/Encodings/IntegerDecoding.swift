import KafkaText

/// Decoding of the RLE/bit-packing hybrid and delta encodings.
extension RLEBitPacking {
    /// - Parameter width: bits of each number, up to 32.
    static func decode(
        _ cursor: inout ByteCursor, width: Int, count: Int
    ) throws(DataError) -> [UInt32] {
        guard width > 0 else { return Array(repeating: 0, count: count) }
        var numbers: [UInt32] = []
        numbers.reserveCapacity(count)
        while numbers.count < count {
            let header = try cursor.variable()
            let missing = count - numbers.count
            if header & 1 == 0 {
                guard header > 0 else { throw cursor.corrupt("an RLE run has length zero") }
                let bytes = try cursor.take((width + 7) / 8)
                let number = bytes.reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
                let length = min(Int(clamping: header >> 1), missing)
                numbers += repeatElement(number, count: length)
            } else {
                // A bit-packed run has groups of eight; ignore the padding in the last one.
                let groups = min(Int(clamping: header >> 1), (missing + 7) / 8)
                guard groups > 0 else { throw cursor.corrupt("a bit-packed run has length zero") }
                let bytes = try cursor.take(groups * width)
                numbers += unpack(bytes, width: width, count: min(groups * 8, missing)).map {
                    UInt32(truncatingIfNeeded: $0)
                }
            }
        }
        return numbers
    }

    /// Unpacks bit-packed numbers, least significant bit first.
    ///
    /// - Parameter width: bits of each number, up to 64.
    static func unpack(_ bytes: ArraySlice<UInt8>, width: Int, count: Int) -> [UInt64] {
        let mask = width == 64 ? UInt64.max : 1 << UInt64(width) - 1
        return (0..<count).map { index in
            var (number, filled, bit) = (UInt64(0), 0, index * width)
            while filled < width {
                let byte = UInt64(bytes[bytes.startIndex + bit >> 3]) >> UInt64(bit & 7)
                number |= byte << UInt64(filled)
                filled += 8 - bit & 7
                bit += 8 - bit & 7
            }
            return number & mask
        }
    }

    /// Decodes DELTA_BINARY_PACKED: blocks of deltas in which each miniblock has its own bit width.
    static func deltas(_ cursor: inout ByteCursor, _ limit: Int) throws(DataError) -> [Int64] {
        let blockSize = try cursor.number(in: 1...1 << 20)
        let parts = try cursor.number(in: 1...blockSize)
        let count = try cursor.number(in: 0...limit)
        var last = try cursor.zigZag()
        let partSize = blockSize / parts
        guard partSize % 8 == 0, partSize > 0 else {
            throw cursor.corrupt("invalid miniblock size \(partSize) in delta-encoded data")
        }
        var numbers = count > 0 ? [last] : []
        while numbers.count < count {
            let least = try cursor.zigZag()
            // A block lists the bit widths of all its miniblocks, but stores no data for those
            // after the last number.
            for width in try cursor.take(parts) where numbers.count < count {
                guard width <= 64 else {
                    throw cursor.corrupt("invalid bit width \(width) in delta-encoded data")
                }
                let bytes = try cursor.take(partSize / 8 * Int(width))
                let missing = count - numbers.count
                for step in unpack(bytes, width: Int(width), count: min(partSize, missing)) {
                    last = last &+ least &+ Int64(bitPattern: step)
                    numbers.append(last)
                }
            }
        }
        return numbers
    }
}
