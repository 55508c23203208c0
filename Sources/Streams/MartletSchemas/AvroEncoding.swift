import Foundation
import KafkaText
import SchemaLanguages
import StreamsCore

/// Encodes a `Codable` value as the JSON that `AvroCodec` writes. It follows the schema to choose
/// union branches and time representations.
///
/// Each encoder handles one node of the schema, and `json` assembles its children.
final class AvroEncoding: Encoder {
    private enum Part {
        case value(JSONValue)
        /// A value that a nested container is still encoding.
        case encoding(AvroEncoding)

        func json() throws -> JSONValue {
            switch self {
            case .value(let value): value
            case .encoding(let encoding): try encoding.json()
            }
        }
    }

    private enum Content {
        case nothing
        case value(JSONValue)
        case elements([Part])
        case members([(name: String, part: Part)])
    }

    private let schema: AvroSchema
    /// The Avro type of the value being encoded. For a union, it becomes the matching branch once a
    /// container is opened.
    private var type: AvroType
    private var isBranch = false
    private var content = Content.nothing
    private var failure: FormatError?
    let codingPath: [any CodingKey]
    let userInfo: [CodingUserInfoKey: Any] = [:]

    private init(_ schema: AvroSchema, _ type: AvroType, _ path: [any CodingKey]) {
        self.schema = schema
        self.type = type
        codingPath = path
    }

    static func json(_ value: some Encodable, _ schema: AvroSchema) throws -> JSONValue {
        try json(value, schema, schema.root, [])
    }

    private static func json(
        _ value: some Encodable, _ schema: AvroSchema, _ type: AvroType, _ path: [any CodingKey]
    ) throws -> JSONValue {
        if let leaf = value as? any AvroLeaf { return try json(leaf, schema, type, path) }
        let encoding = AvroEncoding(schema, type, path)
        try value.encodeSorted(to: encoding)
        return try encoding.json()
    }

    private static func json(
        _ leaf: any AvroLeaf, _ schema: AvroSchema, _ type: AvroType, _ path: [any CodingKey]
    ) throws -> JSONValue {
        let json: JSONValue
        do { json = try leaf.json(as: schema.scalars(of: type)) } catch let error as FormatError {
            throw FormatError("\(path.text): \(error)")
        }
        // For a union, tag the value with the branch that its Swift type prefers: a number, for
        // example, fits several Avro types.
        guard case .union(let branches) = type,
            let kind = leaf.kinds.first(where: { kind in
                branches.contains { $0.name == kind.rawValue }
            })
        else { return json }
        return .object(JSONObject([(kind.rawValue, json)]))
    }

    // MARK: Result

    private func json() throws -> JSONValue {
        if let failure { throw failure }
        let value: JSONValue
        switch content {
        // Encode an empty record: a type without properties may not have opened a container.
        case .nothing: value = .object(try record([]))
        case .value(let known): return known
        case .elements(let parts): value = .array(try parts.map { try $0.json() })
        case .members(let members): value = .object(try record(members))
        }
        // Tag the union branch, since several branches may accept the value.
        return isBranch ? .object(JSONObject([(type.name, value)])) : value
    }

    private func record(_ members: [(name: String, part: Part)]) throws -> JSONObject {
        var members = members
        // Sort the entries of an Avro map, because a dictionary's order differs between processes.
        if type.valueType != nil { members.sort { UTF8Key($0.name) < UTF8Key($1.name) } }
        var object = JSONObject(try members.map { ($0.name, try $0.part.json()) })
        for field in schema.fields(of: type) ?? [] where object[field.name] == nil {
            // `Codable` omits nil properties. Write null explicitly, since the field's default may
            // differ.
            if field.type.takesNull { object[field.name] = .null }
        }
        return object
    }

    // MARK: Containers

    private func open(_ what: String, where fits: (AvroType) -> Bool) {
        guard case .union(let branches) = type else { return }
        let candidates = branches.filter(fits)
        guard let only = candidates.first, candidates.count == 1 else {
            failure = FormatError(
                candidates.isEmpty
                    ? "\(codingPath.text): the schema expects \(branches.names), not \(what)"
                    : "\(codingPath.text): \(what) matches several union branches "
                        + "(\(candidates.names)), which is not supported")
            return
        }
        type = only
        isBranch = true
    }

