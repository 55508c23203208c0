/// An arbitrary-precision decimal, like Java's `BigDecimal`: `unscaled` / 10^`scale`. Equality
/// includes the scale, so 1.5 does not equal 1.50.
public struct ConnectDecimal: Sendable, Hashable {
    /// The unscaled value in minimal, big-endian two's complement.
    public let unscaled: [UInt8]
    /// The number of digits after the decimal point. A negative scale adds zeros before the point.
    public let scale: Int32

    /// Creates a number from unscaled bytes, as stored in Decimal fields. Empty bytes mean zero.
    public init(unscaled: [UInt8], scale: Int32) {
        var first = 0
        while first + 1 < unscaled.count,
            unscaled[first] == (unscaled[first + 1] & 0x80 == 0 ? 0 : 0xff)
        {
            first += 1
        }
        self.unscaled = unscaled.isEmpty ? [0] : Array(unscaled[first...])
        self.scale = scale
    }

    /// Creates the number `unscaled` / 10^`scale`.
    public init(_ unscaled: Int64, scale: Int32 = 0) {
        let bytes = (0..<8).map { UInt8(truncatingIfNeeded: unscaled >> (56 - 8 * $0)) }
        self.init(unscaled: bytes, scale: scale)
    }
}
