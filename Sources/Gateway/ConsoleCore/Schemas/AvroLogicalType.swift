import ConnectCore
import KafkaText

/// An Avro logical type, which converts between its underlying value and a readable one. Kafka
/// Connect's and Debezium's type names count as logical types too.
enum AvroLogicalType: Equatable {
    /// `size` is that of a fixed type, and nil for bytes.
    case decimal(precision: Int?, scale: Int, size: Int?)
    /// Debezium's record of a scale and an unscaled value, for a column without a fixed scale.
    case variableScaleDecimal
    case date
    case time(unitsPerSecond: Int64)
    case timestamp(unitsPerSecond: Int64, isLocal: Bool)
    /// A UUID in a fixed type of 16 bytes. One in a string needs no conversion.
    case uuid

    /// The largest decimal in bytes, and the largest scale. Converting takes quadratic time.
    static let maxDecimalBytes = 256
    /// The seconds since 1970 of the years 1 to 9999, which ISO 8601 writes with four digits.
    private static let seconds: ClosedRange<Int64> = -62_135_596_800...253_402_300_799

    private static let integers: [String: AvroLogicalType] = [
        "int date": .date, "int time-millis": .time(unitsPerSecond: 1000),
        "long time-micros": .time(unitsPerSecond: 1_000_000),
        "long timestamp-millis": .timestamp(unitsPerSecond: 1000, isLocal: false),
        "long timestamp-micros": .timestamp(unitsPerSecond: 1_000_000, isLocal: false),
        "long timestamp-nanos": .timestamp(unitsPerSecond: 1_000_000_000, isLocal: false),
        "long local-timestamp-millis": .timestamp(unitsPerSecond: 1000, isLocal: true),
        "long local-timestamp-micros": .timestamp(unitsPerSecond: 1_000_000, isLocal: true),
        "long local-timestamp-nanos": .timestamp(unitsPerSecond: 1_000_000_000, isLocal: true),
        "int io.debezium.time.Date": .date,
        "int io.debezium.time.Time": .time(unitsPerSecond: 1000),
        "long io.debezium.time.MicroTime": .time(unitsPerSecond: 1_000_000),
        "long io.debezium.time.Timestamp": .timestamp(unitsPerSecond: 1000, isLocal: true),
        "long io.debezium.time.MicroTimestamp": .timestamp(
            unitsPerSecond: 1_000_000, isLocal: true),
    ]

    /// Returns nil if the attributes name no logical type that is valid for `type`, which Avro's
    /// specification requires readers to ignore.
    init?(_ attributes: JSONObject, on type: String, size: Int? = nil) {
        guard let name = (attributes["logicalType"] ?? attributes["connect.name"])?.string else {
            return nil
        }
        // This runs for every value, and no known name is longer.
        guard name.utf8.count <= 64 else { return nil }
        switch (name, type) {
        case ("decimal", "bytes"), ("decimal", "fixed"):
            let scale = attributes["scale"]?.integer ?? 0
            guard 0...Self.maxDecimalBytes ~= scale, size ?? 0 <= Self.maxDecimalBytes else {
                return nil
            }
            self = .decimal(precision: attributes["precision"]?.integer, scale: scale, size: size)
        case ("uuid", "fixed") where size == 16: self = .uuid
        default:
            guard let known = Self.integers["\(type) \(name)"] else { return nil }
            self = known
        }
    }

    // MARK: Reading

    /// Returns the readable form of a decoded value, or nil if it is out of range.
    func readable(_ value: JSONValue) -> JSONValue? {
        switch self {
        case .decimal(_, let scale, _):
            guard let bytes = value.avroBytes, bytes.count <= Self.maxDecimalBytes else {
                return nil
            }
            return .number(Self.text(ConnectDecimal(unscaled: bytes, scale: 0), scale))
        case .variableScaleDecimal:
            guard let scale = value["scale"]?.integer, 0...Self.maxDecimalBytes ~= scale,
                let unscaled = value["value"]
            else { return nil }
            return Self.decimal(precision: nil, scale: scale, size: nil).readable(unscaled)
        case .uuid: return value.avroBytes.map { .string(Hex.uuid($0)) }
        case .date:
            guard let days = value.int64.flatMap(Int32.init(exactly:)) else { return nil }
            return Self.text(Int64(days) * 86_400, per: 1).map { .string(String($0.prefix(10))) }
        case .time(let units):
            guard let count = value.int64, 0..<86_400 * units ~= count else { return nil }
            return Self.text(count, per: units).map { .string(String($0.dropFirst(11).dropLast())) }
        case .timestamp(let units, let isLocal):
            return value.int64.flatMap { Self.text($0, per: units) }
                .map { .string(isLocal ? String($0.dropLast()) : $0) }
        }
    }

    private static func text(_ unscaled: ConnectDecimal, _ scale: Int) -> String {
        let digits = String(unscaled.description.drop { $0 == "-" }).zeroPadded(to: scale + 1)
        let fraction = scale == 0 ? "" : ".\(digits.suffix(scale))"
        return "\(unscaled.isNegative ? "-" : "")\(digits.dropLast(scale))\(fraction)"
    }

