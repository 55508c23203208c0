import KafkaText

/// Parses a sequence of schemas. Each can refer to the named types of earlier ones.
struct AvroParser {
    let checks: SchemaChecks
    private let budget: SchemaBudget
    private(set) var definitions: UTF8Dictionary<AvroDefinition> = [:]
    /// The `fields`, `symbols` or `size` of each named type, as written.
    private var contents: UTF8Dictionary<JSONValue> = [:]

    private static let ofSchemas: Set<String> = [
        "type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items",
        "values",
    ]
    private static let ofFields: Set<String> = [
        "name", "type", "doc", "default", "order", "aliases",
    ]

    init(checks: SchemaChecks, budget: SchemaBudget) {
        self.checks = checks
        self.budget = budget
    }

    /// Parses a schema, given as JSON or as a bare type name.
    mutating func parse(_ text: String) throws(DataError) -> AvroType {
        let json: JSONValue
        do throws(DataError) { json = try budget.parseJSON(text.withoutJSONComments) } catch {
            guard !budget.isExceeded else { throw error }
            let name = text.javaTrimmed
            guard AvroPrimitive(rawValue: name) != nil || definitions[name] != nil else {
                throw DataError("the Avro schema cannot be parsed: \(error)")
            }
            json = .string(name)
        }
        return try type(json, in: "", at: "", depth: 0)
    }

    private mutating func type(
        _ json: JSONValue, in namespace: String, at location: String, depth: Int
    ) throws(DataError) -> AvroType {
        guard depth < SchemaLimits.depth else {
            throw error(location, "types are nested deeper than \(SchemaLimits.depth) levels")
        }
        try budget.spend(on: location)
        switch json {
        case .string(let name): return try named(name, JSONObject(), in: namespace, at: location)
        case .array(let branches):
            return try union(branches, in: namespace, at: location, depth: depth)
        case .object(let object):
            guard let type = object["type"] else {
                throw error(location, "a type object must have a \"type\" attribute")
            }
            guard let name = type.string else {
                // `{"type": X}`, where X is an object or a union, is parsed as X.
                return try self.type(type, in: namespace, at: location + "/type", depth: depth + 1)
            }
            return try self.type(name, object, in: namespace, at: location, depth: depth)
        default:
            throw error(
                location, "expected a type name, a type object or a union, got \(json.kind)")
        }
    }

    private mutating func type(
        _ name: String, _ object: JSONObject, in namespace: String, at location: String, depth: Int
    ) throws(DataError) -> AvroType {
        switch name {
        case "record", "error", "enum", "fixed":
            return try define(name, object, in: namespace, at: location, depth: depth)
        case "array":
            guard let items = object["items"] else {
                throw error(location, "an array type must have an \"items\" attribute")
            }
            let type = try self.type(
                items, in: namespace, at: location + "/items", depth: depth + 1)
            return .array(type, rest(of: object, without: Self.ofSchemas))
        case "map":
            guard let values = object["values"] else {
                throw error(location, "a map type must have a \"values\" attribute")
            }
            let type = try self.type(
                values, in: namespace, at: location + "/values", depth: depth + 1)
            return .map(type, rest(of: object, without: Self.ofSchemas))
        default: return try named(name, object, in: namespace, at: location)
        }
    }

    private func named(
        _ name: String, _ object: JSONObject, in namespace: String, at location: String
    ) throws(DataError) -> AvroType {
        if let primitive = AvroPrimitive(rawValue: name) {
            return .primitive(primitive, rest(of: object, without: Self.ofSchemas))
        }
        try allocate(name, in: namespace)
        for candidate in [AvroName(name, in: namespace).full, AvroName(name, in: "").full]
        where definitions[candidate] != nil { return .named(candidate) }
        throw error(
            location,
            "unknown type \"\(name)\": it is not a primitive type, and is defined neither earlier "
                + "in this schema nor in a referenced schema")
    }

    private mutating func union(
        _ branches: [JSONValue], in namespace: String, at location: String, depth: Int
    ) throws(DataError) -> AvroType {
        var types: [AvroType] = []
        var names = UTF8Set()
        for (index, branch) in branches.enumerated() {
            let location = "\(location)/\(index)"
            let type = try self.type(branch, in: namespace, at: location, depth: depth + 1)
            if case .union = type {
                throw error(location, "a union cannot directly contain another union")
            }
            guard names.insert(type.name).inserted else {
                throw error(location, "the union contains \(type.name) twice")
            }
            types.append(type)
        }
        return .union(types)
    }

