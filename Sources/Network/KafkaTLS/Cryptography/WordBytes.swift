extension FixedWidthInteger where Self: UnsignedInteger {
    /// Reads a number from as many leading bytes as the type has, or from all if there are fewer.
    init(bigEndianBytes bytes: ArraySlice<UInt8>) {
        self = bytes.prefix(Self.bitWidth / 8).reduce(0) { $0 << 8 | Self($1) }
    }

    /// The bytes, starting with the most significant.
    var bigEndianBytes: [UInt8] { withUnsafeBytes(of: bigEndian) { Array($0) } }

    /// - Parameter count: from 0 to the width of the type.
    func rotatedRight(by count: Int) -> Self { self >> count | self << (Self.bitWidth - count) }
}
