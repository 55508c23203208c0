/// A value of AMQP 1.0 (OASIS, part 1: types).
public enum AMQPValue: Sendable, Hashable {
    case null
    case boolean(Bool)
    case ubyte(UInt8)
    case ushort(UInt16)
    case uint(UInt32)
    case ulong(UInt64)
    case byte(Int8)
    case short(Int16)
    case int(Int32)
    case long(Int64)
    case float(Float)
    case double(Double)
    /// A decimal number of 4, 8 or 16 bytes in IEEE 754.
    case decimal([UInt8])
    /// A Unicode code point.
    case char(UInt32)
    /// Milliseconds since 1970.
    case timestamp(Int64)
    /// A UUID as 16 bytes.
    case uuid([UInt8])
    case binary([UInt8])
    case string(String)
    /// An AMQP symbol: an ASCII name from a constrained set, such as an error condition.
    case symbol(String)
    case list([AMQPValue])
    case map([AMQPEntry])
    /// An array, whose elements all have the same type, unlike those of a list.
    case array([AMQPValue])
    /// A descriptor and the value that it describes.
    indirect case described(AMQPValue, AMQPValue)
}

/// A key-value pair of a map.
public struct AMQPEntry: Sendable, Hashable {
    public let key: AMQPValue
    public let value: AMQPValue

    public init(_ key: AMQPValue, _ value: AMQPValue) {
        self.key = key
        self.value = value
    }
}

/// The input is not valid AMQP 1.0 or exceeds a limit.
public struct AMQPError: Error, Equatable, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }
}

extension AMQPValue {
    /// The content of a string or symbol; nil for other types.
    public var text: String? {
        switch self {
        case .string(let text), .symbol(let text): text
        default: nil
        }
    }

    /// The value of any integer type or timestamp, if it fits in `Int64`.
    public var integer: Int64? {
        switch self {
        case .ubyte(let number): Int64(number)
        case .ushort(let number): Int64(number)
        case .uint(let number): Int64(number)
        case .ulong(let number): Int64(exactly: number)
        case .byte(let number): Int64(number)
        case .short(let number): Int64(number)
        case .int(let number): Int64(number)
        case .long(let number), .timestamp(let number): number
        default: nil
        }
    }

    var uint: UInt32? { integer.flatMap { UInt32(exactly: $0) } }

    var boolean: Bool? { if case .boolean(let value) = self { value } else { nil } }

    var binary: [UInt8]? { if case .binary(let bytes) = self { bytes } else { nil } }

    /// The entries of a map; empty for other types.
    public var entries: [AMQPEntry] { if case .map(let entries) = self { entries } else { [] } }

    /// The symbols of a field that holds either an array of symbols or a single one.
    var symbols: [String] {
        if case .array(let values) = self {
            values.compactMap(\.text)
        } else {
            text.map { [$0] } ?? []
        }
    }

    static func symbols(_ names: [String]) -> AMQPValue {
        names.isEmpty ? .null : .array(names.map { .symbol($0) })
    }
}

extension [AMQPEntry] {
    /// Returns the value of the first entry whose string or symbol key equals `key`.
    public subscript(key: String) -> AMQPValue? { first { $0.key.text == key }?.value }
}
