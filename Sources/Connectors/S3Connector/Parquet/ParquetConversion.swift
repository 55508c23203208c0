import MartletConnect
import MartletParquet

extension ParquetLayout {
    /// Lays out the columns for a Connect schema.
    ///
    /// - Parameter allowsOptionalMapKeys: whether a map with optional string keys stays a map.
    /// - Throws: `DataError` if the schema is not a struct, or Parquet cannot represent it.
    init(_ schema: ConnectSchema, allowsOptionalMapKeys: Bool = false) throws(DataError) {
        guard schema.type == .struct else {
            throw DataError(
                "ParquetFormat requires a struct, but the value's schema is \(schema); wrap the "
                    + "value with the HoistField transform")
        }
        let fields = try schema.parquetFields(allowsOptionalMapKeys)
        try self.init(name: schema.name ?? "ConnectDefault", fields: fields)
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
    /// Returns the precision of a decimal's column, or nil if Parquet has no decimal with its
    /// scale. The column then holds the unscaled value as plain bytes, as in Confluent's connector.
    ///
    /// If the schema specifies none, the precision is 38, the maximum that most query engines can
    /// read, or else the 64 of Confluent's connector.
    private func decimalPrecision() throws(DataError) -> Int? {
        let scale = Int(try decimalScale)
        let declared = parameter("connect.decimal.precision").flatMap { Int($0) } ?? 0
        let precision = declared > 0 ? min(declared, Int(Int32.max)) : scale < 38 ? 38 : 64
        return (0...precision).contains(scale) ? precision : nil
    }

    fileprivate func parquetFields(_ optionalKeys: Bool) throws(DataError) -> [ParquetType.Field] {
        // The branches of an Avro union are numbered, as in parquet-avro.
        let isUnion = name == "io.confluent.connect.avro.Union"
        return try fields.map { field throws(DataError) in
            let name = isUnion ? "member\(field.index)" : field.name
            return .init(name, try field.schema.parquetType(optionalKeys))
        }
    }

    private func parquetType(_ optionalKeys: Bool) throws(DataError) -> ParquetType {
        let required = try requiredParquetType(optionalKeys)
        return isOptional ? .optional(required) : required
    }

    private func requiredParquetType(_ optionalKeys: Bool) throws(DataError) -> ParquetType {
        switch (logicalType, type) {
        case (.decimal?, _):
            guard let precision = try decimalPrecision() else { return .bytes }
            return .decimal(precision: precision, scale: Int(try decimalScale))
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
        case (nil, .struct): return .group(try parquetFields(optionalKeys))
        case (nil, .array):
            return .list(try (valueSchema ?? .optionalString).parquetType(optionalKeys))
        case (nil, .map):
            let key = try (keySchema ?? .string).parquetType(optionalKeys)
            let value = try (valueSchema ?? .optionalString).parquetType(optionalKeys)
            // A map whose keys are not strings becomes a list of key-value entries, as in Avro.
            return key == .string || (optionalKeys && key == .optional(.string))
                ? .map(.string, value) : .list(.group([.init("key", key), .init("value", value)]))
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
            let keys = keySchema ?? .string
            let values = valueSchema ?? .optionalString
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
        let bytes = try unscaled(decimal)
        let precision = try decimalPrecision()
        // A byte holds fewer than 2.5 decimal digits, so most values need no exact digit count.
        guard let precision, bytes.count * 5 / 2 >= precision else { return bytes }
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
