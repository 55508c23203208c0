import Foundation
import KafkaText
import SchemaLanguages
import StreamsCore

/// Decodes `Codable` values from one node of the data that `AvroCodec` has read.
///
/// The data follows the writer's schema. The reader's schema contributes default values for missing
/// fields and aliases for renamed ones.
struct AvroDecoding: Decoder {
    private let value: JSONValue
    /// The type in the writer's Avro schema; for a union, the branch that the value uses, unless
    /// the value is null.
    private let type: AvroType
    private let schema: AvroSchema
    /// The type in the reader's Avro schema; `nil` if that schema has no counterpart of this value.
    private let wanted: AvroType?
    private let own: AvroSchema
    let codingPath: [any CodingKey]
    let userInfo: [CodingUserInfoKey: Any] = [:]

    /// - Parameter json: the data, with union branches tagged by name.
    static func value<Value: Decodable>(
        _ json: JSONValue, written schema: AvroSchema, read own: AvroSchema
    ) throws -> Value {
        let place = AvroDecoding(json, schema.root, schema, own.root, own, [])
        do { return try place.decode(Value.self) } catch let error as DecodingError {
            throw FormatError(error.words)
        }
    }

    private init(
        _ value: JSONValue, _ type: AvroType, _ schema: AvroSchema, _ wanted: AvroType?,
        _ own: AvroSchema, _ path: [any CodingKey]
    ) {
        var value = value
        var type = type
        if case .union(let branches) = type {
            // Default values have no branch tag; they use the first branch.
            if let member = value.object?.members.first, value.object?.members.count == 1,
                let branch = branches.first(where: { $0.name == member.name })
            {
                value = member.value
                type = branch
            } else if value != .null, let first = branches.first {
                type = first
            }
        }
        if case .union(let branches)? = wanted {
            self.wanted =
                branches.first { $0.name == type.name } ?? branches.first { $0.name != "null" }
        } else {
            self.wanted = wanted
        }
        self.value = value
        self.type = type
        self.schema = schema
        self.own = own
        codingPath = path
    }

    private func below(
        _ value: JSONValue, _ type: AvroType, _ wanted: AvroType?, _ key: any CodingKey
    ) -> AvroDecoding { AvroDecoding(value, type, schema, wanted, own, codingPath + [key]) }

    private func decode<Value: Decodable>(_: Value.Type) throws -> Value {
        guard let leaf = Value.self as? any AvroLeaf.Type else { return try Value(from: self) }
        do {
            guard let value = try leaf.read(value, as: schema.scalars(of: type)) as? Value else {
                throw FormatError("cannot decode \(value) as \(Value.self)")
            }
            return value
        } catch let error as FormatError {
            throw DecodingError.dataCorrupted(
                .init(codingPath: codingPath, debugDescription: error.description))
        }
    }

    // MARK: Parts

    /// Returns a record field or map entry.
    private func member(_ key: any CodingKey) -> AvroDecoding? {
        let name = key.stringValue
        if let values = type.valueType {
            return value[name].map { below($0, values, wanted?.valueType, key) }
        }
        let field = wanted.flatMap { own.fields(of: $0) }?.first { $0.name == name }
        let fields = schema.fields(of: type) ?? []
        for name in [name] + (field?.aliases ?? []) {
            guard let value = value[name], let written = fields.first(where: { $0.name == name })
            else { continue }
            return below(value, written.type, field?.type, key)
        }
        guard let field, let value = field.defaultValue else { return nil }
        return AvroDecoding(value, field.type, own, field.type, own, codingPath + [key])
    }

    func container<Key: CodingKey>(keyedBy _: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard value.object != nil else { throw mismatch([String: Any].self, "an object") }
        return KeyedDecodingContainer(Members(place: self))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        guard let elements = value.array else { throw mismatch([Any].self, "an array") }
        return Elements(place: self, elements: elements)
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { Single(place: self) }

    private func mismatch(_ type: Any.Type, _ wanted: String) -> DecodingError {
        .typeMismatch(
            type,
            .init(codingPath: codingPath, debugDescription: "expected \(wanted), got \(value.kind)")
        )
    }

    private struct Members<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let place: AvroDecoding
        var codingPath: [any CodingKey] { place.codingPath }
        var allKeys: [Key] {
            (place.value.object?.members ?? []).compactMap { Key(stringValue: $0.name) }
        }

        private func member(_ key: any CodingKey) throws -> AvroDecoding {
            guard let member = place.member(key) else {
                throw DecodingError.keyNotFound(
                    key,
                    .init(codingPath: codingPath, debugDescription: "the record has no such field"))
            }
            return member
        }

        func contains(_ key: Key) -> Bool { place.member(key) != nil }
        func decodeNil(forKey key: Key) throws -> Bool { try member(key).value == .null }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            try member(key).decode(type)
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) throws -> KeyedDecodingContainer<Nested> { try member(key).container(keyedBy: type) }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            try member(key).unkeyedContainer()
        }
        func superDecoder() throws -> any Decoder { try member(PathKey("super")) }
        func superDecoder(forKey key: Key) throws -> any Decoder { try member(key) }
    }

    private struct Elements: UnkeyedDecodingContainer {
        let place: AvroDecoding
        let elements: [JSONValue]
        var currentIndex = 0
        var codingPath: [any CodingKey] { place.codingPath }
        var count: Int? { elements.count }
        var isAtEnd: Bool { currentIndex == elements.count }

        private func current(_ type: Any.Type) throws -> AvroDecoding {
            guard !isAtEnd else {
                throw DecodingError.valueNotFound(
                    type,
                    .init(
                        codingPath: codingPath, debugDescription: "the array has no more elements"))
            }
            let items = place.type.itemType ?? .primitive(.null, JSONObject())
            return place.below(
                elements[currentIndex], items, place.wanted?.itemType, PathKey("\(currentIndex)"))
        }

        mutating func decodeNil() throws -> Bool {
            guard try current(Never.self).value == .null else { return false }
            currentIndex += 1
            return true
        }
        mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
            let value = try current(type).decode(type)
            currentIndex += 1
            return value
        }
        mutating func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type
        ) throws -> KeyedDecodingContainer<Nested> {
            let container = try current(Never.self).container(keyedBy: type)
            currentIndex += 1
            return container
        }
        mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
            let container = try current(Never.self).unkeyedContainer()
            currentIndex += 1
            return container
        }
        mutating func superDecoder() throws -> any Decoder {
            let decoder = try current(Never.self)
            currentIndex += 1
            return decoder
        }
    }

    private struct Single: SingleValueDecodingContainer {
        let place: AvroDecoding
        var codingPath: [any CodingKey] { place.codingPath }

        func decodeNil() -> Bool { place.value == .null }
        func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
            try place.decode(type)
        }
    }
}

extension DecodingError {
    /// The error message: the path of the value that could not be decoded, and the reason.
    fileprivate var words: String {
        switch self {
        case .keyNotFound(let key, let context):
            "\((context.codingPath + [key]).text): the field is missing from the record and has "
                + "no default; make the property optional, or give the field a default in the "
                + "schema"
        case .typeMismatch(_, let context), .valueNotFound(_, let context),
            .dataCorrupted(let context):
            "\(context.codingPath.text): \(context.debugDescription)"
        @unknown default: "\(self)"
        }
    }
}
