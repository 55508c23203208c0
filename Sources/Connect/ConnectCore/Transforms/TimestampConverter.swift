import KafkaConfig
import KafkaText

/// Converts timestamps between strings, Unix time and Connect's logical types.
struct TimestampConverter: PartTransformation {
    private enum Representation: String, CaseIterable {
        case string, unix
        case date = "Date"
        case time = "Time"
        case timestamp = "Timestamp"
    }

    /// The number of units per second, by precision name.
    private static let units: KeyValuePairs<String, Int64> = [
        "nanoseconds": 1_000_000_000, "microseconds": 1_000_000, "milliseconds": 1000, "seconds": 1,
    ]

    private let part: RecordPart
    /// The field to convert, or empty for the whole key or value.
    private let field: String
    private let target: Representation
    private let format: DatePattern?
    private let unitsPerSecond: Int64
    private let fillsDefaults: Bool
    private var schemas = BoundedCache<ConnectSchema, ConnectSchema>(limit: 16)

    private static let fieldKey = TypedKey(
        "field", .string, default: "", importance: .high,
        "The field that contains the timestamp. Empty if the entire key or value is the "
            + "timestamp."
    )
    private static let targetTypeKey = TypedKey(
        required: "target.type", .exactChoice(Representation.self),
        "The timestamp representation to convert to.")
    private static let formatKey = TypedKey(
        "format", .string, default: "", check: DatePattern.check,
        "The SimpleDateFormat pattern used to parse and format timestamp strings, in UTC.")
    private static let unixPrecisionKey = TypedKey(
        "unix.precision", .string, default: "milliseconds", allowed: .oneOf(units.map(\.key)),
        importance: .low,
        "The unit of Unix timestamps, for both input and output.")

    static let keys: [PluginKey] = [
        fieldKey.untyped, targetTypeKey.untyped, formatKey.untyped, unixPrecisionKey.untyped,
        TransformKeys.replacesNull.untyped,
    ]

    init(_ part: RecordPart, _ config: PluginConfig) throws(ConfigError) {
        self.part = part
        field = config[Self.fieldKey]
        target = config[Self.targetTypeKey]
        let unit = config[Self.unixPrecisionKey]
        unitsPerSecond = Self.units.first { $0.key == unit }?.value ?? 1000
        fillsDefaults = config[TransformKeys.replacesNull]
        let pattern = config[Self.formatKey]
        format = pattern.isEmpty ? nil : try DatePattern(pattern, of: Self.formatKey.name)
        if target == .string, format == nil {
            throw .conflict("TimestampConverter requires `format` when target.type is string")
        }
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        guard let schema = data.schema else {
            record[part] = SchemaAndValue(nil, try convertWithoutSchema(data))
            return .keep
        }
        if field.isEmpty {
            let value = try convert(data.value, try form(schema))
            record[part] = SchemaAndValue(self.schema(isOptional: schema.isOptional), value)
            return .keep
        }
        let updated = try newSchema(schema)
        if data.value.isNull {
            record[part].schema = updated
            return .keep
        }
        let values = try convert(data.requireStruct("TimestampConverter"))
        record[part] = SchemaAndValue(updated, .struct(ConnectStruct(updated, values)))
        return .keep
    }

    private func convertWithoutSchema(_ data: SchemaAndValue) throws(DataError) -> ConnectValue {
        if data.value.isNull { return .null }
        if field.isEmpty { return try convert(data.value, nil) }
        return .map(
            try data.requireMap("TimestampConverter").changed { map throws(DataError) in
                map[field] = try convert(map[field] ?? .null, nil)
            })
    }

    private func convert(_ value: ConnectStruct) throws(DataError) -> [ConnectValue] {
        var values = value.values(fillsDefaults: fillsDefaults)
        if let place = value.schema.field(field) {
            values[place.index] = try convert(values[place.index], try form(place.schema))
        }
        return values
    }

    // MARK: Schemas

