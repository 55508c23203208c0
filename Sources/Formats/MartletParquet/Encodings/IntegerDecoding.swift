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
                let range = try cursor.skip((width + 7) / 8)
                let number = UInt32(cursor.bytes.word(range.lowerBound, range.upperBound))
                let length = min(Int(clamping: header >> 1), missing)
                numbers += repeatElement(number, count: length)
            } else {
                // A bit-packed run has groups of eight; ignore the padding in the last one.
                let groups = min(Int(clamping: header >> 1), (missing + 7) / 8)
                guard groups > 0 else { throw cursor.corrupt("a bit-packed run has length zero") }
                let range = try cursor.skip(groups * width)
                for index in 0..<min(groups * 8, missing) {
                    numbers.append(UInt32(unpack(index, cursor.bytes, range, width: width)))
                }
            }
        }
        return numbers
    }

    /// Returns one of the bit-packed numbers in `range`, least significant bit first.
    ///
    /// - Parameter width: bits of each number, up to 64.
    @inline(__always)
    static func unpack(_ index: Int, _ bytes: [UInt8], _ range: Range<Int>, width: Int) -> UInt64 {
        let start = range.lowerBound + (index * width) >> 3
        let shift = (index * width) & 7
        var number = bytes.word(start, range.upperBound) &>> UInt64(shift)
        if shift + width > 64 { number |= UInt64(bytes[start + 8]) &<< UInt64(64 - shift) }
        return width == 64 ? number : number & ~(UInt64.max &<< UInt64(width))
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
                let range = try cursor.skip(partSize / 8 * Int(width))
                for index in 0..<min(partSize, count - numbers.count) {
                    let step = unpack(index, cursor.bytes, range, width: Int(width))
                    last = last &+ least &+ Int64(bitPattern: step)
                    numbers.append(last)
                }
            }
        }
        return numbers
    }
}
