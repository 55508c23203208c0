/// The integer encodings of Parquet and Thrift.
extension [UInt8] {
    /// Appends an unsigned varint: seven bits per byte, least significant first.
    mutating func append(variable number: UInt64) {
        var rest = number
        while rest > 0x7f {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(rest))
    }

    /// Appends a zigzag varint, in which small negative numbers are also short.
    mutating func append(zigZag number: Int64) {
        append(variable: UInt64(bitPattern: number << 1 ^ number >> 63))
    }
}
