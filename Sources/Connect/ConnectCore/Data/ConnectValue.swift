import KafkaText

/// A value in Kafka Connect's data model. For schemaless data, the case alone determines the type.
public enum ConnectValue: Sendable {
    case null
    case boolean(Bool)
    case int8(Int8)
    case int16(Int16)
    case int32(Int32)
    case int64(Int64)
    case float32(Float)
    case float64(Double)
    case string(String)
    case bytes([UInt8])
    case array([ConnectValue])
    case map(ConnectMap)
    case `struct`(ConnectStruct)
    /// Value of the logical type Decimal.
    case decimal(ConnectDecimal)
    /// A value of the logical type Date (whole days), Time (less than one day) or Timestamp, in
    /// milliseconds since 1970-01-01 UTC. The schema determines which; Java also uses one class for
    /// all three.
    case date(Int64)

    /// Whether the value is null.
    public var isNull: Bool { if case .null = self { true } else { false } }

    /// Returns a value of the logical type Date.
    ///
    /// - Parameter days: days since 1970-01-01, negative for earlier dates.
    public static func date(days: Int32) -> ConnectValue {
        .date(Int64(days) * LogicalType.millisecondsPerDay)
    }
}

extension ConnectValue {
    public var boolean: Bool? { if case .boolean(let value) = self { value } else { nil } }
    public var string: String? { if case .string(let value) = self { value } else { nil } }
    public var bytes: [UInt8]? { if case .bytes(let value) = self { value } else { nil } }
    public var array: [ConnectValue]? { if case .array(let value) = self { value } else { nil } }
    public var map: ConnectMap? { if case .map(let value) = self { value } else { nil } }
    public var `struct`: ConnectStruct? {
        if case .struct(let value) = self { value } else { nil }
    }

    /// The value if it is an integer of any width, otherwise nil.
    public var integer: Int64? {
        switch self {
        case .int8(let value): Int64(value)
        case .int16(let value): Int64(value)
        case .int32(let value): Int64(value)
        case .int64(let value): value
        default: nil
        }
    }

    /// The schema type that matches the value. Nil for null, and for decimals and dates, which need
    /// a logical type.
    public var type: SchemaType? {
        switch self {
        case .null, .decimal, .date: nil
        case .boolean: .boolean
        case .int8: .int8
        case .int16: .int16
        case .int32: .int32
        case .int64: .int64
        case .float32: .float32
        case .float64: .float64
        case .string: .string
        case .bytes: .bytes
        case .array: .array
        case .map: .map
        case .struct: .struct
        }
    }

    /// The name of the value's type, for error messages.
    var typeName: String {
        switch self {
        case .null: "null"
        case .decimal: "decimal"
        case .date: "date"
        default: type?.rawValue ?? "value"
        }
    }
}

/// Equal as in Java: NaN equals itself, 0.0 and -0.0 differ, and strings compare by their bytes.
extension ConnectValue: Hashable {
    public static func == (a: ConnectValue, b: ConnectValue) -> Bool {
        switch (a, b) {
        case (.null, .null): true
        case (.boolean(let a), .boolean(let b)): a == b
        case (.int8(let a), .int8(let b)): a == b
        case (.int16(let a), .int16(let b)): a == b
        case (.int32(let a), .int32(let b)): a == b
        case (.int64(let a), .int64(let b)): a == b
        case (.float32(let a), .float32(let b)): a.isNaN ? b.isNaN : a.bitPattern == b.bitPattern
        case (.float64(let a), .float64(let b)): a.isNaN ? b.isNaN : a.bitPattern == b.bitPattern
        case (.string(let a), .string(let b)): a.hasSameBytes(as: b)
        case (.bytes(let a), .bytes(let b)): a == b
        case (.array(let a), .array(let b)): a == b
        case (.map(let a), .map(let b)): a == b
        case (.struct(let a), .struct(let b)): a == b
        case (.decimal(let a), .decimal(let b)): a == b
        case (.date(let a), .date(let b)): a == b
        default: false
        }
    }

    public func hash(into hasher: inout Hasher) {
        switch self {
        case .null: hasher.combine(0)
        case .boolean(let value): hasher.combine(value)
        case .int8, .int16, .int32, .int64: hasher.combine(integer)
        case .float32(let value): hasher.combine(value.isNaN ? 0 : value.bitPattern)
        case .float64(let value): hasher.combine(value.isNaN ? 0 : value.bitPattern)
        case .string(let value): hasher.combine(UTF8Key(value))
        case .bytes(let value): hasher.combine(value)
        case .array(let value): hasher.combine(value)
        case .map(let value): hasher.combine(value)
        case .struct(let value): hasher.combine(value)
        case .decimal(let value): hasher.combine(value)
        case .date(let value): hasher.combine(value)
        }
    }
}

extension ConnectValue: ExpressibleByStringLiteral {
    public init(stringLiteral value: String) { self = .string(value) }
}

/// A value with its schema, which is nil for schemaless data.
public struct SchemaAndValue: Sendable, Hashable {
    public var schema: ConnectSchema?
    public var value: ConnectValue

    /// A null value without a schema. As a record's value, it is a tombstone.
    public static let null = SchemaAndValue(nil, .null)

    /// Creates the pair without validating the value against the schema.
    public init(_ schema: ConnectSchema?, _ value: ConnectValue) {
        self.schema = schema
        self.value = value
    }
}
