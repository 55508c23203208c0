import ChangeCapture
import ConnectCore
import Foundation
import KafkaText
import MySQLCore

/// The schema of a column's field, and the conversion of its values, as in Debezium.
struct ColumnConverter: Sendable {
    private enum Conversion {
        /// `mask` removes the sign extension of an unsigned integer.
        case integer(SchemaType, mask: Int64)
        case unsignedDecimal, boolean, positive, float32, float64
        case decimal(FieldType<String>)
        case bits(size: Int)
        case date(FieldType<Int32>, adjustsYears: Bool)
        case time(FieldType<Int64>, adjustsYears: Bool)
        case instant(digits: Int)
        case string(Charset)
        /// BINARY is logged without its trailing zeros.
        case bytes(FieldType<[UInt8]>, paddedTo: Int)
        case enumeration([String]), set([String])
        case point(FieldType<(x: Double, y: Double, srid: Int32?)>)
        case geometry(FieldType<(wkb: [UInt8], srid: Int32?)>)
        case vector, uuid
        case address(size: Int)
    }
    private typealias Parts = (conversion: Conversion, schema: SchemaBuilder, zero: ConnectValue)

    let schema: SchemaBuilder
    /// The value of a required field without a default when the column holds a zero date.
    let zero: ConnectValue
    private let conversion: Conversion

    /// - Throws: `DataError` for an unknown type.
    init(
        _ column: ColumnDefinition, of table: TableID, _ config: MySQLConfig, charset: Charset
    ) throws(DataError) {
        guard var kind = column.kind else {
            throw DataError("\(table).\(column.name) has the unknown type \(column.typeName)")
        }
        let isCopied = config.capture.isCopied(TableName(table))
        let adjustsYears = config.adjustsYears && !isCopied
        // BOOLEAN is a TINYINT, which holds other values than 0 and 1.
        if isCopied, kind == .boolean { kind = .integer(size: 1) }
        (conversion, schema, zero) =
            config.convertsToBoolean(column, of: table)
            ? Self.plain(.positive, .boolean, .boolean(false))
            : Self.numeric(kind, column, config)
                ?? Self.temporal(kind, column, config, adjustsYears: adjustsYears)
                ?? Self.other(kind, column, config, charset)
    }

    private static func plain(_ conversion: Conversion, _ type: SchemaType, _ zero: ConnectValue)
        -> Parts
    { (conversion, SchemaBuilder(type), zero) }

    private static func numeric(_ kind: TypeKind, _ column: ColumnDefinition, _ config: MySQLConfig)
        -> Parts?
    {
        let length = column.length ?? 0
        switch kind {
        case .integer(8) where column.isUnsigned && config.unsignedBigInts == .precise:
            let type = HandlingModes().decimal(precision: 20, scale: 0)
            return (.unsignedDecimal, type.schema, type.zero)
        case .integer(let size):
            let bits = 8 * size + (column.isUnsigned ? 1 : 0)
            let type: SchemaType = bits <= 16 ? .int16 : bits <= 32 ? .int32 : .int64
            let mask: Int64 = column.isUnsigned && size < 8 ? 1 << Int64(8 * size) - 1 : -1
            return plain(.integer(type, mask: mask), type, integer(0, as: type))
        case .boolean, .bit:
            guard kind == .bit, length > 1 else {
                return plain(.boolean, .boolean, .boolean(false))
            }
            return (
                .bits(size: (min(64, length) + 7) / 8), SemanticTypes.bits(length: length),
                .bytes([])
            )
        case .real: return plain(.float32, .float32, .float32(0))
        case .float where column.scale == nil && length <= 24:
            return plain(.float32, .float32, .float32(0))
        case .float, .double: return plain(.float64, .float64, .float64(0))
        case .decimal:
            let scale = Int32(min(column.scale ?? 0, 65))
            let type = config.capture.modes.decimal(precision: length, scale: scale)
            return (.decimal(type), type.schema, type.zero)
        default: return nil
        }
    }

