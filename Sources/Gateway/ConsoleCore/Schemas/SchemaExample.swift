import KafkaText
import SchemaLanguages

/// Generates an example value of a schema. A recursive type ends at its first optional part.
struct SchemaExample {
    /// The maximum number of values in an example, and its maximum depth.
    static let maxValues = 5000
    private static let maxDepth = 40
    private static let uuid = "123e4567-e89b-42d3-a456-426614174000"

    private let now: ISOInstant
    private var left = Self.maxValues
    /// The names of the types, or the references, that enclose the current value.
    private var open: [String] = []

    init(now: ISOInstant) { self.now = now }

    /// Counts text that is copied from the schema, so that it cannot multiply the example's size.
    private mutating func count(_ text: String) { left -= text.utf8.count / 64 }

    /// Runs `body` inside a named type. Returns nil if it encloses itself or a limit is reached.
    private mutating func inside(
        _ name: String, _ body: (inout SchemaExample) -> JSONValue
    ) -> JSONValue? {
        guard left > 0, open.count < Self.maxDepth, !open.contains(name) else { return nil }
        open.append(name)
        defer { open.removeLast() }
        return body(&self)
    }

    // MARK: Avro

    /// - Parameter name: the enclosing field's name, which is the example of a string.
    mutating func avro(_ type: AvroType, _ schema: AvroSchema, name: String) -> JSONValue {
        left -= 1
        count(name)
        guard left >= 0 else { return .null }
        if let logical = ReadableAvro(schema: schema).logicalType(type) { return value(logical) }
        switch type {
        case .primitive(.null, _): return .null
        case .primitive(.boolean, _): return false
        case .primitive(.bytes, _): return ""
        case .primitive(.string, let attributes):
            return .string(attributes["logicalType"] == "uuid" ? Self.uuid : name)
        case .primitive: return .integer(0)
        case .array(let items, _):
            return isOpen(items) ? [] : [avro(items, schema, name: name)]
        case .map(let values, _):
            return isOpen(values) ? [:] : ["key": avro(values, schema, name: name)]
        case .union(let branches):
            let branch = branches.first { $0.name != "null" && !isOpen($0) }
            return branch.map { avro($0, schema, name: name) } ?? .null
        case .named(let name): return named(name, schema)
        }
    }

    private func isOpen(_ type: AvroType) -> Bool { open.contains(type.name) }

    private mutating func named(_ name: String, _ schema: AvroSchema) -> JSONValue {
        switch schema.definitions[name]?.kind {
        case .enumeration(let symbols, _)?:
            count(symbols.first ?? "")
            return .stringOrNull(symbols.first)
        case .fixed(let size)?: return .string(String(repeating: "0", count: min(size, 1024)))
        case .record(let fields, _)?:
            let record = inside(name) { example in
                let members = fields.map {
                    ($0.name, example.avro($0.type, schema, name: $0.name))
                }
                return .object(JSONObject(members))
            }
            return record ?? .null
        case nil: return .null
        }
    }

    private func value(_ type: AvroLogicalType) -> JSONValue {
        let time = now.text()
        switch type {
        case .decimal(_, let scale, _):
            return .number(scale == 0 ? "0" : "0." + String(repeating: "0", count: scale))
        case .variableScaleDecimal: return .integer(0)
        case .uuid: return .string(Self.uuid)
        case .date: return .string(String(time.prefix(10)))
        case .time: return .string(String(time.dropFirst(11).dropLast()))
        case .timestamp(_, let isLocal): return .string(isLocal ? String(time.dropLast()) : time)
        }
    }

    // MARK: JSON Schema

    /// - Parameter root: the document in which references are resolved.
    mutating func json(
        _ schema: JSONValue, _ root: JSONValue, name: String, depth: Int = 0
    ) -> JSONValue {
        left -= 1
        count(name)
        guard left >= 0, depth < Self.maxDepth else { return .null }
        let given =
            schema["const"] ?? schema["examples"]?.array?.first ?? schema["enum"]?.array?.first
        if let given = given ?? schema["default"].flatMap({ $0 == .null ? Optional.none : $0 }) {
            left -= given.bytes.count / 64
            return given
        }
        if let reference = schema["$ref"]?.string {
            let target = Self.resolve(reference, root) ?? [:]
            return inside(reference) { $0.json(target, root, name: name, depth: depth + 1) }
                ?? .null
        }
        var result = typed(schema, root, name: name, depth: depth + 1)
        let choice = (schema["oneOf"] ?? schema["anyOf"])?.array?.first { $0["type"] != "null" }
        for part in (schema["allOf"]?.array ?? []) + (choice.map { [$0] } ?? []) {
            let other = json(part, root, name: name, depth: depth + 1)
            if var object = result.object, let more = other.object {
                for member in more.members { object[member.name] = member.value }
                result = .object(object)
            } else if result == .null {
                result = other
            }
        }
        return result
    }

