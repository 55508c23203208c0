import MartletConnect
import MartletParquet

/// Reads the records of a Parquet file as Connect data.
struct ParquetFile: FileContent {
    private var reader: ParquetReader
    private var schema: ConnectSchema?

    /// - Parameter size: the file size in bytes.
    init(size: Int) { reader = ParquetReader(size: size) }

    mutating func more(_ read: Read) async throws -> [SchemaAndValue]? {
        while true {
            switch try reader.next() {
            case .end: return nil
            case .read(let range):
                try reader.receive(try await read(range))
                if schema == nil { schema = try reader.type?.connectSchema(name: reader.name) }
            case .rows(let rows):
                guard let schema else { return [] }
                return try rows.map { SchemaAndValue(schema, try $0.connectValue(schema)) }
            }
        }
    }
}

extension ParquetType {
    /// - Throws: `DataError` for a group with duplicate field names.
    fileprivate func connectSchema(name: String? = nil) throws -> ConnectSchema {
        switch self {
        case .boolean: return .boolean
        case .int8: return .int8
        case .int16: return .int16
        case .int32: return .int32
        case .int64: return .int64
        case .float: return .float32
        case .double: return .float64
        case .string: return .string
        case .bytes: return .bytes
        case .date: return .date
        case .time: return .time
        case .timestamp: return .timestamp
        case .decimal(_, let scale): return .decimal(scale: Int32(clamping: scale))
        case .list(let element): return .array(try element.connectSchema())
        case .map(let key, let value): return try .map(key.connectSchema(), value.connectSchema())
        case .optional(let type): return .optional(try type.connectSchema())
        case .id, .timeMicros, .timestampMicros, .fixed, .uuid, .compactDecimal:
            preconditionFailure("ParquetReader does not return the type \(self)")
        case .group(let fields):
            var builder = SchemaBuilder(.struct)
            builder.name = name
            for field in fields { builder.field(field.name, try field.type.connectSchema()) }
            return try builder.build()
        }
    }
}

extension ParquetValue {
    /// - Parameter schema: the Connect schema of the value's type.
    fileprivate func connectValue(_ schema: ConnectSchema) throws -> ConnectValue {
        switch self {
        case .null: return .null
        case .boolean(let flag): return .boolean(flag)
        case .integer(let number): return try Self.connectValue(number, schema)
        case .float(let number): return .float32(number)
        case .double(let number): return .float64(number)
        case .string(let text): return .string(text)
        case .bytes(let bytes):
            guard schema.logicalType == .decimal else { return .bytes(bytes) }
            return .decimal(ConnectDecimal(unscaled: bytes, scale: try schema.decimalScale))
        case .group(let values):
            let values = try zip(values, schema.fields).map { try $0.connectValue($1.schema) }
            return .struct(ConnectStruct(schema, values))
        case .list(let values):
            let valueSchema = schema.valueSchema ?? .optionalString
            guard schema.type == .map, let keySchema = schema.keySchema else {
                return .array(try values.map { try $0.connectValue(valueSchema) })
            }
            var map = UniqueEntries()
            for case .group(let entry) in values {
                map.set(
                    try entry[0].connectValue(keySchema), try entry[1].connectValue(valueSchema))
            }
            return .map(ConnectMap(uniqueEntries: map.entries))
        }
    }

    private static func connectValue(_ number: Int64, _ schema: ConnectSchema) throws
        -> ConnectValue
    {
        switch (schema.logicalType, schema.type) {
        case (.date?, _):
            let (time, overflow) = number.multipliedReportingOverflow(by: 86_400_000)
            guard !overflow else { throw DataError("the date of day \(number) is out of range") }
            return .date(time)
        case (.time?, _), (.timestamp?, _): return .date(number)
        case (.decimal?, _): return .decimal(ConnectDecimal(number, scale: try schema.decimalScale))
        case (nil, .int8): return .int8(Int8(truncatingIfNeeded: number))
        case (nil, .int16): return .int16(Int16(truncatingIfNeeded: number))
        case (nil, .int32): return .int32(Int32(truncatingIfNeeded: number))
        case (nil, _): return .int64(number)
        }
    }
}
