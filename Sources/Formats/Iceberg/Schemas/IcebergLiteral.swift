import KafkaText

/// A primitive value that is not null.
///
/// Values are ordered as Iceberg orders them: bytes are unsigned, -0 is less than 0, and NaN equals
/// itself and comes last.
package enum IcebergLiteral: Sendable {
    case boolean(Bool)
    /// An int or long, a date in days, or a time or timestamp in microseconds.
    case integer(Int64)
    /// A float or double.
    case real(Double)
    /// The unscaled value of a decimal.
    case decimal(Int128)
    /// A string in UTF-8, a UUID in big-endian order, or a fixed or binary value.
    case bytes([UInt8])

    /// Parses the single-value binary form. A long or double may have the width of an int or float,
    /// because files keep their bounds when a column is promoted.
    package init(bytes: [UInt8], type: IcebergType) throws(DataError) {
        let bits = bytes.prefix(8).reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        switch (type, bytes.count) {
        case (.boolean, 1): self = .boolean(bits != 0)
        case (.int, 4), (.date, 4), (.long, 4):
            self = .integer(Int64(Int32(truncatingIfNeeded: bits)))
        case (.long, 8), (.time, 8), (.timestamp, 8), (.timestamptz, 8):
            self = .integer(Int64(bitPattern: bits))
        case (.float, 4), (.double, 4): self = .real(Double(Float(bitPattern: UInt32(bits))))
        case (.double, 8): self = .real(Double(bitPattern: bits))
        case (.decimal, 1...16):
            self = .decimal(bytes.reduce(bytes[0] < 0x80 ? 0 : -1) { $0 << 8 | Int128($1) })
        case (.string, _), (.binary, _), (.fixed, _), (.uuid, 16): self = .bytes(bytes)
        default: throw DataError("\(bytes.count) bytes are not a valid value of type \(type)")
        }
    }

    /// Returns the single-value binary form.
    package func bytes(as type: IcebergType) -> [UInt8] {
        func little(_ bits: some FixedWidthInteger, _ count: Int) -> [UInt8] {
            (0..<count).map { UInt8(truncatingIfNeeded: bits >> (8 * $0)) }
        }
        return switch self {
        case .boolean(let value): [value ? 1 : 0]
        case .integer(let value): little(value, type == .int || type == .date ? 4 : 8)
        case .real(let value):
            type == .float ? little(Float(value).bitPattern, 4) : little(value.bitPattern, 8)
        case .decimal(let value): little(value, value.minimalWidth).reversed()
        case .bytes(let bytes): bytes
        }
    }

    /// Returns the lower bound for a manifest, given the least value or a longer prefix of it than
    /// `length`. Strings are cut to `length` code points, and binary values to `length` bytes.
    ///
    /// - Returns: nil for NaN and for invalid UTF-8.
    package func lowerBound(as type: IcebergType, length: Int = 16) -> [UInt8]? {
        guard case .bytes(let whole) = self else { return isNaN ? nil : bytes(as: type) }
        let cut = Array(whole.prefix(whole.span.truncatedCount(to: length, as: type)))
        return type == .string && String(validating: cut, as: UTF8.self) == nil ? nil : cut
    }

    /// Returns the upper bound for a manifest; see `lowerBound`. A value that is cut is then
    /// incremented, and the result is nil if that is impossible.
    package func upperBound(as type: IcebergType, length: Int = 16) -> [UInt8]? {
        guard var cut = lowerBound(as: type, length: length) else { return nil }
        guard case .bytes(let whole) = self, cut.count < whole.count else { return cut }
        if type == .binary {
            while let last = cut.popLast() { if last < 0xff { return cut + [last + 1] } }
            return nil
        }
        var scalars = Array(String(decoding: cut, as: UTF8.self).unicodeScalars)
        while let last = scalars.popLast() {
            // The code points after U+D7FF are surrogates, which UTF-8 cannot encode.
            guard let next = Unicode.Scalar(last.value == 0xd7ff ? 0xe000 : last.value + 1) else {
                continue
            }
            return (scalars + [next]).flatMap(\.utf8)
        }
        return nil
    }

    /// Whether the value is a floating-point NaN.
    var isNaN: Bool { if case .real(let value) = self { value.isNaN } else { false } }

    /// Returns whether a manifest can store the value as this type.
    func fits(_ type: IcebergType) -> Bool {
        switch (self, type) {
        case (.integer(let value), .int), (.integer(let value), .date): Int32(exactly: value) != nil
        case (.decimal(let value), .decimal(let precision, _)):
            value.minimalWidth <= IcebergType.decimalWidth(precision: precision)
        case (.bytes(let bytes), .fixed(let length)): bytes.count == length
        case (.bytes(let bytes), .uuid): bytes.count == 16
        case (.boolean, .boolean), (.real, .float), (.real, .double), (.bytes, .string),
            (.bytes, .binary), (.integer, .long), (.integer, .time), (.integer, .timestamp),
            (.integer, .timestamptz):
            true
        default: false
        }
    }
}

extension IcebergLiteral: Hashable, Comparable {
    /// The case, and a number that orders its values unless they are bytes.
    private var key: (kind: UInt8, number: Int128) {
        switch self {
        case .boolean(let value): return (0, value ? 1 : 0)
        case .integer(let value): return (1, Int128(value))
        case .real(let value):
            let bits = value.isNaN ? .max : Int64(bitPattern: value.bitPattern)
            return (2, Int128(bits < 0 ? bits ^ .max : bits))
        case .decimal(let value): return (3, value)
        case .bytes: return (4, 0)
        }
    }

    package static func == (a: Self, b: Self) -> Bool {
        if case .bytes(let a) = a, case .bytes(let b) = b { a == b } else { a.key == b.key }
    }

    package static func < (a: Self, b: Self) -> Bool {
        guard case .bytes(let a) = a, case .bytes(let b) = b else { return a.key < b.key }
        return a.lexicographicallyPrecedes(b)
    }

    package func hash(into hasher: inout Hasher) {
        if case .bytes(let bytes) = self {
            hasher.combine(bytes)
        } else {
            hasher.combine(key.number)
        }
    }
}

extension Int128 {
    /// The fewest bytes that hold the number in two's complement.
    var minimalWidth: Int { (128 - (self < 0 ? ~self : self).leadingZeroBitCount) / 8 + 1 }
}

extension Span<UInt8> {
    /// Returns the byte count of a string's first `length` code points, or of a binary value's
    /// first `length` bytes. Values of other types are never cut.
    func truncatedCount(to length: Int, as type: IcebergType) -> Int {
        if case .binary = type { return Swift.min(count, length) }
        guard case .string = type, count > length else { return count }
        var left = length
        for index in indices where self[index] & 0xc0 != 0x80 {
            if left == 0 { return index }
            left -= 1
        }
        return count
    }
}