    private static func temporal(
        _ kind: TypeKind, _ column: ColumnDefinition, _ config: MySQLConfig, adjustsYears: Bool
    ) -> Parts? {
        let modes = config.capture.modes
        let digits = column.length ?? 0
        switch kind {
        case .year:
            return (.integer(.int32, mask: -1), SemanticTypes.time("Year", .int32), .int32(0))
        case .date:
            let type = modes.date
            return (.date(type, adjustsYears: adjustsYears), type.schema, type.zero)
        case .time:
            let type = modes.time(precision: digits)
            return (.time(type, adjustsYears: false), type.schema, type.zero)
        case .dateTime:
            let type = modes.timestamp(precision: digits)
            return (.time(type, adjustsYears: adjustsYears), type.schema, type.zero)
        case .timestamp:
            let schema = SemanticTypes.time("ZonedTimestamp", .string)
            return (.instant(digits: digits), schema, .string("1970-01-01T00:00:00Z"))
        default: return nil
        }
    }

    private static func other(
        _ kind: TypeKind, _ column: ColumnDefinition, _ config: MySQLConfig, _ charset: Charset
    ) -> Parts {
        switch kind {
        case .binary, .varbinary, .blob:
            let type = config.capture.modes.bytes
            let size = kind == .binary ? min(255, column.length ?? 1) : 0
            return (.bytes(type, paddedTo: size), type.schema, type.zero)
        case .enumeration, .set:
            let labels = column.members.map {
                String($0.unicodeScalars.dropFirst().dropLast()).replacing(",", with: "\\,")
                    .replacing("\\'", with: "'").replacing("''", with: "'")
            }
            var schema = SemanticTypes.data(kind == .set ? "EnumSet" : "Enum")
            schema.parameters = [.init("allowed", labels.joined(separator: ","))]
            return (kind == .set ? .set(labels) : .enumeration(labels), schema, .string(""))
        case .json: return (.string(.utf8), SemanticTypes.data("Json"), .string("{}"))
        case .point:
            let type = SemanticTypes.point
            return (.point(type), type.schema, type.zero)
        case .geometry:
            let type = SemanticTypes.geometry()
            return (.geometry(type), type.schema, type.zero)
        case .vector:
            var schema = SchemaBuilder(array: .float32)
            schema.name = "io.debezium.data.FloatVector"
            schema.version = 1
            return (.vector, schema, .array([]))
        case .uuid: return (.uuid, SemanticTypes.data("Uuid"), .string(""))
        case .inet4, .inet6:
            return plain(.address(size: kind == .inet4 ? 4 : 16), .string, .string(""))
        default: return plain(.string(charset), .string, .string(""))
        }
    }

    // MARK: Values

    /// Returns the field's value.
    ///
    /// - Throws: `DataError` if the field cannot represent the value.
    func convert(_ value: ColumnValue) throws(DataError) -> ConnectValue {
        switch (value, conversion) {
        case (.null, _), (.invalidDate, _): return .null
        case (.integer(let number), _): return try convert(number)
        case (.bytes(let bytes), _): return try convert(bytes)
        case (.real(let number), .float32): return .float32(Float(number))
        case (.real(let number), .float64): return .float64(number)
        case (.decimal(let text), .decimal(let type)): return try type.convert(text)
        case (.time(let time), .date(let type, let adjusts)):
            return try type.convert(Int32(clamping: Self.day(Self.adjusted(time, if: adjusts))))
        case (.time(let time), .time(let type, let adjusts)):
            return try type.convert(Self.adjusted(time, if: adjusts))
        case (.time(let time), .instant(let digits)):
            return .string(ISOTime.text(instant: time, digits: time == 0 ? nil : digits))
        case (.text(let text), .instant): return .string(text)
        case (.text(let text), .string), (.text(let text), .enumeration), (.text(let text), .set),
            (.text(let text), .uuid), (.text(let text), .address):
            return .string(text)
        case (.json(let bytes), .string):
            // A required JSON column that was added to existing rows holds no document.
            if bytes.isEmpty { return .null }
            do throws(MySQLError) { return .string(try BinaryJSON.text(of: bytes)) } catch {
                throw DataError(error.description)
            }
        default: throw Self.mismatch
        }
    }

