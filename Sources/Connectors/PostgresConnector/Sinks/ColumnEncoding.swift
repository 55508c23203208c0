import ConnectCore
import KafkaText

/// The column type for a field's schema, and the conversion of its values to PostgreSQL's text
/// format.
struct ColumnEncoding: Sendable {
    /// Returns the text of a value that is not null, or nil if the value has none.
    typealias Encoder = @Sendable (ConnectValue) -> [UInt8]?

    /// The largest unscaled value of a decimal, in bytes. No `numeric` value is larger, and the
    /// conversion to text takes quadratic time.
    static let maxDecimalBytes = 61_230

    /// The type of a new column; nil if the schema has none.
    var type: String?
    /// The type that a JDBC driver declares for the parameter, where the server's conversion from
    /// it differs from parsing the text as the column's type.
    var parameterType: ParameterType?
    /// Whether a new column gets the schema's default value.
    var hasDefault = true
    var encode: Encoder

    init(_ type: String?, parameter: ParameterType? = nil, _ encode: @escaping Encoder) {
        self.type = type
        parameterType = parameter
        self.encode = encode
    }

    /// The encoding of a schema by its primitive type, or as a decimal. It has no column type for
    /// arrays, maps and structs.
    init(primitive schema: ConnectSchema) {
        let (type, parameter): (String?, ParameterType?) =
            switch schema.type {
            case .int8, .int16: ("smallint", nil)
            case .int32: ("integer", nil)
            case .int64: ("bigint", nil)
            case .float32: ("real", .float4)
            case .float64: ("double precision", .float8)
            case .boolean: ("boolean", nil)
            case .string: ("text", nil)
            case .bytes where schema.logicalType == .decimal:
                ("numeric", schema.parameter("scale") == "0" ? nil : .numeric)
            case .bytes: ("bytea", nil)
            case .array, .map, .struct: (nil, nil)
            }
        self.init(type, parameter: parameter) { Self.text($0) }
    }

    /// The encoding of an array, given that of its elements.
    init(arrayOf element: ColumnEncoding) {
        self.init(element.type.map { $0 + "[]" }) { value in
            guard let items = value.array else { return nil }
            var text = [UInt8(ascii: "{")]
            for item in items {
                if text.count > 1 { text.append(UInt8(ascii: ",")) }
                if item.isNull {
                    text += "NULL".utf8
                    continue
                }
                guard let itemText = element.encode(item) else { return nil }
                // The rows of a multidimensional array are not quoted.
                if item.array == nil { text.append(escaped: itemText) } else { text += itemText }
            }
            text.append(UInt8(ascii: "}"))
            return text
        }
    }

    /// The encoding of numeric dates or times.
    ///
    /// - Parameter format: formats a value, given in microseconds.
    init(_ type: String, unit: TimeUnit, _ format: @escaping @Sendable (Int64) -> [UInt8]) {
        self.init(type) { value in
            switch value {
            case .date(let milliseconds): unit.text(milliseconds, format)
            case .string(let digits): Int64(digits).flatMap { unit.text($0, format) }
            default: value.integer.flatMap { unit.text($0, format) }
            }
        }
    }

    /// Returns the text of a primitive value or a decimal.
    static func text(_ value: ConnectValue) -> [UInt8]? {
        switch value {
        case .boolean(let value): return Array((value ? "true" : "false").utf8)
        case .int8, .int16, .int32, .int64: return value.integer.map { Array(String($0).utf8) }
        case .float32(let value): return text(value)
        case .float64(let value): return text(value)
        case .string(let value): return Array(value.utf8)
        case .decimal(let value):
            return value.unscaled.count <= maxDecimalBytes ? Array(value.description.utf8) : nil
        case .bytes(let value):
            var text = Array("\\x".utf8)
            Hex.encode(value, into: &text)
            return text
        case .null, .date, .array, .map, .struct: return nil
        }
    }

    private static func text(_ number: some BinaryFloatingPoint & CustomStringConvertible)
        -> [UInt8]
    {
        if number.isNaN { return Array("NaN".utf8) }
        if number.isInfinite { return Array((number < 0 ? "-Infinity" : "Infinity").utf8) }
        return Array(number.description.utf8)
    }
}

/// A type to which a parameter is cast before the server assigns it to a column.
enum ParameterType: String, Sendable {
    case float4, float8, numeric, boolean, timestamptz

    /// Whether the cast applies to a column, given by the name of its base type.
    ///
    /// - Parameter isComparison: whether the parameter is compared with the column, which the
    ///   server does for fewer types than it assigns.
    func applies(to columnType: String, isComparison: Bool) -> Bool {
        if ["text", "varchar", "bpchar"].contains(columnType) { return !isComparison }
        switch self {
        case .boolean: return false
        case .timestamptz: return ["timestamp", "date"].contains(columnType)
        case .float4, .float8, .numeric:
            return ["int2", "int4", "int8", "float4", "float8", "numeric"].contains(columnType)
        }
    }
}

extension [UInt8] {
    /// Appends an element of an array or hstore: in double quotes, with backslash escapes.
    mutating func append(escaped text: [UInt8]) {
        append(UInt8(ascii: "\""))
        for byte in text {
            if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") {
                append(UInt8(ascii: "\\"))
            }
            append(byte)
        }
        append(UInt8(ascii: "\""))
    }
}
