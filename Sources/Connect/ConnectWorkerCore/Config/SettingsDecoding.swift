import ConnectCore
import KafkaConfig

/// The properties of a settings type, discovered by running its `init(from:)`.
final class SettingsShape {
    struct Field {
        let name: String
        var type = ConfigType.string
        var isOptional = false
        /// The raw values of an enum.
        var words: [String] = []
    }
    var fields: [Field] = []

    fileprivate func note(_ name: String, _ change: (inout Field) -> Void) {
        if fields.last?.name != name { fields.append(Field(name: name)) }
        change(&fields[fields.count - 1])
    }
}

/// A decoder that supplies a dummy value for each property, and records its name and type.
struct ShapeDecoder: Decoder {
    let shape: SettingsShape
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Container<Key>(shape: shape))
    }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        throw unsupportedType("a list at the top level")
    }
    func singleValueContainer() throws -> any SingleValueDecodingContainer {
        throw unsupportedType("a single value at the top level")
    }

    private struct Container<Key: CodingKey>: KeyedValues {
        let shape: SettingsShape
        var allKeys: [Key] { [] }

        /// Records the property as optional: a synthesized `init(from:)` calls `contains` only for
        /// optional properties.
        func contains(_ key: Key) -> Bool {
            shape.note(key.stringValue) { $0.isOptional = true }
            return true
        }
        func decodeNil(forKey key: Key) -> Bool { false }

        func value(_ key: Key, _ type: ConfigType) -> ConfigValue {
            shape.note(key.stringValue) { $0.type = type }
            switch type {
            case .boolean: return .boolean(false)
            case .int, .short, .long: return .number(0)
            case .double: return .real(0)
            case .list: return .list([])
            case .string, .class, .password: return .text("")
            }
        }

        func decode<T: Decodable>(_ type: T.Type, forKey key: Key) throws -> T {
            if let words = type as? any (CaseIterable & RawRepresentable<String>).Type {
                _ = value(key, .string)
                shape.note(key.stringValue) { $0.words = Self.words(of: words) }
                guard let first = Self.first(of: words) as? T else {
                    throw unsupportedType("\(type)")
                }
                return first
            }
            return try decodeOther(type, key)
        }

        private static func words<E: CaseIterable & RawRepresentable<String>>(
            of type: E.Type
        ) -> [String] {
            type.allCases.map(\.rawValue)
        }
        private static func first<E: CaseIterable>(of type: E.Type) -> Any? { type.allCases.first }
    }
}

/// Decodes settings from validated values.
struct ValuesDecoder: Decoder {
    let values: PluginConfig
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Container<Key>(values: values))
    }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        throw unsupportedType("a list at the top level")
    }
    func singleValueContainer() throws -> any SingleValueDecodingContainer {
        throw unsupportedType("a single value at the top level")
    }

    private struct Container<Key: CodingKey>: KeyedValues {
        let values: PluginConfig
        var allKeys: [Key] { [] }

        func contains(_ key: Key) -> Bool { values.value(named: key.stringValue) != nil }
        func decodeNil(forKey key: Key) -> Bool { !contains(key) }

        func value(_ key: Key, _ type: ConfigType) throws -> ConfigValue {
            guard let value = values.value(named: key.stringValue) else {
                throw ConfigError.missing(name: key.stringValue)
            }
            return value
        }
        func decode<T: Decodable>(_ type: T.Type, forKey key: Key) throws -> T {
            try decodeOther(type, key)
        }
    }
}

private func unsupportedType(_ what: String) -> ConfigError {
    .conflict(
        "connector settings cannot contain \(what); see ConnectorSettings for the supported types")
}

/// Keyed access to config values, shared by both decoders.
private protocol KeyedValues: KeyedDecodingContainerProtocol {
    func value(_ key: Key, _ type: ConfigType) throws -> ConfigValue
}

extension KeyedValues {
    var codingPath: [any CodingKey] { [] }

    func decode(_: Bool.Type, forKey key: Key) throws -> Bool {
        guard case .boolean(let flag) = try value(key, .boolean) else {
            throw unsupportedType("that")
        }
        return flag
    }
    func decode(_: String.Type, forKey key: Key) throws -> String {
        try value(key, .string).text ?? ""
    }
    func decode(_: Double.Type, forKey key: Key) throws -> Double {
        guard case .real(let number) = try value(key, .double) else {
            throw unsupportedType("that")
        }
        return number
    }
    func decode(_: Float.Type, forKey key: Key) throws -> Float {
        Float(try decode(Double.self, forKey: key))
    }
    func decode(_: Int.Type, forKey key: Key) throws -> Int { try whole(key, .long) }
    func decode(_: Int64.Type, forKey key: Key) throws -> Int64 { try whole(key, .long) }
    func decode(_: Int32.Type, forKey key: Key) throws -> Int32 { try whole(key, .int) }
    func decode(_: Int16.Type, forKey key: Key) throws -> Int16 { try whole(key, .short) }
    func decode(_: Int8.Type, forKey key: Key) throws -> Int8 { throw unsupportedType("Int8") }
    func decode(_: UInt.Type, forKey key: Key) throws -> UInt { throw unsupportedType("UInt") }
    func decode(_: UInt64.Type, forKey key: Key) throws -> UInt64 {
        throw unsupportedType("UInt64")
    }
    func decode(_: UInt32.Type, forKey key: Key) throws -> UInt32 {
        throw unsupportedType("UInt32")
    }
    func decode(_: UInt16.Type, forKey key: Key) throws -> UInt16 {
        throw unsupportedType("UInt16")
    }
    func decode(_: UInt8.Type, forKey key: Key) throws -> UInt8 { throw unsupportedType("UInt8") }

    private func whole<Number: FixedWidthInteger>(
        _ key: Key, _ type: ConfigType
    ) throws -> Number {
        guard let number = try value(key, type).number, let fitting = Number(exactly: number) else {
            throw unsupportedType("a number out of range for \(key.stringValue)")
        }
        return fitting
    }

    /// Decodes lists, secrets and enums.
    func decodeOther<T: Decodable>(_ type: T.Type, _ key: Key) throws -> T {
        if type == [String].self, let list = try value(key, .list).list as? T { return list }
        let isHidden = type == HiddenText.self
        let text = try value(key, isHidden ? .password : .string).text ?? ""
        return try T(from: TextDecoder(text: text))
    }

    func nestedContainer<NestedKey: CodingKey>(
        keyedBy type: NestedKey.Type, forKey key: Key
    ) throws -> KeyedDecodingContainer<NestedKey> { throw unsupportedType("nested settings") }
    func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
        throw unsupportedType("a list of anything other than strings")
    }
    func superDecoder() throws -> any Decoder { throw unsupportedType("a superclass") }
    func superDecoder(forKey key: Key) throws -> any Decoder {
        throw unsupportedType("a superclass")
    }
}

/// A decoder for a type that is represented by a single string.
private struct TextDecoder: Decoder, SingleValueDecodingContainer {
    let text: String
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(
        keyedBy type: Key.Type
    ) throws -> KeyedDecodingContainer<Key> { throw unsupportedType("nested settings") }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        throw unsupportedType("a list of anything other than strings")
    }
    func singleValueContainer() -> any SingleValueDecodingContainer { self }

    func decodeNil() -> Bool { false }
    func decode(_: String.Type) -> String { text }
    func decode<T: Decodable>(_ type: T.Type) throws -> T {
        if let text = text as? T { return text }
        throw unsupportedType("\(type)")
    }
}
