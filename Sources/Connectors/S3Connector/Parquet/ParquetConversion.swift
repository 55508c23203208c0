import MartletConnect
import Parquet

extension ParquetLayout {
    /// Lays out the columns for a Connect schema.
    ///
    /// - Throws: `DataError` if the schema is not a struct, or Parquet cannot represent it.
    init(_ schema: ConnectSchema) throws(DataError) {
        guard schema.type == .struct else {
            throw DataError(
                "ParquetFormat requires a struct, but the value's schema is \(schema); wrap the "
                    + "value with the HoistField transform")
        }
        try self.init(name: schema.name ?? "ConnectDefault", fields: try schema.parquetFields())
    }
}

extension ParquetRow {
    /// - Parameter layout: the layout of `schema`.
    /// - Throws: `DataError` for a value that does not match its schema.
    init(_ record: ConnectStruct, _ schema: ConnectSchema, _ layout: ParquetLayout)
        throws(DataError)
    {
        try self.init(try schema.parquetValues(record), layout)
    }
}

extension ConnectSchema {
    /// The precision of decimals whose schema specifies none: the maximum that query engines can
    /// read.
    private static let defaultPrecision = 38

    private func decimalPrecision() throws(DataError) -> Int {
        let precision = parameter("connect.decimal.precision").flatMap { Int($0) }
        return max(precision ?? Self.defaultPrecision, Int(try decimalScale))
    }

    fileprivate func parquetFields() throws(DataError) -> [ParquetType.Field] {
        try fields.map { field throws(DataError) in
            .init(field.name, try field.schema.parquetType())
        }
    }

    private func parquetType() throws(DataError) -> ParquetType {
        isOptional ? .optional(try requiredParquetType()) : try requiredParquetType()
    }

    private func requiredParquetType() throws(DataError) -> ParquetType {
        switch (logicalType, type) {
        case (.decimal?, _):
            return .decimal(precision: try decimalPrecision(), scale: Int(try decimalScale))
        case (.date?, _): return .date
        case (.time?, _): return .time
        case (.timestamp?, _): return .timestamp
        case (nil, .boolean): return .boolean
        case (nil, .int8), (nil, .int16), (nil, .int32): return .int32
        case (nil, .int64): return .int64
        case (nil, .float32): return .float
        case (nil, .float64): return .double
        case (nil, .string): return .string
        case (nil, .bytes): return .bytes
        case (nil, .struct): return .group(try parquetFields())
        case (nil, .array): return .list(try (valueSchema ?? .optionalString).parquetType())
        case (nil, .map):
            let key = try (keySchema ?? .string).parquetType()
            let value = try (valueSchema ?? .optionalString).parquetType()
            // A map whose keys are not strings becomes a list of key-value entries, as in Avro.
            return key == .string
                ? .map(key, value) : .list(.group([.init("key", key), .init("value", value)]))
        }
    }

    // MARK: Values

    fileprivate func parquetValues(_ record: ConnectStruct) throws(DataError) -> [ParquetValue] {
        guard record.values.count == fields.count else { throw mismatch }
        var values: [ParquetValue] = []
        values.reserveCapacity(fields.count)
        for (own, field) in zip(record.schema.fields, fields) {
            do throws(DataError) {
                values.append(try field.schema.parquetValue(record.value(of: own)))
            } catch { throw DataError("field \(field.name): \(error)") }
        }
        return values
    }

    private func parquetValue(_ value: ConnectValue) throws(DataError) -> ParquetValue {
        switch (type, value) {
        case (_, .null): return .null
        case (.int32, .date(let time)), (.int64, .date(let time)):
            return .integer(logicalType == .date ? time / 86_400_000 : time)
        case (.bytes, .decimal(let decimal)): return .bytes(try checkedDigits(decimal))
        case (.boolean, .boolean(let flag)): return .boolean(flag)
        case (.float32, .float32(let number)): return .float(number)
        case (.float64, .float64(let number)): return .double(number)
        case (.string, .string(let text)): return .string(text)
        case (.bytes, .bytes(let bytes)): return .bytes(bytes)
        case (.struct, .struct(let record)): return .group(try parquetValues(record))
        case (.array, .array(let elements)):
            return .list(try elements.map((valueSchema ?? .optionalString).parquetValue))
        case (.map, .map(let map)):
            let (keys, values) = (keySchema ?? .string, valueSchema ?? .optionalString)
            return .list(
                try map.entries.map { entry throws(DataError) in
                    .group([try keys.parquetValue(entry.key), try values.parquetValue(entry.value)])
                })
        default:
            guard let number = value.integer else { throw mismatch }
            return .integer(number)
        }
    }

    /// Returns the unscaled value of a decimal, after checking that it fits the column's precision.
    private func checkedDigits(_ decimal: ConnectDecimal) throws(DataError) -> [UInt8] {
        let (bytes, precision) = (try unscaled(decimal), try decimalPrecision())
        // A byte holds fewer than 2.5 decimal digits, so most values need no exact digit count.
        guard bytes.count * 5 / 2 >= precision else { return bytes }
        let text = ConnectDecimal(unscaled: bytes, scale: 0).description
        let digits = text.utf8.count { $0 != UInt8(ascii: "-") }
        guard digits <= precision else {
            throw DataError(
                "the decimal \(decimal) has \(digits) digits, but its column's precision is "
                    + "\(precision); raise the schema parameter connect.decimal.precision")
        }
        return bytes
    }

    private var mismatch: DataError { DataError("the value does not match its schema, \(self)") }
}
