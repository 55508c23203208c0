import Foundation
import KafkaText
import StreamsCore

/// Decodes a `Codable` value from Protobuf's JSON mapping. `JSONDecoder` cannot, because that
/// mapping has strings for 64-bit integers.
struct ProtobufDecoding: Decoder, SingleValueDecodingContainer {
    private let json: JSONValue
    let codingPath: [any CodingKey]
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    init(_ json: JSONValue, path: [any CodingKey] = []) {
        self.json = json
        codingPath = path
    }

    func container<Key>(keyedBy _: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard let object = json.object else { throw mismatch("a message or map") }
        return KeyedDecodingContainer(Fields(object: object, codingPath: codingPath))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        guard let elements = json.array else { throw mismatch("a repeated field") }
        return Elements(elements: elements, codingPath: codingPath)
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { self }

    func decodeNil() -> Bool { json == .null }

    func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        let scalar: Any?
        switch type {
        case is String.Type: scalar = json.string
        case is Bool.Type: scalar = json.boolean
        case is Double.Type: scalar = numberText.flatMap { Double($0) }
        case is Float.Type: scalar = numberText.flatMap { Float($0) }
        case is Data.Type: scalar = json.string.flatMap { Base64.decode($0) }.map { Data($0) }
        case is Date.Type: scalar = try json.string.map { try Date(rfc3339: $0) }
        case is URL.Type: scalar = json.string.flatMap { URL(string: $0) }
        case let integer as any FixedWidthInteger.Type:
            scalar = numberText.flatMap { integer.init($0) }
        default: return try Value(from: self)
        }
        guard let value = scalar as? Value else { throw mismatch("\(type)") }
        return value
    }

    private var numberText: String? {
        if case .number(let text) = json { text } else { json.string }
    }

    private func mismatch(_ expected: String) -> FormatError {
        let path = codingPath.map(\.stringValue).joined(separator: ".")
        return FormatError(
            "cannot read \(path.isEmpty ? "the message" : path) as \(expected): it is \(json.kind)")
    }
}

/// The fields of a message, or the entries of a map.
private struct Fields<Key: CodingKey>: KeyedDecodingContainerProtocol {
    let object: JSONObject
    let codingPath: [any CodingKey]

    var allKeys: [Key] { object.members.compactMap { Key(stringValue: $0.name) } }

    func contains(_ key: Key) -> Bool { object[key.stringValue] != nil }

    private func field(_ key: Key) throws -> ProtobufDecoding {
        guard let value = object[key.stringValue] else {
            throw FormatError(
                "the field \(key.stringValue) is not set or not in the schema: make the property "
                    + "optional, or give it the field's lowerCamelCase name")
        }
        return ProtobufDecoding(value, path: codingPath + [key])
    }

    func decodeNil(forKey key: Key) throws -> Bool { try field(key).decodeNil() }

    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
        try field(key).decode(type)
    }

    func nestedContainer<Nested>(keyedBy type: Nested.Type, forKey key: Key) throws
        -> KeyedDecodingContainer<Nested>
    { try field(key).container(keyedBy: type) }

    func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
        try field(key).unkeyedContainer()
    }

    func superDecoder() -> any Decoder { ProtobufDecoding(.object(object), path: codingPath) }

    func superDecoder(forKey key: Key) throws -> any Decoder { try field(key) }
}

/// The elements of a repeated field.
private struct Elements: UnkeyedDecodingContainer {
    let elements: [JSONValue]
    let codingPath: [any CodingKey]
    var currentIndex = 0

    var count: Int? { elements.count }
    var isAtEnd: Bool { currentIndex == elements.count }

    private mutating func next() throws -> ProtobufDecoding {
        guard !isAtEnd else { throw FormatError("a repeated field has too few elements") }
        currentIndex += 1
        return ProtobufDecoding(elements[currentIndex - 1], path: codingPath)
    }

    mutating func decodeNil() -> Bool {
        guard !isAtEnd, elements[currentIndex] == .null else { return false }
        currentIndex += 1
        return true
    }

    mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        try next().decode(type)
    }

    mutating func nestedContainer<Nested>(keyedBy type: Nested.Type) throws
        -> KeyedDecodingContainer<Nested>
    { try next().container(keyedBy: type) }

    mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
        try next().unkeyedContainer()
    }

    mutating func superDecoder() throws -> any Decoder { try next() }
}
