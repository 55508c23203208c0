/// The size, counts and bounds of one column in a whole file.
package struct ParquetColumnSummary: Sendable, Equatable {
    /// The field id.
    package let id: Int?
    /// Whether the column is inside a list or a map.
    package let isRepeated: Bool
    /// The size as stored, in bytes.
    package let size: Int
    /// The number of cells, including nulls and NaN.
    package let valueCount: Int
    /// The number of nulls and empty lists.
    package let nullCount: Int
    /// Nil unless the column has floats or doubles.
    package let nanCount: Int?
    /// The exact bounds, without NaN and with -0.0 below 0.0; nil without values. Strings are
    /// bytes.
    package let minimum: ParquetValue?, maximum: ParquetValue?
}

/// The counts and the exact bounds of a column's values, in the order of the column's type.
struct ColumnStatistics {
    /// A PLAIN-encoded bound for the footer.
    typealias Bound = (bytes: [UInt8], isExact: Bool)

    private enum Order { case unsigned, text, signed, uuid }

    private let storage: PhysicalType
    private let order: Order
    private let width: Int
    /// The size of the column's pages as stored, in bytes.
    var storedSize = 0
    var valueCount = 0
    var nullCount = 0
    private var nanCount = 0
    /// The bounds of a column of numbers, as returned by `sortKey`.
    private var lowKey = Int64.max
    private var highKey = Int64.min
    /// The bounds of a column of bytes.
    private var bytes: (low: [UInt8], high: [UInt8])?

    /// The maximum length of a bound in the footer, in bytes.
    private static let boundLimit = 128

    init(_ column: ParquetLayout.Column) {
        storage = column.storage
        width = column.width
        switch column.type {
        case .decimal, .compactDecimal: order = .signed
        case .string: order = .text
        case .uuid: order = .uuid
        default: order = .unsigned
        }
    }

    /// The memory in use, in bytes.
    var size: Int { (bytes?.low.count ?? 0) + (bytes?.high.count ?? 0) }

    /// Maps the bits of a number to an integer with the same order, and back.
    private func sortKey(_ bits: Int64) -> Int64 {
        // The sign selects the mask, because a branch on it would be unpredictable.
        bits ^ (bits >> 63 & (storage == .double ? .max : storage == .float ? 0x7fff_ffff : 0))
    }

    /// Extends the bounds by the PLAIN-encoded values in `range`. Booleans take one byte each.
    mutating func extend(_ plain: [UInt8], in range: Range<Int>) {
        guard !storage.isBytes else { return extendBytes(plain, in: range) }
        var low = lowKey
        var high = highKey
        var offset = range.lowerBound
        while offset < range.upperBound {
            let bits =
                switch width {
                case 8: plain.load(Int64.self, at: offset)
                case 4: Int64(plain.load(Int32.self, at: offset))
                default: Int64(plain[offset])
                }
            if storage == .float && bits & 0x7fff_ffff > 0x7f80_0000
                || storage == .double && bits & .max > 0x7ff0_0000_0000_0000
            {
                nanCount += 1
            } else {
                low = min(low, sortKey(bits))
                high = max(high, sortKey(bits))
            }
            offset += width
        }
        lowKey = low
        highKey = high
    }

    private mutating func extendBytes(_ plain: [UInt8], in range: Range<Int>) {
        guard !range.isEmpty else { return }
        func value(at offset: Int) -> Range<Int> {
            width > 0
                ? offset..<offset + width
                : offset + 4..<offset + 4 + Int(plain.load(UInt32.self, at: offset))
        }
        var last = value(at: range.lowerBound)
        var low = last
        var high = last
        while last.upperBound < range.upperBound {
            last = value(at: last.upperBound)
            if precedes(plain, high, plain, last) {
                high = last
            } else if precedes(plain, last, plain, low) {
                low = last
            }
        }
        extendBytes(Array(plain[low]), Array(plain[high]))
    }

    private mutating func extendBytes(_ low: [UInt8], _ high: [UInt8]) {
        guard let known = bytes else {
            bytes = (low, high)
            return
        }
        bytes = (
            precedes(low, low.indices, known.low, known.low.indices) ? low : known.low,
            precedes(known.high, known.high.indices, high, high.indices) ? high : known.high
        )
    }