    func container<Key: CodingKey>(keyedBy _: Key.Type) -> KeyedEncodingContainer<Key> {
        if case .nothing = content {
            content = .members([])
            open("an object") { schema.fields(of: $0) != nil || $0.valueType != nil }
        }
        return KeyedEncodingContainer(Members(encoding: self))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        if case .nothing = content {
            content = .elements([])
            open("an array") { $0.itemType != nil }
        }
        return Elements(encoding: self)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { Single(encoding: self) }

    private func memberType(_ key: any CodingKey) throws -> AvroType {
        if let failure { throw failure }
        if let values = type.valueType { return values }
        guard let field = schema.fields(of: type)?.first(where: { $0.name == key.stringValue })
        else {
            throw FormatError(
                "\(codingPath.text): the schema's type \(type.name) has no field "
                    + "\(key.stringValue): add the field to the schema, or omit the property "
                    + "from CodingKeys")
        }
        return field.type
    }

    private func add(_ part: Part, _ key: any CodingKey) {
        guard case .members(var members) = content else { return }
        content = .nothing
        members.append((key.stringValue, part))
        content = .members(members)
    }

    private func add(_ part: Part) {
        guard case .elements(var elements) = content else { return }
        content = .nothing
        elements.append(part)
        content = .elements(elements)
    }

    private var count: Int {
        if case .elements(let elements) = content { elements.count } else { 0 }
    }

    /// Returns an encoder for a keyed child or an array element.
    private func below(_ key: any CodingKey, isElement: Bool) -> AvroEncoding {
        let below = AvroEncoding(schema, type, codingPath + [key])
        do {
            below.type = try isElement ? itemType() : memberType(key)
        } catch { below.failure = FormatError("\(error)") }
        if isElement { add(.encoding(below)) } else { add(.encoding(below), key) }
        return below
    }

    private func itemType() throws -> AvroType {
        if let failure { throw failure }
        guard let items = type.itemType else {
            throw FormatError("\(codingPath.text): the schema expects \(type.name), not an array")
        }
        return items
    }

    private struct Members<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let encoding: AvroEncoding
        var codingPath: [any CodingKey] { encoding.codingPath }

        func encodeNil(forKey key: Key) throws { encoding.add(.value(.null), key) }
        func encode(_ value: some Encodable, forKey key: Key) throws {
            let type = try encoding.memberType(key)
            encoding.add(
                .value(
                    try AvroEncoding.json(value, encoding.schema, type, codingPath + [key])), key)
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) -> KeyedEncodingContainer<Nested> {
            encoding.below(key, isElement: false).container(keyedBy: type)
        }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
            encoding.below(key, isElement: false).unkeyedContainer()
        }
        func superEncoder() -> any Encoder { encoding.below(PathKey("super"), isElement: false) }
        func superEncoder(forKey key: Key) -> any Encoder {
            encoding.below(key, isElement: false)
        }
    }

    private struct Elements: UnkeyedEncodingContainer {
        let encoding: AvroEncoding
        var codingPath: [any CodingKey] { encoding.codingPath }
        var count: Int { encoding.count }

        func encodeNil() throws { encoding.add(.value(.null)) }
        func encode(_ value: some Encodable) throws {
            let path = codingPath + [PathKey("\(count)")]
            let type = try encoding.itemType()
            encoding.add(.value(try AvroEncoding.json(value, encoding.schema, type, path)))
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type
        ) -> KeyedEncodingContainer<Nested> {
            encoding.below(PathKey("\(count)"), isElement: true).container(keyedBy: type)
        }
        func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
            encoding.below(PathKey("\(count)"), isElement: true).unkeyedContainer()
        }
        func superEncoder() -> any Encoder {
            encoding.below(PathKey("\(count)"), isElement: true)
        }
    }

    private struct Single: SingleValueEncodingContainer {
        let encoding: AvroEncoding
        var codingPath: [any CodingKey] { encoding.codingPath }

        func encodeNil() throws { encoding.content = .value(.null) }
        func encode(_ value: some Encodable) throws {
            encoding.content = .value(
                try AvroEncoding.json(value, encoding.schema, encoding.type, codingPath))
        }
    }
}

/// A coding key for an array index or for `super`.
struct PathKey: CodingKey {
    let stringValue: String
    let intValue: Int?

    init(_ text: String) {
        stringValue = text
        intValue = Int(text)
    }
    init(stringValue: String) { self.init(stringValue) }
    init(intValue: Int) { self.init("\(intValue)") }
}

extension [any CodingKey] {
    /// The path for error messages, such as `customer.name`.
    var text: String {
        isEmpty ? "the value" : map(\.stringValue).joined(separator: ".")
    }
}

extension [AvroType] {
    var names: String { map(\.name).joined(separator: ", ") }
}

extension AvroType {
    var valueType: AvroType? { if case .map(let type, _) = self { type } else { nil } }
    var itemType: AvroType? { if case .array(let type, _) = self { type } else { nil } }

    var takesNull: Bool {
        switch self {
        case .primitive(.null, _): true
        case .union(let branches): branches.contains { $0.name == "null" }
        default: false
        }
    }
}

extension AvroSchema {
    /// The fields of a record; nil for other types.
    func fields(of type: AvroType) -> [AvroField]? {
        guard case .named(let name) = type, case .record(let fields, _)? = definitions[name]?.kind
        else { return nil }
        return fields
    }

    /// Returns the Avro type, or each branch of a union, with the properties that define its
    /// logical type.
    func scalars(of type: AvroType) -> [AvroScalar] {
        switch type {
        case .union(let branches): return branches.flatMap { scalars(of: $0) }
        case .primitive(let primitive, let properties):
            return [AvroScalar(kind: .primitive(primitive), properties: properties)]
        case .named(let name):
            guard let definition = definitions[name], case .fixed(let size) = definition.kind
            else { return [AvroScalar(kind: .other)] }
            return [AvroScalar(kind: .fixed(size), properties: definition.properties)]
        case .array, .map: return [AvroScalar(kind: .other)]
        }
    }
}

/// The description of a scalar Avro type that is needed to convert Foundation values.
struct AvroScalar {
    enum Kind: Equatable {
        case primitive(AvroPrimitive)
        case fixed(Int)
        case other
    }

    let kind: Kind
    var properties = JSONObject()

    var logicalType: String? { properties["logicalType"]?.string }
    var isBytes: Bool { if case .fixed = kind { true } else { kind == .primitive(.bytes) } }
}
