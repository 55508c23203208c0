import MartletConnect

/// The value of a JMS property or map entry.
enum JMSValue: Sendable, Equatable {
    case boolean(Bool)
    case byte(Int8)
    case short(Int16)
    case integer(Int32)
    case long(Int64)
    case float(Float)
    case double(Double)
    /// A string; nil represents a null value.
    case string(String?)
    case bytes([UInt8])

    /// The value and its type name, which is also the name of the struct field that holds it.
    private var typed: (type: String, value: ConnectValue) {
        switch self {
        case .boolean(let value): ("boolean", .boolean(value))
        case .byte(let value): ("byte", .int8(value))
        case .short(let value): ("short", .int16(value))
        case .integer(let value): ("integer", .int32(value))
        case .long(let value): ("long", .int64(value))
        case .float(let value): ("float", .float32(value))
        case .double(let value): ("double", .float64(value))
        case .string(let value): ("string", value.map { .string($0) } ?? .null)
        case .bytes(let value): ("bytes", .bytes(value))
        }
    }

    /// The value as a `PropertyValue` struct.
    var connectValue: ConnectValue {
        let (type, value) = typed
        var property = ConnectStruct(JMSSchemas.property)
        property["propertyType"] = .string(type)
        property[type] = value
        return .struct(property)
    }

    /// Returns nil unless the value is a Boolean, an integer, a floating-point number or a string.
    init?(_ value: ConnectValue) {
        switch value {
        case .boolean(let value): self = .boolean(value)
        case .int8(let value): self = .byte(value)
        case .int16(let value): self = .short(value)
        case .int32(let value): self = .integer(value)
        case .int64(let value): self = .long(value)
        case .float32(let value): self = .float(value)
        case .float64(let value): self = .double(value)
        case .string(let value): self = .string(value)
        default: return nil
        }
    }
}

/// A property of a message, or an entry of a map.
struct JMSProperty: Sendable, Equatable {
    let name: String
    let value: JMSValue

    init(_ name: String, _ value: JMSValue) {
        self.name = name
        self.value = value
    }
}

extension [JMSProperty] {
    /// The properties as a map. If a name is duplicated, the first occurrence wins.
    var connectMap: ConnectMap {
        var names: Set<ConnectValue> = []
        return ConnectMap(
            uniqueEntries: filter { names.insert(.string($0.name)).inserted }
                .map { .init(.string($0.name), $0.value.connectValue) })
    }
}
