import ConnectCore
import KafkaText
import MartletConnect

/// Maps Connect values to PostgreSQL's text format, and schemas to column types.
enum SQLText {
    /// The time zone in which dates and times are written.
    struct Zones: Sendable {
        let zone: TimeZoneOffsets
        /// Whether the time zone also applies to DATE values; if false, they are written in UTC.
        let appliesToDates: Bool
    }

    /// Returns a value in PostgreSQL's text format, or nil for null.
    static func value(
        _ value: ConnectValue, _ schema: ConnectSchema, _ zones: Zones
    ) throws(DataError) -> [UInt8]? {
        switch value {
        case .null: return nil
        case .boolean(let value): return Array((value ? "t" : "f").utf8)
        case .int8, .int16, .int32, .int64: return Array("\(value.integer ?? 0)".utf8)
        case .float32(let value): return number(Double(value), "\(value)")
        case .float64(let value): return number(value, "\(value)")
        case .string(let value): return Array(value.utf8)
        case .bytes(let value):
            var text = Array("\\x".utf8)
            Hex.encode(value, into: &text)
            return text
        case .decimal(let value): return Array("\(value)".utf8)
        case .date(let milliseconds): return Array(time(milliseconds, schema, zones).utf8)
        case .array(let elements):
            let items = try elementSchema(of: schema)
            var text = [UInt8(ascii: "{")]
            for element in elements {
                if text.count > 1 { text.append(UInt8(ascii: ",")) }
                text += try quoted(Self.value(element, items, zones))
            }
            return text + [UInt8(ascii: "}")]
        case .map, .struct: throw unsupported(schema)
        }
    }

    private static func elementSchema(of array: ConnectSchema) throws(DataError) -> ConnectSchema {
        if let schema = array.valueSchema { return schema }
        throw DataError("cannot write an array that has no element schema")
    }

    private static func unsupported(_ schema: ConnectSchema) -> DataError {
        DataError(
            "a field of type \(schema.type.rawValue) has no SQL column type; flatten it with a "
                + "transform")
    }

    private static func number(_ value: Double, _ text: String) -> [UInt8] {
        let text =
            value.isNaN
            ? "NaN"
            : value == .infinity
                ? "Infinity"
                : value == -.infinity ? "-Infinity" : text
        return Array(text.utf8)
    }

    private static func quoted(_ element: [UInt8]?) -> [UInt8] {
        guard let element else { return Array("NULL".utf8) }
        var text = [UInt8(ascii: "\"")]
        for byte in element {
            if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") {
                text.append(UInt8(ascii: "\\"))
            }
            text.append(byte)
        }
        return text + [UInt8(ascii: "\"")]
    }

    /// Formats a date, time or timestamp in the configured time zone. Times include the UTC offset,
    /// which columns without a time zone ignore.
    private static func time(_ instant: Int64, _ schema: ConnectSchema, _ zones: Zones) -> String {
        let isUTC = schema.logicalType == .date && !zones.appliesToDates
        let offset = isUTC ? 0 : zones.zone.local(microseconds: instant &* 1000).offset
        let milliseconds = instant &+ offset / 1000
        let offsetText =
            offset == 0
            ? "" : (offset < 0 ? "-" : "+") + ISOTime.text(ofDay: abs(offset), digits: 0)
        let day: Int64 = 86_400_000
        let rest = ((milliseconds % day) + day) % day
        let date = CalendarDate(epochDay: Int((milliseconds - rest) / day))
        let year = date.year > 0 ? date.year : 1 - date.year
        let suffix = date.year > 0 ? "" : " BC"
        let dateText = ISOTime.text(year: year, month: date.month, day: date.day)
        let timeText = ISOTime.text(ofDay: rest * 1000, digits: 3) + offsetText
        switch schema.logicalType {
        case .date?: return dateText.drop { $0 == "+" } + suffix
        case .time?: return timeText
        default: return dateText.drop { $0 == "+" } + " " + timeText + suffix
        }
    }

    /// Returns the column type for a schema.
    static func type(_ schema: ConnectSchema) throws(DataError) -> String {
        switch schema.logicalType {
        case .decimal?: return "DECIMAL"
        case .date?: return "DATE"
        case .time?: return "TIME"
        case .timestamp?: return "TIMESTAMP"
        case nil: break
        }
        switch schema.type {
        case .int8, .int16: return "SMALLINT"
        case .int32: return "INT"
        case .int64: return "BIGINT"
        case .float32: return "REAL"
        case .float64: return "DOUBLE PRECISION"
        case .boolean: return "BOOLEAN"
        case .string: return "TEXT"
        case .bytes: return "BYTEA"
        case .array:
            return try type(elementSchema(of: schema)) + "[]"
        case .map, .struct: throw unsupported(schema)
        }
    }
}
