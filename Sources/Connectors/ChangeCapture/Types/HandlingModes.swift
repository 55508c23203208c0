import ConnectCore
import KafkaText

/// The representation of an SQL type in records.
///
/// `Input` is the form in which any database can supply the values, such as days since 1970.
package struct FieldType<Input>: Sendable {
    /// The field's schema, before it is marked as optional.
    package let schema: SchemaBuilder
    /// Returns the field's value. Throws `DataError` if the field cannot represent the input.
    package let convert: @Sendable (Input) throws(DataError) -> ConnectValue
    /// The value that is written for a NOT NULL column whose value is not in the log.
    package let zero: ConnectValue

    /// - Parameter zero: the input that converts to the zero value.
    init(
        _ schema: SchemaBuilder, zero: Input,
        _ convert: @escaping @Sendable (Input) throws(DataError) -> ConnectValue
    ) {
        self.schema = schema
        self.convert = convert
        do throws(DataError) { self.zero = try convert(zero) } catch {
            preconditionFailure("the zero value of a type must be convertible: \(error)")
        }
    }
}

/// The configured representation of each type that has several.
package struct HandlingModes: Sendable {
    /// `decimal.handling.mode`
    package enum Decimals: String, CaseIterable, Sendable { case precise, double, string }
    /// `time.precision.mode`
    package enum Times: String, CaseIterable, Sendable {
        case adaptive
        case adaptiveTime = "adaptive_time_microseconds"
        case connect, isostring, microseconds, nanoseconds
    }
    /// `binary.handling.mode`
    package enum Binary: String, CaseIterable, Sendable {
        case bytes, base64, hex
        case base64URLSafe = "base64-url-safe"
    }

    package let decimals: Decimals
    package let times: Times
    package let binary: Binary

    package init(decimals: Decimals = .precise, times: Times = .adaptive, binary: Binary = .bytes) {
        self.decimals = decimals
        self.times = times
        self.binary = binary
    }

    // MARK: Numbers and bytes

    /// The type of binary columns.
    package var bytes: FieldType<[UInt8]> {
        let text = SchemaBuilder(SchemaType.string)
        return switch binary {
        case .bytes: .init(SchemaBuilder(SchemaType.bytes), zero: []) { .bytes($0) }
        case .hex: .init(text, zero: []) { .string(Hex.encode($0)) }
        case .base64: .init(text, zero: []) { .string(Base64.encode($0)) }
        case .base64URLSafe: .init(text, zero: []) { .string(Base64.encode($0, as: .urlSafe)) }
        }
    }

    /// Returns the type of a decimal column. Inputs are plain numbers such as `-1.5`, or `NaN`,
    /// `Infinity` and `-Infinity`.
    ///
    /// - Parameters:
    ///   - precision: nil to omit it from the schema.
    ///   - scale: nil if each value has its own.
    package func decimal(precision: Int?, scale: Int32?) -> FieldType<String> {
        switch decimals {
        case .double:
            return .init(SchemaBuilder(SchemaType.float64), zero: "0") { text throws(DataError) in
                guard let number = Double(text) else { throw DataError("it is not a number") }
                return .float64(number)
            }
        case .string:
            return .init(SchemaBuilder(SchemaType.string), zero: "0") {
                .string(Self.specialNames[$0] ?? Self.padded($0, to: scale ?? 0))
            }
        case .precise:
            guard let scale else { return Self.variableScaleDecimal }
            var schema = SchemaBuilder(.decimal(scale: scale))
            if let precision {
                schema.parameters.append(.init("connect.decimal.precision", String(precision)))
            }
            return .init(schema, zero: "0") { text throws(DataError) in
                .decimal(try Self.decimal(text, scale: scale))
            }
        }
    }

    private static let specialNames = [
        "NaN": "NAN", "Infinity": "POSITIVE_INFINITY", "-Infinity": "NEGATIVE_INFINITY",
    ]

    private static let variableScaleSchema = ConnectSchema.struct(
        name: "io.debezium.data.VariableScaleDecimal", version: 1,
        ["scale": .int32, "value": .bytes])

    private static var variableScaleDecimal: FieldType<String> {
        var schema = SchemaBuilder(variableScaleSchema)
        schema.doc = "Variable scaled decimal"
        return .init(schema, zero: "0") { text throws(DataError) in
            var text = text
            if text.utf8.contains(UInt8(ascii: ".")) {
                while text.utf8.last == UInt8(ascii: "0") { text.removeLast() }
            }
            let number = try parse(text)
            return .struct(
                ConnectStruct(variableScaleSchema, [.int32(number.scale), .bytes(number.unscaled)]))
        }
    }

    private static func decimal(_ text: String, scale: Int32) throws(DataError) -> ConnectDecimal {
        // With a negative scale, the digits end in zeros that the unscaled value omits.
        let isScaledDown = scale < 0 && specialNames[text] == nil
        if text == "0" { return ConnectDecimal(0, scale: scale) }
        let number = try parse(
            isScaledDown ? "\(text.dropLast(Int(-scale)))E\(-scale)" : padded(text, to: scale))
        guard number.scale == scale else { throw DataError("its scale is not \(scale)") }
        return number
    }

    private static func parse(_ text: String) throws(DataError) -> ConnectDecimal {
        if let number = ConnectDecimal(text) { return number }
        throw DataError(
            "a Decimal cannot hold NaN, infinity or more than 1000 digits; set "
                + "decimal.handling.mode=string")
    }

    /// Pads a number to `scale` fractional digits, which default values may lack.
    private static func padded(_ text: String, to scale: Int32) -> String {
        let bytes = text.utf8
        let digits = bytes.firstIndex(of: UInt8(ascii: ".")).map {
            bytes.distance(from: $0, to: bytes.endIndex) - 1
        }
        guard scale > digits ?? 0, let last = bytes.last, (48...57).contains(last) else {
            return text
        }
        let zeros = String(repeating: "0", count: Int(scale) - (digits ?? 0))
        return digits == nil ? text + "." + zeros : text + zeros
    }

    // MARK: Dates and times

    /// The type of date columns. Inputs are days since 1970-01-01.
    package var date: FieldType<Int32> {
        switch times {
        case .connect: .init(SchemaBuilder(.date), zero: 0) { .date(days: $0) }
        case .isostring:
            .init(SemanticTypes.time("IsoDate", .string), zero: 0) {
                .string(ISOTime.text(epochDay: Int64($0)) + "Z")
            }
        default: .init(SemanticTypes.time("Date", .int32), zero: 0) { .int32($0) }
        }
    }

    /// Returns the type of a time column. Inputs are µs since midnight.
    ///
    /// - Parameter precision: the column's number of fractional digits.
    package func time(precision: Int) -> FieldType<Int64> {
        switch times {
        case .connect:
            .init(SchemaBuilder(.time), zero: 0) { time throws(DataError) in
                .date(try Self.timeOfDay(time) / 1000)
            }
        case .isostring:
            .init(SemanticTypes.time("IsoTime", .string), zero: 0) { time throws(DataError) in
                let time = try Self.timeOfDay(time) % ISOTime.microsecondsPerDay
                return .string(ISOTime.text(ofDay: time, digits: nil) + "Z")
            }
        case .nanoseconds:
            .init(SemanticTypes.time("NanoTime", .int64), zero: 0) { .int64($0 &* 1000) }
        case .adaptive where precision <= 3:
            .init(SemanticTypes.time("Time", .int32), zero: 0) {
                .int32(Int32(truncatingIfNeeded: $0 / 1000))
            }
        default: .init(SemanticTypes.time("MicroTime", .int64), zero: 0) { .int64($0) }
        }
    }

    private static func timeOfDay(_ time: Int64) throws(DataError) -> Int64 {
        if (0...ISOTime.microsecondsPerDay).contains(time) { return time }
        throw DataError(
            "it is not a time of day; set time.precision.mode=adaptive_time_microseconds")
    }

    /// Returns the type of a timestamp column without a time zone. Inputs are µs since 1970.
    ///
    /// - Parameter precision: the column's number of fractional digits.
    package func timestamp(precision: Int) -> FieldType<Int64> {
        switch times {
        case .connect: .init(SchemaBuilder(.timestamp), zero: 0) { .date(Self.milliseconds($0)) }
        case .isostring:
            .init(SemanticTypes.time("IsoTimestamp", .string), zero: 0) {
                .string(ISOTime.text(instant: $0, digits: nil))
            }
        case .nanoseconds:
            .init(SemanticTypes.time("NanoTimestamp", .int64), zero: 0) { time throws(DataError) in
                let (nanoseconds, overflows) = time.multipliedReportingOverflow(by: 1000)
                guard overflows else { return .int64(nanoseconds) }
                throw DataError(
                    "nanoseconds cover only the years 1677 to 2262; set "
                        + "time.precision.mode=microseconds")
            }
        case .adaptive where precision <= 3, .adaptiveTime where precision <= 3:
            .init(SemanticTypes.time("Timestamp", .int64), zero: 0) {
                .int64(Self.milliseconds($0))
            }
        default: .init(SemanticTypes.time("MicroTimestamp", .int64), zero: 0) { .int64($0) }
        }
    }

    private static func milliseconds(_ microseconds: Int64) -> Int64 {
        microseconds / 1000 - (microseconds % 1000 < 0 ? 1 : 0)
    }
}
