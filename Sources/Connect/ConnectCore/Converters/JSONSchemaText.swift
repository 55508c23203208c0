import KafkaText

/// The JSON encoding of the schemas that Connect's JSON converter embeds in messages.
extension JSONWriter {
    /// Appends a schema, with its members in Java's order.
    ///
    /// - Parameter field: the struct field that the schema belongs to, if any.
    mutating func append(
        schema: ConnectSchema, field: ConnectField? = nil
    ) throws(DataError) {
        append("{\"type\":\"")
        append(schema.type.nameInJSON)
        append("\"")
        switch schema.type {
        case .array: try append(part: "items", schema.valueSchema)
        case .map:
            try append(part: "keys", schema.keySchema)
            try append(part: "values", schema.valueSchema)
        case .struct:
            append(",\"fields\":[")
            for field in schema.fields {
                if field.index > 0 { append(",") }
                try append(schema: field.schema, field: field)
            }
            append("]")
        default: break
        }
        append(schema.isOptional ? ",\"optional\":true" : ",\"optional\":false")
        if let name = schema.name { append(member: ",\"name\":", name) }
        if let version = schema.version {
            append(",\"version\":")
            append(String(version))
        }
        if let doc = schema.doc { append(member: ",\"doc\":", doc) }
        append(schema.parameters)
        if !schema.defaultValue.isNull {
            append(",\"default\":")
            try append(schema.defaultValue, schema)
        }
        if let field {
            append(",\"field\":")
            append(raw: field.quotedName)
        }
        append("}")
    }

    private mutating func append(
        part name: String, _ schema: ConnectSchema?
    ) throws(DataError) {
        append(",\"\(name)\":")
        guard let schema else { return append("null") }
        try append(schema: schema)
    }

    private mutating func append(member: String, _ text: String) {
        append(member)
        var quoted: [UInt8] = []
        quoted.append(quoted: text)
        append(raw: quoted)
    }

    private mutating func append(_ parameters: [ConnectSchema.Parameter]) {
        guard !parameters.isEmpty else { return }
        append(",\"parameters\":{")
        for (index, parameter) in parameters.enumerated() {
            if index > 0 { append(",") }
            append(member: "", parameter.name)
            append(member: ":", parameter.value)
        }
        append("}")
    }
}

extension JSONReader {
    /// Maximum nesting depth of a schema. It bounds the parsing time, because nested JSON is
    /// scanned once per enclosing level.
    static let maxSchemaDepth = 100

    /// The state for parsing one schema: whether nulls in default values are replaced with
    /// defaults, and the schema's size so far, which is limited.
    private struct SchemaContext {
        let fillsDefaults: Bool
        var budget = SchemaBudget()
    }

    /// Reads a schema, or returns nil for `null`. Members may be in any order; unknown ones are
    /// ignored.
    ///
    /// - Parameter fillsDefaults: whether nulls within a default value are replaced with their own
    ///   defaults.
    mutating func schema(fillsDefaults: Bool) throws(DataError) -> ConnectSchema? {
        var context = SchemaContext(fillsDefaults: fillsDefaults)
        return try schema(&context, depth: 0)?.schema
    }

    /// Reads a schema and the name of the field that it belongs to.
    private mutating func schema(
        _ context: inout SchemaContext, depth: Int
    ) throws(DataError) -> (schema: ConnectSchema, field: String?)? {
        if null() { return nil }
        guard depth < Self.maxSchemaDepth else {
            throw failure("the schema is nested deeper than \(Self.maxSchemaDepth) levels")
        }
        let places = try places()
        let end = position
        defer { position = end }
        var builder = SchemaBuilder(try type(at: places["type"]))
        try readContent(of: &builder, places, &context, depth)
        try readDescription(of: &builder, places)
        do throws(DataError) {
            if let place = places["default"] {
                position = place
                builder.defaultValue = try value(
                    try builder.build(), fillsDefaults: context.fillsDefaults)
            }
            return (try context.budget.admit(try builder.build()), try text(places["field"]))
        } catch { throw DataError("invalid schema of type \(builder.type.rawValue): \(error)") }
    }

    /// Scans an object and returns the start position of each member's value.
    private mutating func places() throws(DataError) -> [String: Int] {
        var places: [String: Int] = [:]
        try open(.brace)
        var isFirst = true
        while try next(until: .closingBrace, isFirst: &isFirst) {
            let name = try name()
            _ = peek()
            places[name] = position
            try skip()
        }
        return places
    }

    private mutating func type(at place: Int?) throws(DataError) -> SchemaType {
        guard let name = try text(place) else {
            throw failure("the schema is missing the field \"type\"")
        }
        guard let type = SchemaType(nameInJSON: name) else {
            throw failure("unknown schema type \"\(name)\"")
        }
        return type
    }

    /// Reads the nested schemas of elements, keys, values and fields.
    private mutating func readContent(
        of builder: inout SchemaBuilder, _ places: [String: Int], _ context: inout SchemaContext,
        _ depth: Int
    ) throws(DataError) {
        switch builder.type {
        case .array:
            builder.valueSchema = try schema(at: places["items"], "items", &context, depth)
        case .map:
            builder.keySchema = try schema(at: places["keys"], "keys", &context, depth)
            builder.valueSchema = try schema(at: places["values"], "values", &context, depth)
        case .struct:
            guard let place = places["fields"] else {
                throw failure("the struct schema is missing the array \"fields\"")
            }
            position = place
            try open(.bracket)
            var isFirst = true
            while try next(until: .closingBracket, isFirst: &isFirst) {
                let found = try schema(&context, depth: depth + 1)
                guard let found, let name = found.field else {
                    throw failure("a field of the struct schema is missing its name (\"field\")")
                }
                builder.field(name, found.schema)
            }
        default: break
        }
    }

    private mutating func schema(
        at place: Int?, _ member: String, _ context: inout SchemaContext, _ depth: Int
    ) throws(DataError) -> ConnectSchema {
        if let place {
            position = place
            if let found = try schema(&context, depth: depth + 1) { return found.schema }
        }
        throw failure("the schema is missing the field \"\(member)\"")
    }

    private mutating func readDescription(
        of builder: inout SchemaBuilder, _ places: [String: Int]
    ) throws(DataError) {
        builder.name = try text(places["name"])
        builder.doc = try text(places["doc"])
        if let place = places["optional"] {
            position = place
            builder.isOptional = peek() == UInt8(ascii: "t")
        }
        if let place = places["version"] {
            position = place
            if !null() { builder.version = try number().small.flatMap { Int32(exactly: $0) } }
        }
        guard let place = places["parameters"] else { return }
        position = place
        if null() { return }
        try open(.brace)
        var indexes = UTF8Dictionary<Int>()
        var isFirst = true
        while try next(until: .closingBrace, isFirst: &isFirst) {
            let name = try name()
            let parameter = ConnectSchema.Parameter(name, try string())
            if let index = indexes[name] {
                builder.parameters[index] = parameter
            } else {
                indexes[name] = builder.parameters.count
                builder.parameters.append(parameter)
            }
        }
    }

    private mutating func text(_ place: Int?) throws(DataError) -> String? {
        guard let place else { return nil }
        position = place
        if null() { return nil }
        return try string()
    }
}

extension SchemaType {
    /// The type's name in JSON, which differs from `rawValue` for floats.
    fileprivate var nameInJSON: String {
        switch self {
        case .float32: "float"
        case .float64: "double"
        default: rawValue
        }
    }

    fileprivate init?(nameInJSON name: String) {
        guard let type = Self.allCases.first(where: { $0.nameInJSON == name }) else { return nil }
        self = type
    }
}