    private static func text(_ count: Int64, per units: Int64) -> String? {
        var (whole, part) = count.quotientAndRemainder(dividingBy: units)
        if part < 0 {
            whole -= 1
            part += units
        }
        guard seconds.contains(whole) else { return nil }
        return ISOInstant(seconds: whole, nanoseconds: Int32(part * (1_000_000_000 / units))).text()
    }

    // MARK: Writing

    /// Returns the underlying value of a readable one. A date or time may also be its number.
    ///
    /// - Throws: `DataError` if the value is malformed or would lose precision.
    func underlying(_ value: JSONValue) throws(DataError) -> JSONValue {
        switch self {
        case .decimal(let precision, let scale, let size):
            return .avroBytes(try Self.unscaled(value, precision, scale, size))
        case .variableScaleDecimal:
            let scale = min(Self.scale(of: value.string ?? value.description), Self.maxDecimalBytes)
            let unscaled = try Self.unscaled(value, nil, scale, nil)
            return ["scale": .integer(scale), "value": .avroBytes(unscaled)]
        case .uuid:
            guard let text = value.string, text.utf8.count == 36,
                let bytes = Hex.decode(text.utf8.filter { $0 != UInt8(ascii: "-") }),
                bytes.count == 16
            else { throw DataError("\(value) is not a valid UUID") }
            return .avroBytes(bytes)
        case .date:
            guard let text = value.string else { return value }
            guard let day = ISOInstant(text + "T00:00:00Z", .utc) else {
                throw DataError("\(value) is not a valid date; expected a form like 2025-03-31")
            }
            return .integer(day.seconds / 86_400)
        case .time(let units):
            guard let text = value.string else { return value }
            return try Self.count("1970-01-01T\(text)Z", per: units, of: value, like: "14:30:00")
        case .timestamp(let units, let isLocal):
            guard let text = value.string else { return value }
            let example = "2025-03-31T14:30:00" + (isLocal ? "" : "Z")
            return try Self.count(isLocal ? text + "Z" : text, per: units, of: value, like: example)
        }
    }

    private static func count(
        _ text: String, per units: Int64, of value: JSONValue, like example: String
    ) throws(DataError) -> JSONValue {
        // The RFC 3339 parser turns February 30 into March 2, so check the date on its own.
        guard let time = ISOInstant(text, .rfc3339),
            ISOInstant(text.prefix(10) + "T00:00:00Z", .utc) != nil
        else { throw DataError("\(value) is not a valid time; expected a form like \(example)") }
        let step = 1_000_000_000 / units
        let total = Int128(time.seconds) * Int128(units) + Int128(Int64(time.nanoseconds) / step)
        guard Int64(time.nanoseconds) % step == 0, let count = Int64(exactly: total) else {
            throw DataError("\(value) does not fit a type with \(units) units per second")
        }
        return .integer(count)
    }

    /// Returns the number of decimal places in `text`, including trailing zeros.
    private static func scale(of text: String) -> Int {
        let fraction = text.utf8.drop { $0 != UInt8(ascii: ".") }.dropFirst()
        let written = fraction.allSatisfy(\.isDigit) ? fraction.count : 0
        return max(written, ExactNumber(text.utf8).map { $0.digits.count - $0.exponent } ?? 0)
    }

    private static func unscaled(
        _ value: JSONValue, _ precision: Int?, _ scale: Int, _ size: Int?
    ) throws(DataError) -> [UInt8] {
        guard let number = ExactNumber((value.string ?? value.description).utf8) else {
            throw DataError("\(value) is not a valid decimal")
        }
        let length = number.sign == 0 ? 0 : number.exponent + scale
        guard length >= number.digits.count else {
            throw DataError("\(value) has more than the \(scale) decimal places of its type")
        }
        let limit = min(precision ?? .max, 2 * maxDecimalBytes)
        guard length <= limit else {
            throw DataError("\(value) has more than the \(limit) digits of its type")
        }
        let digits =
            (number.sign < 0 ? "-0" : "0") + String(decoding: number.digits, as: UTF8.self)
            + String(repeating: "0", count: length - number.digits.count)
        guard let bytes = ConnectDecimal(digits)?.unscaled, bytes.count <= size ?? .max else {
            throw DataError("\(value) does not fit the size of its type")
        }
        let padding = (size ?? bytes.count) - bytes.count
        return [UInt8](repeating: number.sign < 0 ? 0xFF : 0, count: padding) + bytes
    }
}

extension JSONValue {
    /// The bytes of a string in Avro's JSON encoding, which has one character for each byte.
    var avroBytes: [UInt8]? {
        guard let scalars = string?.unicodeScalars, scalars.allSatisfy({ $0.value < 0x100 }) else {
            return nil
        }
        return scalars.map { UInt8($0.value) }
    }

    /// Returns bytes in Avro's JSON encoding.
    static func avroBytes(_ bytes: [UInt8]) -> JSONValue {
        .string(String(String.UnicodeScalarView(bytes.map { Unicode.Scalar($0) })))
    }
}
