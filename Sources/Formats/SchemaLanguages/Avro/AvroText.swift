import KafkaText

/// Formats a schema for storage as Avro's own library does, so that a schema has the same text
/// regardless of which client sent it.
extension AvroSchema {
    /// The text without whitespace, with each named type defined at its first use.
    package var canonicalText: String {
        var writer = AvroWriter(schema: self, omitting: imported)
        return writer.json(root, in: "").description
    }

    /// Returns the canonical text with referenced types inlined.
    ///
    /// - Throws: `DataError` if the inlined types are nested too deeply.
    package func resolvedText() throws(DataError) -> String {
        var writer = AvroWriter(schema: self, omitting: [])
        let json = writer.json(root, in: "")
        guard !writer.isTooDeep else {
            throw DataError(
                "the resolved schema exceeds the depth limit of \(SchemaLimits.recursion) levels; "
                    + "request it without format=resolved")
        }
        return json.description
    }

    /// The schema with unordered parts sorted by name: custom attributes, aliases, and the members
    /// of default values.
    package var normalized: AvroSchema {
        AvroSchema(
            root: Self.normalized(root), definitions: definitions.mapValues(Self.normalized),
            imported: imported, size: size)
    }

    private static func normalized(_ type: AvroType) -> AvroType {
        switch type {
        case .primitive(let primitive, let rest): .primitive(primitive, sorted(rest))
        case .array(let items, let rest): .array(normalized(items), sorted(rest))
        case .map(let values, let rest): .map(normalized(values), sorted(rest))
        case .union(let branches): .union(branches.map(normalized))
        case .named: type
        }
    }

    private static func normalized(_ definition: AvroDefinition) -> AvroDefinition {
        var definition = definition
        if definition.doc?.isEmpty == true { definition.doc = nil }
        // Sort aliases by the full names that they have when the text is parsed again, at which
        // point an alias without a namespace inherits that of its type.
        let namespace = definition.name.namespace
        definition.aliases = definition.aliases.map {
            (key: UTF8Key(AvroName($0.text(in: namespace), in: namespace).full), alias: $0)
        }
        .sorted { $0.key < $1.key }.map(\.alias)
        definition.properties = sorted(definition.properties)
        if case .record(let fields, let isError) = definition.kind {
            let fields = fields.map { field in
                var field = field
                field.type = normalized(field.type)
                field.aliases = field.aliases.sortedByBytes()
                field.defaultValue = field.defaultValue?.sorted
                field.properties = sorted(field.properties)
                return field
            }
            definition.kind = .record(fields, isError: isError)
        }
        return definition
    }

    private static func sorted(_ rest: JSONObject) -> JSONObject {
        JSONValue.object(rest).sorted.object ?? rest
    }
}

private struct AvroWriter {
    let schema: AvroSchema
    /// Whether the output is incomplete because types were nested beyond the recursion limit. That
    /// is possible only when the types of referenced schemas are inlined.
    private(set) var isTooDeep = false
    private var written: UTF8Set
    private var depth = 0

    /// - Parameter omitted: the types that are only referenced by name.
    init(schema: AvroSchema, omitting omitted: UTF8Set) {
        self.schema = schema
        written = omitted
    }

    mutating func json(_ type: AvroType, in namespace: String) -> JSONValue {
        guard depth < SchemaLimits.recursion else {
            isTooDeep = true
            return .null
        }
        depth += 1
        defer { depth -= 1 }
        switch type {
        case .primitive(let primitive, let rest):
            return rest.isEmpty
                ? .string(primitive.rawValue)
                : Self.object([("type", .string(primitive.rawValue))], rest)
        case .array(let items, let rest):
            return Self.object(
                [("type", .string("array")), ("items", json(items, in: namespace))], rest)
        case .map(let values, let rest):
            return Self.object(
                [("type", .string("map")), ("values", json(values, in: namespace))], rest)
        case .union(let branches):
            return .array(branches.map { json($0, in: namespace) })
        case .named(let name):
            guard let definition = schema.definitions[name] else { return .string(name) }
            guard written.insert(name).inserted else {
                return .string(reference(to: definition.name, in: namespace))
            }
            return json(definition, in: namespace)
        }
    }

    /// Returns the shortest name that resolves to this type when it is parsed in `namespace`.
    private func reference(to name: AvroName, in namespace: String) -> String {
        if name.namespace.isEmpty, written.contains("\(namespace).\(name.name)") {
            return ".\(name.name)"
        }
        return AvroPrimitive(rawValue: name.name) == nil ? name.text(in: namespace) : name.full
    }

    private mutating func json(_ definition: AvroDefinition, in namespace: String) -> JSONValue {
        let name = definition.name
        var members: [(String, JSONValue)] = [
            ("type", .string(definition.kind.name)), ("name", .string(name.name)),
        ]
        if !name.namespace.hasSameBytes(as: namespace) {
            members.append(("namespace", .string(name.namespace)))
        }
        if let doc = definition.doc { members.append(("doc", .string(doc))) }
        switch definition.kind {
        case .record(let fields, _):
            members.append(("fields", .array(fields.map { json($0, in: name.namespace) })))
        case .enumeration(let symbols, let defaultSymbol):
            members.append(("symbols", .array(symbols.map(JSONValue.string))))
            if let defaultSymbol { members.append(("default", .string(defaultSymbol))) }
        case .fixed(let size): members.append(("size", .integer(size)))
        }
        let aliases = definition.aliases.map { $0.text(in: name.namespace) }
        return Self.object(members, definition.properties, aliases: aliases)
    }

    private mutating func json(_ field: AvroField, in namespace: String) -> JSONValue {
        var members: [(String, JSONValue)] = [
            ("name", .string(field.name)), ("type", json(field.type, in: namespace)),
        ]
        if let doc = field.doc { members.append(("doc", .string(doc))) }
        if let value = field.defaultValue { members.append(("default", value)) }
        if let order = field.order { members.append(("order", .string(order))) }
        if !field.aliases.isEmpty {
            members.append(("aliases", .array(field.aliases.map(JSONValue.string))))
        }
        return Self.object(members, field.properties)
    }

    private static func object(
        _ members: [(String, JSONValue)], _ rest: JSONObject, aliases: [String] = []
    ) -> JSONValue {
        var members = members + rest.members.map { ($0.name, $0.value) }
        if !aliases.isEmpty { members.append(("aliases", .array(aliases.map(JSONValue.string)))) }
        return .object(JSONObject(members))
    }
}
