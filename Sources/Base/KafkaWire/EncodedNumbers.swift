/// The reason why bytes are not a valid varint.
@usableFromInline package enum VarintError: String, Error {
    case truncated = "a number is truncated"
    case tooLarge = "a number exceeds 64 bits"
}

/// The numbers that Avro and Protobuf encode alike.
extension [UInt8] {
    /// Reads an unsigned varint that ends before `end`, and moves `position` past it. Padding with
    /// zeros is accepted up to the maximum of 10 bytes.
    @inlinable @inline(__always)
    package func varint(at position: inout Int, end: Int) throws(VarintError) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while position < end {
            let byte = self[position]
            position &+= 1
            guard shift < 63 || byte < 2 else { throw .tooLarge }
            value |= UInt64(byte & 0x7f) &<< shift
            if byte < 0x80 { return value }
            shift &+= 7
        }
        throw .truncated
    }

    /// Returns the little-endian number at `position`. All of its bytes must exist.
    @inlinable @inline(__always)
    package func littleEndian<Number: FixedWidthInteger & BitwiseCopyable>(at position: Int)
        -> Number
    {
        // Safe because the load checks its bounds, and every bit pattern is a valid integer.
        let bits = unsafe span.bytes.unsafeLoadUnaligned(fromByteOffset: position, as: Number.self)
        return Number(littleEndian: bits)
    }
}

extension Int64 {
    /// Decodes a zigzag number, in which the lowest bit is the sign.
    @inlinable @inline(__always) package init(zigZag bits: UInt64) {
        self = Int64(bitPattern: bits >> 1) ^ -Int64(bits & 1)
    }
}