    private mutating func newSchema(_ schema: ConnectSchema) throws(DataError) -> ConnectSchema {
        if let known = schemas[schema] { return known }
        var builder = SchemaBuilder(.struct, basicsOf: schema)
        for place in schema.fields {
            let isConverted = place.name.hasSameBytes(as: field)
            builder.field(
                place.name,
                isConverted ? self.schema(isOptional: place.schema.isOptional) : place.schema)
        }
        builder.isOptional = schema.isOptional
        if case .struct(let value) = schema.defaultValue {
            let values = try convert(value)
            builder.defaultValue = .struct(ConnectStruct(try builder.build(), values))
        }
        // Build the schema without validation, which would reject the converted default: that
        // struct was created with a copy of the schema that has no default, so the two differ.
        let new = builder.unchecked
        schemas[schema] = new
        return new
    }

    private func schema(isOptional: Bool) -> ConnectSchema {
        let schema: ConnectSchema =
            switch target {
            case .string: .string
            case .unix: .int64
            case .date: .date
            case .time: .time
            case .timestamp: .timestamp
            }
        return isOptional ? .optional(schema) : schema
    }

    private func form(_ schema: ConnectSchema) throws(DataError) -> Representation {
        switch (schema.logicalType, schema.type) {
        case (.timestamp, _): return .timestamp
        case (.date, _): return .date
        case (.time, _): return .time
        case (_, .string): return .string
        case (_, .int64): return .unix
        default:
            throw DataError(
                "TimestampConverter: cannot convert a value of schema \(schema) to a timestamp")
        }
    }

    // MARK: Values

    private func convert(_ value: ConnectValue, _ form: Representation?) throws(DataError)
        -> ConnectValue
    {
        if value.isNull { return .null }
        let instant = try read(value, form)
        let day = LogicalType.millisecondsPerDay
        let ofDay = (instant % day + day) % day
        switch target {
        case .string: return .string(format?.string(instant) ?? "")
        case .unix: return .int64(toUnix(instant))
        // Truncate to midnight UTC. Use wrapping subtraction, because the start of the earliest
        // representable day underflows `Int64`.
        case .date: return .date(instant &- ofDay)
        case .time: return .date(ofDay)
        case .timestamp: return .date(instant)
        }
    }

    /// Returns the value in milliseconds since 1970-01-01 UTC.
    private func read(_ value: ConnectValue, _ form: Representation?) throws(DataError) -> Int64 {
        switch (value, form) {
        case (.date(let instant), nil), (.date(let instant), .date), (.date(let instant), .time),
            (.date(let instant), .timestamp):
            return instant
        case (.int64(let time), nil), (.int64(let time), .unix): return fromUnix(time)
        case (.string(let text), nil), (.string(let text), .string):
            guard let format else {
                throw DataError("TimestampConverter: set `format` to parse the string \"\(text)\"")
            }
            guard let instant = format.milliseconds(text) else {
                throw DataError(
                    "TimestampConverter: \"\(text)\" does not match the pattern in `format`")
            }
            return instant
        default:
            throw DataError(
                "TimestampConverter: cannot convert a value of type \(value.typeName) to a "
                    + "timestamp"
            )
        }
    }

    /// Converts Unix time to milliseconds, truncating finer units and saturating on overflow.
    private func fromUnix(_ time: Int64) -> Int64 {
        unitsPerSecond >= 1000 ? time / (unitsPerSecond / 1000) : time.multipliedOrLimit(1000)
    }

    private func toUnix(_ instant: Int64) -> Int64 {
        unitsPerSecond >= 1000
            ? instant.multipliedOrLimit(unitsPerSecond / 1000) : instant / 1000
    }
}

extension Int64 {
    fileprivate func multipliedOrLimit(_ factor: Int64) -> Int64 {
        let (product, overflows) = multipliedReportingOverflow(by: factor)
        return overflows ? (self < 0 ? .min : .max) : product
    }
}

extension DatePattern {
    /// Validates a config value as a `SimpleDateFormat` pattern. Returns the error, or nil if it is
    /// valid.
    static func check(_ value: ConfigValue) -> String? {
        do throws(DataError) {
            _ = try DatePattern(value.text ?? "")
            return nil
        } catch { return "Invalid SimpleDateFormat pattern: \(error)" }
    }

    /// Compiles the pattern that is the value of a config key.
    init(_ pattern: String, of key: String) throws(ConfigError) {
        do throws(DataError) { self = try DatePattern(pattern) } catch {
            throw .invalidValue(name: key, value: pattern, reason: error.description)
        }
    }
}
