import Foundation

/// Encodes a value for `JSONEncoder` so that the result does not depend on hash seeds: sets, and
/// dictionaries that are encoded as arrays, are sorted at every depth. The encoder sorts the keys
/// of objects.
package struct CanonicalValue<Value: Encodable>: Encodable {
    private let value: Value

    package init(_ value: Value) { self.value = value }

    package func encode(to encoder: any Encoder) throws {
        if scalarTypes.contains(ObjectIdentifier(Value.self)) {
            var container = encoder.singleValueContainer()
            // As in RFC 8785, negative zero is written as 0.
            let isZero =
                (Value.self == Double.self && value as? Double == 0)
                || (Value.self == Float.self && value as? Float == 0)
            return try isZero ? container.encode(0) : container.encode(value)
        }
        try value.encodeSorted(to: CanonicalEncoder(base: encoder))
    }
}

/// The types that `JSONEncoder` writes itself.
private let scalarTypes = Set(
    ([
        String.self, Bool.self, Double.self, Float.self, Int.self, Int8.self, Int16.self,
        Int32.self, Int64.self, Int128.self, UInt.self, UInt8.self, UInt16.self, UInt32.self,
        UInt64.self, UInt128.self, Data.self, Date.self, URL.self, Decimal.self,
    ] as [Any.Type]).map { ObjectIdentifier($0) })

// MARK: Unordered collections

extension Encodable {
    /// Like `encode(to:)`, but sorts the members if `self` is an unordered collection.
    package func encodeSorted(to encoder: any Encoder) throws {
        guard let members = try (self as? any UnorderedCollection)?.sortedMembers() else {
            return try encode(to: encoder)
        }
        var container = encoder.unkeyedContainer()
        for member in members { try container.encode(member) }
    }
}

/// A collection whose iteration order differs between instances and processes.
private protocol UnorderedCollection {
    /// Returns the elements of the encoded array in a stable order, or `nil` if the collection is
    /// encoded as an object.
    func sortedMembers() throws -> [any Encodable]?
}

extension Set: UnorderedCollection where Element: Encodable {
    fileprivate func sortedMembers() throws -> [any Encodable]? { try sortedByJSON { $0 } }
}

extension Dictionary: UnorderedCollection where Key: Encodable, Value: Encodable {
    fileprivate func sortedMembers() throws -> [any Encodable]? {
        if Key.self is any CodingKeyRepresentable.Type { return nil }
        return try sortedByJSON { $0.key }.flatMap { [$0.key, $0.value] as [any Encodable] }
    }
}

extension Collection {
    /// Returns the elements, ordered by the canonical JSON of `key`.
    fileprivate func sortedByJSON<Key: Encodable>(of key: (Element) -> Key) throws -> [Element] {
        guard count > 1 else { return Array(self) }
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        // Accept NaN and infinities, because this order is also used for Avro, which allows them.
        encoder.nonConformingFloatEncodingStrategy = .convertToString(
            positiveInfinity: "Infinity", negativeInfinity: "-Infinity", nan: "NaN")
        return try map { (element: $0, json: try encoder.encode(CanonicalValue(key($0)))) }
            .sorted { $0.json.lexicographicallyPrecedes($1.json) }.map(\.element)
    }
}

// MARK: Encoder

/// Forwards to another encoder, and wraps each nested value in `CanonicalValue`.
private struct CanonicalEncoder: Encoder {
    let base: any Encoder
    var codingPath: [any CodingKey] { base.codingPath }
    var userInfo: [CodingUserInfoKey: Any] { base.userInfo }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        KeyedEncodingContainer(Keyed(base: base.container(keyedBy: type)))
    }
    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        Unkeyed(base: base.unkeyedContainer())
    }
    func singleValueContainer() -> any SingleValueEncodingContainer {
        SingleValue(base: base.singleValueContainer())
    }

    private struct Keyed<Key: CodingKey>: KeyedEncodingContainerProtocol {
        var base: KeyedEncodingContainer<Key>
        var codingPath: [any CodingKey] { base.codingPath }

        mutating func encodeNil(forKey key: Key) throws { try base.encodeNil(forKey: key) }
        mutating func encode(_ value: Int128, forKey key: Key) throws {
            try base.encode(value, forKey: key)
        }
        mutating func encode(_ value: UInt128, forKey key: Key) throws {
            try base.encode(value, forKey: key)
        }
        mutating func encode(_ value: some Encodable, forKey key: Key) throws {
            try base.encode(CanonicalValue(value), forKey: key)
        }
        mutating func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) -> KeyedEncodingContainer<Nested> {
            KeyedEncodingContainer(
                Keyed<Nested>(base: base.nestedContainer(keyedBy: type, forKey: key)))
        }
        mutating func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
            Unkeyed(base: base.nestedUnkeyedContainer(forKey: key))
        }
        mutating func superEncoder() -> any Encoder { CanonicalEncoder(base: base.superEncoder()) }
        mutating func superEncoder(forKey key: Key) -> any Encoder {
            CanonicalEncoder(base: base.superEncoder(forKey: key))
        }
    }

    private struct Unkeyed: UnkeyedEncodingContainer {
        var base: any UnkeyedEncodingContainer
        var codingPath: [any CodingKey] { base.codingPath }
        var count: Int { base.count }

        mutating func encodeNil() throws { try base.encodeNil() }
        mutating func encode(_ value: Int128) throws { try base.encode(value) }
        mutating func encode(_ value: UInt128) throws { try base.encode(value) }
        mutating func encode(_ value: some Encodable) throws {
            try base.encode(CanonicalValue(value))
        }
        mutating func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type
        ) -> KeyedEncodingContainer<Nested> {
            KeyedEncodingContainer(Keyed<Nested>(base: base.nestedContainer(keyedBy: type)))
        }
        mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
            Unkeyed(base: base.nestedUnkeyedContainer())
        }
        mutating func superEncoder() -> any Encoder { CanonicalEncoder(base: base.superEncoder()) }
    }

    private struct SingleValue: SingleValueEncodingContainer {
        var base: any SingleValueEncodingContainer
        var codingPath: [any CodingKey] { base.codingPath }

        mutating func encodeNil() throws { try base.encodeNil() }
        mutating func encode(_ value: Int128) throws { try base.encode(value) }
        mutating func encode(_ value: UInt128) throws { try base.encode(value) }
        mutating func encode(_ value: some Encodable) throws {
            try base.encode(CanonicalValue(value))
        }
    }
}