    private static func resolve(_ reference: String, _ root: JSONValue) -> JSONValue? {
        guard reference.hasPrefix("#") else { return nil }
        return reference.dropFirst().split(separator: "/").reduce(Optional(root)) {
            $0?[$1.percentDecoded ?? String($1)]
        }
    }

    private mutating func typed(
        _ schema: JSONValue, _ root: JSONValue, name: String, depth: Int
    ) -> JSONValue {
        let types = schema["type"].map { $0.array ?? [$0] } ?? []
        let implied: String? = schema["properties"] == nil ? nil : "object"
        switch types.compactMap(\.string).first(where: { $0 != "null" }) ?? implied {
        case "object":
            let required = schema["required"]?.array ?? []
            var object = JSONObject()
            for member in schema["properties"]?.object?.members ?? [] where left > 0 {
                let value = json(member.value, root, name: member.name, depth: depth)
                if value != .null || required.contains(.string(member.name)) {
                    object[member.name] = value
                }
            }
            return .object(object)
        case "array":
            let length = min(max(schema["minItems"]?.integer ?? 1, 1), 10)
            let leading = (schema["prefixItems"] ?? schema["items"])?.array
            let items = leading ?? Array(repeating: schema["items"] ?? [:], count: length)
            let elements = items.map { json($0, root, name: name, depth: depth) }
            return .array(elements.filter { $0 != .null })
        case "string": return .string(string(schema, name))
        case "integer", "number": return Self.number(schema)
        case "boolean": return false
        default: return .null
        }
    }

    private func string(_ schema: JSONValue, _ name: String) -> String {
        switch schema["format"]?.string {
        case "date-time": return now.text()
        case "date": return String(now.text().prefix(10))
        case "time": return String(now.text().dropFirst(11))
        case "uuid": return Self.uuid
        case "email": return "user@example.com"
        case "uri": return "https://example.com/"
        case "ipv4": return "192.0.2.1"
        default:
            let length = min(max(0, schema["minLength"]?.integer ?? 0), 1024)
            let text = name + String(repeating: "x", count: max(0, length - name.count))
            return String(text.prefix(max(0, schema["maxLength"]?.integer ?? .max)))
        }
    }

    private static func number(_ schema: JSONValue) -> JSONValue {
        let maximum = schema["maximum"]
        if let low = schema["exclusiveMinimum"]?.int64, low < .max {
            return maximum ?? .integer(low + 1)
        }
        if let minimum = schema["minimum"] { return minimum }
        if let maximum, maximum.double ?? 0 < 0 { return maximum }
        return .integer(0)
    }

    // MARK: Protobuf

    /// Returns nil for a message that encloses itself or has no useful example.
    mutating func message(_ name: String, _ schema: ProtobufSchema) -> JSONValue? {
        if let short = name.droppingBytePrefix("google.protobuf.") {
            let known: [Substring: JSONValue] = [
                "Timestamp": .string(now.text()), "Duration": "1s", "Struct": [:], "Empty": [:],
                "StringValue": "text", "BoolValue": false, "Int32Value": .integer(0),
                "Int64Value": .integer(0), "DoubleValue": .integer(0),
            ]
            return known[short]
        }
        guard case .message(let message)? = schema.types[name]?.kind else { return nil }
        return inside(name) { example in
            var object = JSONObject()
            for field in message.fields + message.oneofs.compactMap(\.fields.first) {
                let type = field.mapTypes?.value ?? field.type
                guard var value = example.field(type, field.name, in: name, schema) else {
                    continue
                }
                if let key = field.mapTypes?.key {
                    let entry = key == "string" ? "key" : key == "bool" ? "true" : "0"
                    value = .object(JSONObject([(entry, value)]))
                } else if field.label == .repeated {
                    value = [value]
                }
                object[field.name] = value
            }
            return .object(object)
        }
    }

    private mutating func field(
        _ type: String, _ name: String, in scope: String, _ schema: ProtobufSchema
    ) -> JSONValue? {
        left -= 1
        count(name)
        guard left >= 0 else { return nil }
        switch ProtobufScalar(rawValue: type) {
        case .string?: return .string(name)
        case .bytes?: return .string("")
        case .bool?: return .boolean(false)
        case _?: return .integer(0)
        case nil: break
        }
        guard let full = schema.types.resolve(type, in: scope) else { return nil }
        guard case .enumeration(let values)? = schema.types[full]?.kind else {
            return message(full, schema)
        }
        count(values.constants.first?.name ?? "")
        return values.constants.first.map { .string($0.name) }
    }
}
