import ChangeCapture
import ConnectCore
import KafkaText

/// The values that stand in for a column's value: its default, and the TOAST placeholder.
extension ColumnType {
    /// Returns the schema's default for an expression such as `'abc'::text` or `now()`; null for
    /// none.
    func defaultValue(_ expression: String) -> ConnectValue {
        // Connect cannot serialize a struct as a default.
        guard let computedDefault, schema.type != .struct else { return .null }
        let isEnum = schema.name == "io.debezium.data.Enum"
        let text: String
        if let literal = Self.literal(expression) {
            text = literal
        } else if isEnum {
            return .null
        } else if Self.isComputed(expression) {
            text = computedDefault
        } else if schema.type == .string, schema.name == nil, expression.hasPrefix("CURRENT_") {
            text = expression
        } else {
            return .null
        }
        // A default that the field cannot represent, such as NaN, is omitted.
        return (try? read(Array(text.utf8)[...])) ?? .null
    }

    /// Returns whether an expression starts with a function call, or is the current date or time.
    private static func isComputed(_ expression: String) -> Bool {
        let clocks = [
            "CURRENT_TIMESTAMP", "CURRENT_TIME", "CURRENT_DATE", "LOCALTIME", "LOCALTIMESTAMP",
        ]
        if clocks.contains(expression) { return true }
        let call = expression.utf8.dropFirst(expression.hasPrefix("(") ? 1 : 0)
        let name = call.prefix {
            (97...122).contains($0 | 32) || (48...57).contains($0) || "_.".utf8.contains($0)
        }
        return !name.isEmpty && call.dropFirst(name.count).first == UInt8(ascii: "(")
    }

    /// Returns a constant expression in the text format of a column value, or nil if the expression
    /// is not a constant.
    private static func literal(_ expression: String) -> String? {
        if expression == "true" { return "t" }
        if expression == "false" { return "f" }
        if Double(expression) != nil { return expression }
        let quote = UInt8(ascii: "'")
        var rest = Array(expression.utf8)[...]
        if rest.starts(with: "B'".utf8) { rest = rest.dropFirst() }
        guard rest.popFirst() == quote else { return nil }
        var text: [UInt8] = []
        while let byte = rest.popFirst() {
            if byte == quote {
                guard rest.first == quote else { break }
                rest.removeFirst()
            }
            text.append(byte)
        }
        // The expression is a constant only if nothing but a cast follows the quoted string.
        let isCast = rest.starts(with: "::".utf8) && !rest.contains(where: "|+*/'".utf8.contains)
        return rest.isEmpty || isCast ? String(decoding: text, as: UTF8.self) : nil
    }

    // MARK: Placeholders

    /// Returns the stand-in for a large value that an update did not change; null if the type has
    /// no way to represent one.
    ///
    /// - Parameter bytes: the value of `unavailable.value.placeholder`.
    func placeholder(_ bytes: [UInt8]) -> ConnectValue {
        let text = String(decoding: bytes, as: UTF8.self)
        if isHStore {
            let map = ConnectValue.map([text: .string(text)])
            return schema.type == .map
                ? map : .string(String(decoding: PlainJSON.bytes(map), as: UTF8.self))
        }
        switch schema.type {
        case .string: return .string(text)
        case .bytes where schema.name == nil: return .bytes(bytes)
        case .array: return schema.valueSchema.flatMap { Self.elements($0, bytes) } ?? .null
        default: return .null
        }
    }

    /// Returns the placeholder of an array: one string, or one number for each byte.
    private static func elements(_ schema: ConnectSchema, _ bytes: [UInt8]) -> ConnectValue? {
        guard schema.logicalType == nil else { return nil }
        let numbers = bytes.map { Int8(bitPattern: $0) }
        switch schema.type {
        case .string where schema.name == "io.debezium.data.Uuid":
            return .array([.string(nameBasedUUID(bytes))])
        case .string: return .array([.string(String(decoding: bytes, as: UTF8.self))])
        case .bytes: return .array([.bytes(bytes)])
        case .int16: return .array(numbers.map { .int16(Int16($0)) })
        case .int32: return .array(numbers.map { .int32(Int32($0)) })
        case .int64: return .array(numbers.map { .int64(Int64($0)) })
        case .float32: return .array(numbers.map { .float32(Float($0)) })
        case .float64: return .array(numbers.map { .float64(Double($0)) })
        default: return nil
        }
    }

    /// Returns the version 3 UUID of a name (RFC 4122, section 4.3), without a namespace.
    private static func nameBasedUUID(_ name: [UInt8]) -> String {
        var bytes = MessageDigest.md5.digest(of: name)
        bytes[6] = bytes[6] & 0x0f | 0x30
        bytes[8] = bytes[8] & 0x3f | 0x80
        return Hex.uuid(bytes)
    }
}