    // MARK: Named types

    private mutating func define(
        _ kind: String, _ object: JSONObject, in namespace: String, at location: String, depth: Int
    ) throws(DataError) -> AvroType {
        guard let given = object["name"]?.string, !given.isEmpty else {
            throw error(
                location,
                "\(kind == "enum" ? "an" : "a") \(kind) type must have a \"name\" attribute")
        }
        let name = AvroName(given, in: object["namespace"]?.string ?? namespace)
        try allocate(name.name, in: name.namespace)
        try check(name.name, at: location)
        // An inherited namespace has been checked with the enclosing type.
        if !name.namespace.hasSameBytes(as: namespace) {
            for part in name.namespace.split(separator: ".") {
                try check(String(part), at: location)
            }
        }
        let aliases = try texts(object["aliases"], "aliases", at: location)
        for alias in aliases { try allocate(alias, in: name.namespace) }
        let key = kind == "enum" ? "symbols" : kind == "fixed" ? "size" : "fields"
        let content = JSONValue.array([.string(key), object[key] ?? .null])
        if let earlier = contents.updateValue(content, forKey: name.full) {
            // Avro 1.12 allows a definition to be repeated.
            try budget.spend(on: content)
            if earlier == content { return .named(name.full) }
        }
        guard definitions[name.full] == nil, AvroPrimitive(rawValue: name.full) == nil else {
            throw error(location, "the type \(name.full) is defined twice")
        }
        var definition = AvroDefinition(
            name: name, kind: .record([], isError: kind == "error"), doc: object["doc"]?.string,
            aliases: aliases.map { AvroName($0, in: name.namespace) },
            properties: rest(of: object, without: Self.ofSchemas))
        // Register the type first, so that its fields can refer to it.
        definitions[name.full] = definition
        switch kind {
        case "enum":
            definition.properties["default"] = nil
            let (symbols, defaultSymbol) = try symbols(object, at: location)
            definition.kind = .enumeration(symbols, defaultSymbol: defaultSymbol)
            definition.indexes = UTF8Dictionary(zip(symbols, symbols.indices))
        case "fixed":
            guard let size = object["size"]?.integer, size >= 0 else {
                throw error(
                    location, "a fixed type must have a \"size\" attribute with its number of bytes"
                )
            }
            definition.kind = .fixed(size: size)
        default:
            let fields = try fields(object, in: name.namespace, at: location, depth: depth)
            definition.kind = .record(fields, isError: kind == "error")
            definition.indexes = UTF8Dictionary(zip(fields.map(\.name), fields.indices))
        }
        definitions[name.full] = definition
        if checks == .all { try checkDefaults(of: definition, at: location) }
        return .named(name.full)
    }

    private func symbols(
        _ object: JSONObject, at location: String
    ) throws(DataError) -> (symbols: [String], defaultSymbol: String?) {
        guard object["symbols"] != nil else {
            throw error(location, "an enum type must have a \"symbols\" attribute")
        }
        let symbols = try texts(object["symbols"], "symbols", at: location)
        for symbol in symbols { try check(symbol, at: location + "/symbols") }
        guard UTF8Set(symbols).count == symbols.count else {
            throw error(location + "/symbols", "the enum has a duplicate symbol")
        }
        let defaultSymbol = object["default"]?.string
        // The default must equal a symbol byte for byte. For a stored schema, a Unicode-equivalent
        // symbol is enough, because earlier releases accepted that.
        if let defaultSymbol, !symbols.containsBytes(of: defaultSymbol),
            checks == .all || !symbols.contains(defaultSymbol)
        {
            throw error(
                location, "the default \"\(defaultSymbol)\" is not one of the enum's symbols")
        }
        return (symbols, defaultSymbol)
    }