    /// Returns the default of a column's field. As in Debezium, a BINARY default is not padded, and
    /// a year of two digits is adjusted.
    ///
    /// - Throws: `DataError` if the field cannot represent it.
    func defaultValue(of column: ColumnDefinition, _ config: MySQLConfig) throws(DataError)
        -> ConnectValue
    {
        switch (column.defaultValue, conversion) {
        case (.bytes(let bytes), .bytes(let type, _)): try type.convert(Array(bytes))
        case (.integer(let year), _)
        where column.kind == .year && config.adjustsYears && (1...99).contains(year):
            try convert(year + (year < 70 ? 2000 : 1900))
        case (let value, _): try convert(value)
        }
    }

    private static var mismatch: DataError { DataError("it does not have the column's type") }

    private static func integer(_ number: Int64, as type: SchemaType) -> ConnectValue {
        switch type {
        case .int16: .int16(Int16(truncatingIfNeeded: number))
        case .int32: .int32(Int32(truncatingIfNeeded: number))
        default: .int64(number)
        }
    }

    private func convert(_ number: Int64) throws(DataError) -> ConnectValue {
        func littleEndian(_ size: Int) -> [UInt8] {
            (0..<size).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
        }
        switch conversion {
        case .integer(let type, let mask): return Self.integer(number & mask, as: type)
        case .boolean: return .boolean(number != 0)
        case .positive: return .boolean(number > 0)
        case .bits(let size): return .bytes(littleEndian(size))
        case .unsignedDecimal:
            return .decimal(ConnectDecimal(unscaled: [0] + littleEndian(8).reversed(), scale: 0))
        case .enumeration(let labels):
            guard (0...Int64(labels.count)).contains(number) else { throw Self.mismatch }
            return .string(number == 0 ? "" : labels[Int(number) - 1])
        case .set(let labels):
            guard UInt64(bitPattern: number) >> labels.count == 0 else { throw Self.mismatch }
            let members = labels.indices.filter { number >> $0 & 1 == 1 }
            return .string(members.map { labels[$0] }.joined(separator: ","))
        default: throw Self.mismatch
        }
    }

    private func convert(_ bytes: ArraySlice<UInt8>) throws(DataError) -> ConnectValue {
        func padded(_ size: Int) -> [UInt8] {
            Array(bytes) + repeatElement(0, count: max(0, size - bytes.count))
        }
        func word(_ offset: Int, _ size: Int) -> UInt64 {
            bytes.dropFirst(offset).prefix(size).reversed().reduce(0) { $0 << 8 | UInt64($1) }
        }
        var srid: Int32? { word(0, 4) == 0 ? nil : Int32(truncatingIfNeeded: word(0, 4)) }
        switch conversion {
        case .string(let charset): return .string(charset.decode(bytes))
        case .bytes(let type, let size): return try type.convert(padded(size))
        case .geometry(let type): return try type.convert((Array(bytes.dropFirst(4)), srid))
        case .point(let type) where bytes.count == 25:
            return try type.convert(
                (Double(bitPattern: word(9, 8)), Double(bitPattern: word(17, 8)), srid))
        case .vector:
            return .array(
                (0..<bytes.count / 4).map { .float32(Float(bitPattern: UInt32(word(4 * $0, 4)))) })
        case .uuid where bytes.count <= 16: return .string(Hex.uuid(padded(16)))
        case .address(let size):
            var text = [CChar](repeating: 0, count: 64)
            inet_ntop(size == 4 ? AF_INET : AF_INET6, padded(size), &text, 64)
            return .string(
                String(decoding: text.prefix { $0 != 0 }.map { UInt8($0) }, as: UTF8.self))
        default: throw Self.mismatch
        }
    }

    private static func day(_ time: Int64) -> Int64 {
        time / ISOTime.microsecondsPerDay - (time % ISOTime.microsecondsPerDay < 0 ? 1 : 0)
    }

    /// Moves the years 0 to 99 into the years 1970 to 2069.
    private static func adjusted(_ time: Int64, if adjusts: Bool) -> Int64 {
        let firstDayOfYear100: Int64 = -683_003
        guard adjusts, day(time) < firstDayOfYear100 else { return time }
        let date = CalendarDate(epochDay: Int(day(time)))
        let moved = CalendarDate.days(
            date.year + (date.year < 70 ? 2000 : 1900), date.month, date.day)
        return time + (Int64(moved) - day(time)) * ISOTime.microsecondsPerDay
    }
}
