import KafkaText

/// A function from a column's value to a partition value.
package enum IcebergTransform: Hashable, Sendable, CustomStringConvertible {
    case identity, year, month, day, hour, void
    /// A hash, modulo a positive number of buckets.
    case bucket(Int)
    /// Rounds down to a multiple of a positive width, or keeps a prefix of that length.
    case truncate(Int)
    /// A transform of a later specification, which metadata must preserve.
    case unknown(String)

    private static let microsecondsPerHour: Int64 = 3_600_000_000

    /// Parses the name in table metadata.
    package init(_ text: String) {
        let name = text.lowercased()
        func width(_ prefix: String) -> Int? {
            name.numbers(after: prefix, before: "]").flatMap { $0.count == 1 ? $0[0] : nil }
        }
        let simple: [Self] = [.identity, .year, .month, .day, .hour, .void]
        self =
            simple.first { $0.description == name } ?? width("bucket[").map(Self.bucket)
            ?? width("truncate[").map(Self.truncate) ?? .unknown(text)
    }

    /// The name in table metadata.
    package var description: String {
        switch self {
        case .identity: "identity"
        case .year: "year"
        case .month: "month"
        case .day: "day"
        case .hour: "hour"
        case .void: "void"
        case .bucket(let count): "bucket[\(count)]"
        case .truncate(let width): "truncate[\(width)]"
        case .unknown(let text): text
        }
    }

    /// Returns the type of the partition values, or nil if the transform is unknown or does not
    /// apply to `source`.
    package func resultType(of source: IcebergType) -> IcebergType? {
        guard source.isPrimitive else { return nil }
        switch (self, source) {
        case (.identity, _), (.void, _): return source
        case (.bucket, .boolean), (.bucket, .float), (.bucket, .double): return nil
        case (.bucket(1...), _), (.hour, .timestamp), (.hour, .timestamptz): return .int
        case (.truncate(1...), .int), (.truncate(1...), .long), (.truncate(1...), .decimal),
            (.truncate(1...), .string), (.truncate(1...), .binary):
            return source
        case (_, .date), (_, .timestamp), (_, .timestamptz):
            return self == .day ? .date : self == .year || self == .month ? .int : nil
        default: return nil
        }
    }

    /// Returns the partition value, which is nil for null and if the transform does not apply. Only
    /// the truncation of bytes allocates memory.
    package func apply(_ value: IcebergLiteral?, of type: IcebergType) -> IcebergLiteral? {
        switch (self, value) {
        case (.identity, _): return value
        case (_, .bytes(let bytes)): return apply(bytes.span, of: type)
        case (.bucket(let count), .integer(let number)):
            return Self.bucket(of: 8, among: count) {
                UInt8(truncatingIfNeeded: number >> (8 * $0))
            }
        case (.bucket(let count), .decimal(let number)):
            let width = number.minimalWidth
            return Self.bucket(of: width, among: count) {
                UInt8(truncatingIfNeeded: number >> (8 * (width - 1 - $0)))
            }
        case (.truncate(let width), .integer(let number)) where width > 0:
            // Java's result wraps around at the least value of the type.
            let result = number.flooredQuotient(Int64(width)) &* Int64(width)
            if case .int = type { return .integer(Int64(Int32(truncatingIfNeeded: result))) }
            return .integer(result)
        case (.truncate(let width), .decimal(let number)) where width > 0:
            return .decimal(number.flooredQuotient(Int128(width)) &* Int128(width))
        case (_, .integer(let number)):
            return period(of: number, type).map { .integer(Int64(Int32(truncatingIfNeeded: $0))) }
        default: return nil
        }
    }

    /// Returns the partition value of a string, UUID, fixed or binary value.
    package func apply(_ bytes: Span<UInt8>, of type: IcebergType) -> IcebergLiteral? {
        switch self {
        case .identity: .bytes(bytes.copied)
        case .bucket(let count): Self.bucket(of: bytes.count, among: count) { bytes[$0] }
        case .truncate(let width) where width > 0:
            .bytes(bytes.extracting(first: bytes.truncatedCount(to: width, as: type)).copied)
        default: nil
        }
    }

    /// Returns the whole years, months, days or hours since 1970 in UTC, rounded down.
    private func period(of number: Int64, _ type: IcebergType) -> Int64? {
        let days: Int64
        switch type {
        case .date: days = Int64(Int32(truncatingIfNeeded: number))
        case .timestamp, .timestamptz:
            if case .hour = self { return number.flooredQuotient(Self.microsecondsPerHour) }
            days = number.flooredQuotient(24 * Self.microsecondsPerHour)
        default: return nil
        }
        switch self {
        case .day: return days
        case .year: return Int64(CalendarDate(epochDay: Int(days)).year - 1970)
        case .month:
            let date = CalendarDate(epochDay: Int(days))
            return Int64((date.year - 1970) * 12 + date.month - 1)
        default: return nil
        }
    }

    /// Returns the bucket of `length` bytes, by their 32-bit Murmur3 hash with seed 0.
    @inline(__always)
    private static func bucket(of length: Int, among count: Int, _ byte: (Int) -> UInt8)
        -> IcebergLiteral?
    {
        guard count > 0 else { return nil }
        var hash: UInt32 = 0
        for start in stride(from: 0, to: length, by: 4) {
            var word: UInt32 = 0
            for index in 0..<min(4, length - start) {
                word |= UInt32(byte(start + index)) &<< UInt32(8 * index)
            }
            word &*= 0xcc9e_2d51
            hash ^= (word << 15 | word >> 17) &* 0x1b87_3593
            if length - start >= 4 { hash = (hash << 13 | hash >> 19) &* 5 &+ 0xe654_6b64 }
        }
        hash ^= UInt32(truncatingIfNeeded: length)
        hash = (hash ^ hash >> 16) &* 0x85eb_ca6b
        hash = (hash ^ hash >> 13) &* 0xc2b2_ae35
        return .integer(Int64((hash ^ hash >> 16) & 0x7fff_ffff) % Int64(count))
    }

    /// Returns a partition value for people to read, such as `2026-12-31`. It is not escaped.
    package func text(of result: IcebergLiteral?, source: IcebergType) -> String {
        let type = resultType(of: source) ?? source
        switch (result, type) {
        case (nil, _): return "null"
        case (.boolean(let value), _): return "\(value)"
        case (.real(let value), _): return "\(value)"
        case (.integer(let number), .int), (.integer(let number), .date):
            return text(ofInt: Int(Int32(truncatingIfNeeded: number)), isDate: type == .date)
        case (.integer(let number), _): return "\(number)"
        case (.decimal(let number), .decimal(_, let scale)) where scale > 0:
            return "\(number)E-\(scale)"
        case (.decimal(let number), _): return "\(number)"
        case (.bytes(let bytes), .string): return String(decoding: bytes, as: UTF8.self)
        case (.bytes(let bytes), _): return Hex.encode(bytes)
        }
    }

    private func text(ofInt number: Int, isDate: Bool) -> String {
        func joined(_ parts: Int...) -> String {
            parts.map { (0...9).contains($0) ? "0\($0)" : "\($0)" }.joined(separator: "-")
        }
        let years = number.flooredQuotient(12)
        let days = number.flooredQuotient(24)
        let date = CalendarDate(epochDay: isDate ? number : days)
        return switch self {
        case .year: joined(1970 + number)
        case .month: joined(1970 + years, number - 12 * years + 1)
        case .hour: joined(date.year, date.month, date.day, number - 24 * days)
        default: isDate ? joined(date.year, date.month, date.day) : "\(number)"
        }
    }
}

extension SignedInteger {
    /// Divides by a positive number, rounding down.
    fileprivate func flooredQuotient(_ divisor: Self) -> Self {
        self / divisor - (self % divisor < 0 ? 1 : 0)
    }
}