    private mutating func fields(
        _ object: JSONObject, in namespace: String, at location: String, depth: Int
    ) throws(DataError) -> [AvroField] {
        guard let list = object["fields"]?.array else {
            throw error(location, "a record type must have a \"fields\" array")
        }
        var fields: [AvroField] = []
        var names = UTF8Set()
        for (index, json) in list.enumerated() {
            let location = "\(location)/fields/\(index)"
            guard let member = json.object, let name = member["name"]?.string else {
                throw error(location, "a field must be an object with a \"name\" attribute")
            }
            guard let type = member["type"] else {
                throw error(location, "field \(name) has no type")
            }
            try check(name, at: location)
            guard names.insert(name).inserted else {
                throw error(location, "the record has two fields named \(name)")
            }
            let order = member["order"]?.string?.lowercased()
            guard ["ascending", "descending", "ignore", nil].contains(order) else {
                throw error(location, "a field's \"order\" must be ascending, descending or ignore")
            }
            fields.append(
                AvroField(
                    name: name,
                    type: try self.type(
                        type, in: namespace, at: location + "/type", depth: depth + 1),
                    doc: member["doc"]?.string, defaultValue: member["default"],
                    order: order == "ascending" ? nil : order,
                    aliases: try texts(member["aliases"], "aliases", at: location),
                    properties: rest(of: member, without: Self.ofFields)))
        }
        return fields
    }

    // MARK: Parts

    /// Counts the memory of a type's full name toward the schema's memory limit. The full name
    /// includes the namespace even if the source omits it.
    private func allocate(_ name: String, in namespace: String) throws(DataError) {
        try budget.allocate(4 * (name.utf8.count + namespace.utf8.count))
    }

    private func texts(
        _ json: JSONValue?, _ name: String, at location: String
    ) throws(DataError) -> [String] {
        guard let json else { return [] }
        guard let elements = json.array, elements.allSatisfy({ $0.string != nil }) else {
            throw error(location, "\"\(name)\" must be an array of strings")
        }
        return elements.compactMap(\.string)
    }

    private func rest(of object: JSONObject, without names: Set<String>) -> JSONObject {
        guard object.members.contains(where: { !names.contains($0.name) }) else {
            return JSONObject()
        }
        return JSONObject(
            object.members.filter { !names.contains($0.name) }.map { ($0.name, $0.value) })
    }

    private func check(_ name: String, at location: String) throws(DataError) {
        guard checks == .all else { return }
        let isValid = name.utf8.enumerated().allSatisfy { index, byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "_"):
                true
            case UInt8(ascii: "0")...UInt8(ascii: "9"): index > 0
            default: false
            }
        }
        guard isValid, !name.isEmpty else {
            throw error(
                location,
                "\"\(name)\" is not a valid Avro name: use only letters, digits and _, and do not "
                    + "start with a digit")
        }
    }

    private func checkDefaults(
        of definition: AvroDefinition, at location: String
    ) throws(DataError) {
        guard case .record(let fields, _) = definition.kind else { return }
        let matcher = AvroValueMatcher(definitions: definitions, budget: budget, isDefault: true)
        for (index, field) in fields.enumerated() {
            guard let value = field.defaultValue, try !matcher.accepts(value, as: field.type) else {
                continue
            }
            throw error(
                "\(location)/fields/\(index)",
                "the default \(value) of field \(field.name) is not a valid \(field.type.name)")
        }
    }

    private func error(_ location: String, _ reason: String) -> DataError {
        DataError("at \(location.isEmpty ? "the top level" : location): \(reason)")
    }
}

extension String {
    /// The JSON text with spaces in place of `//` and `/* */` comments, which Avro's Java parser
    /// allows. An unclosed comment remains, so that parsing fails at its position.
    fileprivate var withoutJSONComments: String {
        let slash = UInt8(ascii: "/")
        let star = UInt8(ascii: "*")
        guard utf8.contains(slash) else { return self }
        var bytes = Array(utf8)
        var index = 0
        var isInString = false
        while index + 1 < bytes.count {
            let byte = bytes[index]
            let next = bytes[index + 1]
            var end = index + (isInString && byte == UInt8(ascii: "\\") ? 2 : 1)
            if byte == UInt8(ascii: "\"") { isInString.toggle() }
            if !isInString, byte == slash, next == slash || next == star {
                if next == slash {
                    end = bytes[index...].firstIndex { $0 == 0x0a || $0 == 0x0d } ?? bytes.count
                } else {
                    let close = bytes.indices.dropFirst(index + 3).first {
                        bytes[$0 - 1] == star && bytes[$0] == slash
                    }
                    guard let close else { break }
                    end = close + 1
                }
                for position in index..<end { bytes[position] = 0x20 }
            }
            index = end
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
