import ChangeCapture
import ConnectCore
import PostgresWire

/// The types of dates, times and intervals.
extension ColumnType {
    /// Returns the type with this name in `pg_type`.
    static func time(_ name: String, _ modifier: Int32, _ options: TypeOptions) -> ColumnType {
        let precision = modifier < 0 ? 6 : Int(modifier)
        switch name {
        case "date": return ColumnType(options.modes.date) { days($0) }
        case "time": return ColumnType(options.modes.time(precision: precision)) { ofDay($0) }
        case "timestamp":
            var type = ColumnType(options.modes.timestamp(precision: precision)) { instant($0) }
            guard options.modes.times == .nanoseconds else { return type }
            let finite = type.read
            type.read = { text throws(DataError) in
                guard isInfinite(text) else { return try finite(text) }
                return .int64(text.first == UInt8(ascii: "-") ? .min : .max)
            }
            return type
        case "timetz":
            return ColumnType(SemanticTypes.time("ZonedTime", .string), zero: "00:00:00Z") {
                var reader = TimeText($0)
                let time = reader.time() - reader.zone()
                let day = ISOTime.microsecondsPerDay
                return .string(ISOTime.text(ofDay: (time % day + day) % day, digits: nil) + "Z")
            }
        case "timestamptz":
            let schema = SemanticTypes.time("ZonedTimestamp", .string)
            return ColumnType(schema, zero: "1970-01-01T00:00:00Z") {
                .string(zoned($0, precision))
            }
        default: return interval(options.intervals)
        }
    }

    private static func interval(_ mode: TypeOptions.Intervals) -> ColumnType {
        if mode == .string {
            return ColumnType(SemanticTypes.time("Interval", .string), zero: "P0Y0M0DT0H0M0S") {
                var reader = TimeText($0)
                return .string(reader.intervalText())
            }
        }
        return ColumnType(SemanticTypes.time("MicroDuration", .int64), zero: .int64(0)) {
            var reader = TimeText($0)
            return .int64(reader.interval())
        }
    }

    /// Returns whether a date or timestamp is `infinity` or `-infinity`.
    static func isInfinite(_ text: ArraySlice<UInt8>) -> Bool {
        text.last == UInt8(ascii: "y")
    }

    /// Parses a date to days since 1970. Infinite dates map to the same values as in Debezium.
    static func days(_ text: ArraySlice<UInt8>) -> Int32 {
        if isInfinite(text) { return text.first == UInt8(ascii: "-") ? -625_821_272 : -622_191_234 }
        var reader = TimeText(text)
        return Int32(truncatingIfNeeded: reader.epochDay())
    }

    /// Parses a time to µs since midnight.
    static func ofDay(_ text: ArraySlice<UInt8>) -> Int64 {
        var reader = TimeText(text)
        return reader.time()
    }

    /// Parses a timestamp to µs since 1970. Infinite ones map to the same values as in PostgreSQL's
    /// JDBC driver.
    static func instant(_ text: ArraySlice<UInt8>) -> Int64 {
        if isInfinite(text) {
            return text.first == UInt8(ascii: "-")
                ? InfiniteTimestamp.negative : InfiniteTimestamp.positive
        }
        var reader = TimeText(text)
        let days = reader.epochDay()
        return days &* ISOTime.microsecondsPerDay &+ reader.time()
    }

    private static func zoned(_ text: ArraySlice<UInt8>, _ digits: Int) -> String {
        if isInfinite(text) { return String(decoding: text, as: UTF8.self) }
        var reader = TimeText(text)
        let day = reader.epochDay()
        return ISOTime.text(epochDay: day, ofDay: reader.time(), digits: digits > 0 ? digits : nil)
    }
}

/// The formatter for dates and times, which the JDBC connectors use too.
typealias ISOTime = ChangeCapture.ISOTime
