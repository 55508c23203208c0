import KafkaText

/// The value of a column, before the conversion that its declared type selects.
package enum ColumnValue: Sendable, Equatable {
    case null
    /// A date that does not exist, such as `0000-00-00`.
    case invalidDate
    /// An integer, a year, the bits of BIT and SET, or the index of an ENUM. The binlog does not
    /// distinguish unsigned integers, so they may be sign-extended.
    case integer(Int64)
    case real(Double)
    /// A decimal number in plain notation.
    case decimal(String)
    /// Microseconds: since 1970-01-01 for dates and timestamps, or the duration of a TIME.
    case time(Int64)
    /// Binary data, or a string in the column's character set.
    case bytes(ArraySlice<UInt8>)
    /// A value that is already text.
    case text(String)
    /// A document in MySQL's binary format; see `BinaryJSON`.
    case json(ArraySlice<UInt8>)

    /// Returns a date with a time of day in microseconds, or `invalidDate`.
    package static func date(_ year: Int, _ month: Int, _ day: Int, time: Int = 0) -> ColumnValue {
        guard (0...9999).contains(year), (1...12).contains(month), (1...31).contains(day) else {
            return .invalidDate
        }
        return .time(Int64(CalendarDate.days(year, month, day) * 86_400_000_000 &+ time))
    }

    /// Reads a value of a row image.
    init(_ type: StoredType, _ reader: inout PacketReader) throws(MySQLError) {
        switch type {
        case .integer(let size): self = .integer(try reader.signed(size))
        case .float: self = .real(Double(Float(bitPattern: UInt32(try reader.unsigned(4)))))
        case .double: self = .real(Double(bitPattern: try reader.unsigned(8)))
        case .decimal(let precision, let scale):
            self = .decimal(try Self.decimal(&reader, precision: precision, scale: scale))
        case .bit(let count):
            self = .integer(Int64(bitPattern: try reader.bigEndian((count + 7) / 8)))
        case .enumeration(let size), .set(let size):
            self = .integer(Int64(bitPattern: try reader.unsigned(size)))
        case .fixed(let maxBytes), .varying(let maxBytes):
            self = .bytes(try reader.prefixed(maxBytes > 255 ? 2 : 1))
        case .blob(let prefix), .geometry(let prefix), .vector(let prefix):
            self = .bytes(try reader.prefixed(prefix))
        case .json(let prefix): self = .json(try reader.prefixed(prefix))
        case .compressed(let prefix):
            let bytes = try reader.prefixed(prefix)
            self = .bytes(bytes.isEmpty ? bytes : try BinlogDecoder.inflate(bytes))
        case .year:
            let year = Int64(try reader.byte())
            self = .integer(year == 0 ? 0 : 1900 + year)
        case .date, .time, .dateTime, .timestamp, .oldTime, .oldDateTime, .oldTimestamp:
            self = try Self.temporal(type, &reader)
        }
    }

    private static func temporal(
        _ type: StoredType, _ reader: inout PacketReader
    ) throws(MySQLError) -> ColumnValue {
        switch type {
        case .time(let digits):
            // The whole value has a bias, so that the fraction of a negative time is negative too.
            let size = (digits + 1) / 2
            let biased = Int(try reader.bigEndian(3 + size)) - 0x80_0000 << (8 * size)
            let fraction = (abs(biased) & (1 << (8 * size) - 1)) * fractionUnit(size)
            let time = clock(abs(biased) >> (8 * size)) + fraction
            return .time(Int64(biased < 0 ? -time : time))
        case .dateTime(let digits):
            let packed = Int(try reader.bigEndian(5)) & 0x7f_ffff_ffff
            let time = clock(packed & 0x1_ffff) + (try fraction(digits, &reader))
            return date(packed >> 22 / 13, packed >> 22 % 13, packed >> 17 & 31, time: time)
        case .timestamp(let digits):
            let time = Int(try reader.bigEndian(4)) * 1_000_000 + (try fraction(digits, &reader))
            return time == 0 ? .invalidDate : .time(Int64(time))
        case .oldTimestamp:
            let seconds = Int64(try reader.count(4))
            return seconds == 0 ? .invalidDate : .time(seconds * 1_000_000)
        case .oldTime: return .time(Int64(decimalClock(Int(try reader.signed(3)))))
        case .oldDateTime:
            let digits = try reader.count(8)
            let day = digits / 1_000_000
            return date(
                day / 10_000, day / 100 % 100, day % 100, time: decimalClock(digits % 1_000_000))
        default:
            let packed = try reader.count(3)
            return date(packed >> 9, packed >> 5 & 15, packed & 31)
        }
    }

    /// Returns the microseconds of hours, minutes and seconds in fields of 10, 6 and 6 bits.
    private static func clock(_ packed: Int) -> Int {
        ((packed >> 12 & 0x3ff) * 3600 + (packed >> 6 & 63) * 60 + packed & 63) * 1_000_000
    }

    /// Returns the microseconds of the decimal number `HHMMSS`.
    private static func decimalClock(_ digits: Int) -> Int {
        (digits / 10_000 * 3600 + digits / 100 % 100 * 60 + digits % 100) * 1_000_000
    }

    private static func fraction(_ digits: Int, _ reader: inout PacketReader) throws(MySQLError)
        -> Int
    {
        Int(try reader.bigEndian((digits + 1) / 2)) * fractionUnit((digits + 1) / 2)
    }

    /// Returns the microseconds in one unit of a fraction of `size` bytes.
    private static func fractionUnit(_ size: Int) -> Int {
        size == 1 ? 10_000 : size == 2 ? 100 : 1
    }

    /// Reads a DECIMAL: big-endian groups of nine digits, with the first bit inverted, and all
    /// bits inverted if it is negative.
    static func decimal(
        _ reader: inout PacketReader, precision: Int, scale: Int
    ) throws(MySQLError) -> String {
        let isNegative = (reader.next ?? 0) & 0x80 == 0
        var text: [UInt8] = isNegative ? [UInt8(ascii: "-")] : []
        text.reserveCapacity(precision + 3)
        var isFirst = true
        var skipsZeros = true
        func group(_ digits: Int) throws(MySQLError) {
            guard digits > 0 else { return }
            let size = digits == 9 ? 4 : (digits + 1) / 2
            var value = try reader.bigEndian(size)
            if isFirst { value ^= 0x80 << (8 * size - 8) }
            if isNegative { value ^= 1 << (8 * size) - 1 }
            isFirst = false
            var unit: UInt64 = 1
            for _ in 1..<digits { unit *= 10 }
            while unit > 0 {
                let digit = UInt8(value / unit % 10)
                if digit != 0 { skipsZeros = false }
                if !skipsZeros { text.append(UInt8(ascii: "0") + digit) }
                unit /= 10
            }
        }
        try group((precision - scale) % 9)
        for _ in 0..<(precision - scale) / 9 { try group(9) }
        if skipsZeros { text.append(UInt8(ascii: "0")) }
        skipsZeros = false
        if scale > 0 { text.append(UInt8(ascii: ".")) }
        for _ in 0..<scale / 9 { try group(9) }
        try group(scale % 9)
        return String(decoding: text, as: UTF8.self)
    }
}