    @inline(__always)
    private func precedes(
        _ left: [UInt8], _ leftRange: Range<Int>, _ right: [UInt8], _ rightRange: Range<Int>
    ) -> Bool {
        order == .signed
            ? Self.isSmallerNumber(left, leftRange, right, rightRange)
            : left.compare(leftRange, right, rightRange) < 0
    }

    private static func isSmallerNumber(
        _ left: [UInt8], _ leftRange: Range<Int>, _ right: [UInt8], _ rightRange: Range<Int>
    ) -> Bool {
        let leftSign: UInt8 = !leftRange.isEmpty && left[leftRange.lowerBound] > 127 ? 255 : 0
        let rightSign: UInt8 = !rightRange.isEmpty && right[rightRange.lowerBound] > 127 ? 255 : 0
        guard leftSign == rightSign else { return leftSign > rightSign }
        // The shorter number is extended with its sign.
        for distance in stride(from: max(leftRange.count, rightRange.count), to: 0, by: -1) {
            let own = distance > leftRange.count ? leftSign : left[leftRange.upperBound - distance]
            let other =
                distance > rightRange.count ? rightSign : right[rightRange.upperBound - distance]
            if own != other { return own < other }
        }
        return false
    }

    /// Adds the statistics of another chunk of the column.
    mutating func merge(_ other: Self) {
        storedSize += other.storedSize
        valueCount += other.valueCount
        nullCount += other.nullCount
        nanCount += other.nanCount
        lowKey = min(lowKey, other.lowKey)
        highKey = max(highKey, other.highKey)
        if let bounds = other.bytes { extendBytes(bounds.low, bounds.high) }
    }

    // MARK: Results

    func summary(of column: ParquetLayout.Column) -> ParquetColumnSummary {
        func value(_ key: Int64, _ bytes: [UInt8]?) -> ParquetValue? {
            lowKey <= highKey ? storage.value(sortKey(key)) : bytes.map { .bytes($0) }
        }
        return ParquetColumnSummary(
            id: column.id, isRepeated: column.repetition > 0, size: storedSize,
            valueCount: valueCount, nullCount: nullCount,
            nanCount: storage == .float || storage == .double ? nanCount : nil,
            minimum: value(lowKey, bytes?.low), maximum: value(highKey, bytes?.high))
    }

    /// The bounds for the footer; nil if there are none that every reader can rely on.
    var footerBounds: (minimum: Bound, maximum: Bound)? {
        // Iceberg's Java library compares UUIDs as signed numbers, and would skip matching rows.
        guard order != .uuid else { return nil }
        if let (low, high) = bytes {
            guard let minimum = shortened(low, isUpper: false),
                let maximum = shortened(high, isUpper: true)
            else { return nil }
            return (minimum, maximum)
        }
        // Spark and DuckDB sort NaN above all numbers, so bounds without it would hide rows.
        guard lowKey <= highKey, nanCount == 0 else { return nil }
        func bound(_ key: Int64) -> Bound {
            var bytes: [UInt8] = []
            bytes.append(fixed: sortKey(key))
            return (Array(bytes.prefix(width)), true)
        }
        guard storage == .float || storage == .double else {
            return (bound(lowKey), bound(highKey))
        }
        // The format requires -0.0, whose key is -1, as a minimum, and 0.0 as a maximum.
        return (bound(lowKey == 0 ? -1 : lowKey), bound(highKey == -1 ? 0 : highKey))
    }

    /// Truncates a long bound. A string stays valid UTF-8.
    private func shortened(_ value: [UInt8], isUpper: Bool) -> Bound? {
        guard value.count > Self.boundLimit else { return (value, true) }
        guard order != .signed, width == 0 else { return nil }
        for end in (1...Self.boundLimit).reversed() {
            if order == .text, value[end] & 0xc0 == 0x80 { continue }
            guard isUpper else { return (Array(value[..<end]), false) }
            let last = value[end - 1]
            if order == .text ? last != 0x7f && last < 0xbf : last < 0xff {
                return (value[..<(end - 1)] + [last + 1], false)
            }
        }
        return nil
    }
}
