import KafkaText

/// Converts a Connect schema to a JSON Schema with the same members as Confluent's converter, in
/// the same Java `HashMap` order.
struct JSONSchemaGenerator {
    private let settings: JSONSchemaSettings

    private typealias Members = [(name: String, value: JSONValue)]

    /// - Throws: `DataError` for a default value that does not fit its schema.
    static func text(
        _ schema: ConnectSchema, _ settings: JSONSchemaSettings
    ) throws(DataError) -> String {
        try JSONSchemaGenerator(settings: settings).part(schema, index: nil).description
    }

    /// - Parameters:
    ///   - index: the field's index in its struct.
    ///   - isBranch: whether the schema is a branch of a union, which declares nullability itself.
    private func part(
        _ schema: ConnectSchema, index: Int?, isBranch: Bool = false
    ) throws(DataError) -> JSONValue {
        let place: Members = index.map { [("connect.index", .integer($0))] } ?? []
        if JSONSchemaNames.isUnion(schema) {
            var branches: [JSONValue] = schema.isOptional ? [Self.null] : []
            for field in schema.fields {
                branches.append(try part(field.schema, index: field.index, isBranch: true))
            }
            return Self.object(place + [("oneOf", .array(branches))])
        }
        guard schema.isOptional, !isBranch else { return try required(schema, place) }
        return Self.object(place + [("oneOf", .array([Self.null, try required(schema, [])]))])
    }

    private static let null = JSONValue.members(["type": .string("null")])

    private static func object(_ members: Members) -> JSONValue {
        .object(JSONObject(members.map { ($0.name, $0.value) }))
    }

    private func required(
        _ schema: ConnectSchema, _ place: Members
    ) throws(DataError) -> JSONValue {
        var type: Members = []
        var rest: Members = []
        var connectType: String? = schema.type.rawValue
        switch schema.type {
        case .int8, .int16, .int32, .int64: type = [("type", .string("integer"))]
        case .float32, .float64: type = [("type", .string("number"))]
        case .boolean:
            rest = [("type", .string("boolean"))]
            connectType = nil
        case .string:
            type = [enumeration(schema) ?? ("type", .string("string"))]
            connectType = nil
        case .bytes:
            let isNumber = schema.logicalType == .decimal && settings.decimalFormat == .numeric
            type = [("type", .string(isNumber ? "number" : "string"))]
        case .array:
            type = [("type", .string("array"))]
            let items = schema.valueSchema ?? .string
            rest = [("items", try part(items, index: nil, isBranch: settings.requires(items)))]
            connectType = nil
        case .map: (type, rest) = try map(schema)
        case .struct:
            type = [("type", .string("object"))]
            if !settings.allowsOthers { type.append(("additionalProperties", .boolean(false))) }
            var properties: Members = []
            for field in schema.fields {
                properties.append((field.name, try part(field.schema, index: field.index)))
            }
            if !properties.isEmpty { rest = [("properties", Self.properties(properties))] }
            connectType = nil
        }
        return Self.object(
            type + (try texts(schema)) + place + connectProperties(schema, connectType) + rest)
    }

    private static func properties(_ members: Members) -> JSONValue {
        object(JavaHashOrder.filled.sorted(members))
    }

    private func texts(_ schema: ConnectSchema) throws(DataError) -> Members {
        var members: Members = []
        if let name = schema.name { members.append(("title", .string(name))) }
        if let doc = schema.doc { members.append(("description", .string(doc))) }
        if !schema.defaultValue.isNull {
            var writer = JSONSchemaDataWriter(settings)
            _ = try writer.append(schema.defaultValue, schema)
            members.append(("default", try JSONValue(parsing: writer.bytes).withShortNumbers))
        }
        return members
    }

    /// Returns the `connect.*` properties for information that JSON Schema has no keyword for.
    private func connectProperties(_ schema: ConnectSchema, _ type: String?) -> Members {
        var members: Members = []
        if let version = schema.version { members.append(("connect.version", .integer(version))) }
        if let type { members.append(("connect.type", .string(type))) }
        let parameters = schema.parameters
            .filter { !$0.name.hasPrefix(JSONSchemaNames.namespace) }
            .map { (name: $0.name, value: JSONValue.string($0.value)) }
        if !parameters.isEmpty {
            let order = JavaHashOrder.sized(parameters.count)
            members.append(
                (
                    "connect.parameters",
                    Self.object(order.sorted(JavaHashOrder.filled.sorted(parameters)))
                ))
        }
        return members
    }

    /// Converts a map schema to a JSON object if its keys are non-optional strings, and otherwise
    /// to an array of objects with `key` and `value`.
    private func map(_ schema: ConnectSchema) throws(DataError) -> (type: Members, rest: Members) {
        let keys = schema.keySchema ?? .string
        let values = schema.valueSchema ?? .string
        if keys.type == .string, !keys.isOptional {
            return (
                [("type", .string("object"))],
                [("additionalProperties", try part(values, index: nil))]
            )
        }
        let entry: Members = [
            ("key", try part(keys, index: 0)), ("value", try part(values, index: 1)),
        ]
        let items: Members = [("type", .string("object")), ("properties", Self.properties(entry))]
        return ([("type", .string("array"))], [("items", Self.object(items))])
    }

    private func enumeration(_ schema: ConnectSchema) -> (name: String, value: JSONValue)? {
        guard
            schema.parameter(SumTypes.enumeration) != nil
                || schema.parameter(JSONSchemaNames.enumeration) != nil
        else { return nil }
        let prefix = settings.enumParameter + "."
        let values = schema.parameters.filter { $0.name.hasPrefix(prefix) }.map { parameter in
            let name = String(parameter.name.dropFirst(prefix.count))
            return ConnectMap.Entry(name == JSONSchemaNames.null ? .null : .string(name), .null)
        }
        let sorted = JavaHashOrder.filled(values).entries
        return ("enum", .array(sorted.map { $0.key.string.map(JSONValue.string) ?? .null }))
    }
}

extension JSONValue {
    /// The value with trailing zeros removed (`2` for `2.0`), as Java's libraries write defaults.
    fileprivate var withShortNumbers: JSONValue {
        switch self {
        case .number(let text) where text.contains(".") && !text.contains("E"):
            var short = text[...]
            while short.hasSuffix("0") { short.removeLast() }
            return .number(String(short.hasSuffix(".") ? short.dropLast() : short))
        case .array(let elements): return .array(elements.map(\.withShortNumbers))
        case .object(let object):
            return .object(
                JSONObject(object.members.map { ($0.name, $0.value.withShortNumbers) }))
        default: return self
        }
    }
}
