import KafkaText

/// Builds the nodes of a schema. Each reference target is loaded once, after its referrer, which
/// allows recursive schemas.
struct JSONSchemaLoader {
    private let resources: JSONSchemaResources
    private(set) var nodes: [JSONSchemaNode] = []
    private var locations: [JSONSchemaLocation: Int] = [:]
    private var waiting: [(node: Int, json: JSONValue, position: Position)] = []
    /// The estimated bytes that each loaded subschema or type counts toward the memory limit.
    private static let nodeSize = 256
    /// Whether the schema is draft 2019-09 or 2020-12, in which keywords next to `$ref` apply too.
    private let isModern: Bool
    private let budget: SchemaBudget

    init(_ resources: JSONSchemaResources, budget: SchemaBudget) {
        self.resources = resources
        self.budget = budget
        isModern = resources[0].dialect.appliesReferenceSiblings
    }

    mutating func load() throws(DataError) {
        _ = try node(at: "", in: 0)
        while let (index, json, position) = waiting.popLast() {
            let loaded = try load(json, position)
            nodes[index] = nodes[loaded]
        }
    }

    /// Returns the node index of a `$ref` target, or nil if it does not exist. On first use, it
    /// adds a placeholder node and queues the target for loading.
    private mutating func node(at fragment: String, in resource: Int) throws(DataError) -> Int? {
        let location = JSONSchemaLocation(resource: resource, text: UTF8Key(fragment))
        if let index = locations[location] { return index }
        guard let target = try resources.target(at: fragment, in: resource, budget: budget) else {
            return nil
        }
        let index = add(.anything, .null)
        locations[location] = index
        let position = Position(location: "#\(fragment.abbreviated)", resource: target.resource)
        waiting.append((index, target.schema, position))
        return index
    }

    /// The loader's current location.
    private struct Position {
        let location: String
        var resource: Int
        var depth = 0

        func inside(_ name: String) -> Position {
            Position(
                location: "\(location)/\(name.abbreviated)", resource: resource, depth: depth + 1)
        }

        func error(_ reason: String) -> DataError { DataError("at \(location): \(reason)") }
    }

    private mutating func add(
        _ shape: JSONSchemaNode.Shape, _ json: JSONValue
    ) -> Int {
        nodes.append(JSONSchemaNode(shape: shape, json: json))
        return nodes.count - 1
    }

    private mutating func load(
        _ json: JSONValue, _ position: Position
    ) throws(DataError) -> Int {
        guard position.depth < SchemaLimits.depth else {
            throw position.error("schemas are nested deeper than \(SchemaLimits.depth) levels")
        }
        try budget.spend(4 + position.location.utf8.count / 64)
        try budget.allocate(Self.nodeSize)
        if let boolean = json.boolean { return add(boolean ? .anything : .nothing, json) }
        guard let object = json.object else {
            throw position.error("a schema must be an object or a boolean, got \(json.kind)")
        }
        var position = position
        if position.depth > 0 {
            position.resource = resources.resource(of: json, in: position.resource)
        }
        var parts: [Int] = []
        if let reference = object["$ref"] {
            parts.append(try refer(reference, json, position))
        }
        if parts.isEmpty || isModern { parts += try loadParts(object, json, position) }
        var node = JSONSchemaNode(json: json)
        switch parts.count {
        case 0: break
        case 1: node.shape = nodes[parts[0]].shape
        default: node.shape = .combined(.all, parts)
        }
        node.hasDefault = object["default"] != nil
        node.isConnectBytes = object["connect.type"]?.string == "bytes"
        nodes.append(node)
        return nodes.count - 1
    }

    private mutating func refer(
        _ reference: JSONValue, _ json: JSONValue, _ position: Position
    ) throws(DataError) -> Int {
        guard let text = reference.string else {
            throw position.error("\"$ref\" must be a string, got \(reference.kind)")
        }
        try budget.spend(text.utf8.count / 8)
        let uri = URIReference(text)
        let resource = try resources.resource(named: uri, in: position.resource, budget: budget)
        guard let resource, !resources[resource].isMetaschema else {
            // Compatibility checks treat a metaschema as accepting any value.
            if JSONSchemaResources.isMetaschema(text) { return add(.anything, json) }
            throw position.error(
                "\"\(text)\" is not among the schema's references; register that schema and list "
                    + "it in \"references\"")
        }
        guard let target = try node(at: uri.fragment, in: resource) else {
            throw position.error("cannot resolve \"$ref\": \(text)")
        }
        return add(.reference(target), json)
    }

    /// Loads each group of keywords as a separate schema. A value must match all of them.
    private mutating func loadParts(
        _ object: JSONObject, _ json: JSONValue, _ position: Position
    ) throws(DataError) -> [Int] {
        var parts: [Int] = []
        if let values = object["enum"] {
            let mayBeEmpty = resources[position.resource].dialect.draft ?? .draft4 >= .draft6
            guard let values = values.array, mayBeEmpty || !values.isEmpty else {
                throw position.error("\"enum\" must be a non-empty array")
            }
            parts.append(add(.enumeration(values), json))
        }
        for criterion in [JSONSchemaNode.Criterion.all, .any, .one] {
            guard let list = object[criterion.rawValue] else { continue }
            guard let list = list.array, !list.isEmpty else {
                throw position.error("\"\(criterion.rawValue)\" must be an array of schemas")
            }
            var members: [Int] = []
            for (index, element) in list.enumerated() {
                members.append(
                    try load(element, position.inside("\(criterion.rawValue)/\(index)")))
            }
            parts.append(add(.combined(criterion, members), json))
        }
        if let negated = object["not"] {
            let node = try load(negated, position.inside("not"))
            parts.append(add(.negation(node), json))
        }
        if let value = object["const"] { parts.append(add(.constant(value), json)) }
        if object["if"] != nil { parts.append(add(.conditional, json)) }
        return parts + (try loadTypes(object, json, position))
    }

    private mutating func loadTypes(
        _ object: JSONObject, _ json: JSONValue, _ position: Position
    ) throws(DataError) -> [Int] {
        switch object["type"] {
        case .string(let name)?: return [try load(type: name, object, json, position)]
        case .array(let names)?:
            guard !names.isEmpty else {
                throw position.error("\"type\" must not be an empty array")
            }
            var types: [Int] = []
            for name in names {
                guard let name = name.string else {
                    throw position.error("\"type\" must be a string or an array of strings")
                }
                types.append(try load(type: name, object, json, position))
            }
            return [add(.combined(.any, types), json)]
        case nil:
            // Without `type`, infer the types from the keywords.
            var types: [Int] = []
            for (type, keywords) in Self.keywords
            where keywords.contains(where: { object[$0] != nil }) {
                types.append(try load(type: type, object, json, position))
            }
            return types
        default: throw position.error("\"type\" must be a string or an array of strings")
        }
    }

    private static let keywords: [(type: String, keywords: [String])] = [
        (
            "number",
            ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"]
        ),
        (
            "array",
            [
                "items", "additionalItems", "prefixItems", "minItems", "maxItems", "uniqueItems",
                "contains", "unevaluatedItems",
            ]
        ),
        (
            "object",
            [
                "properties", "required", "minProperties", "maxProperties", "dependencies",
                "dependentRequired", "dependentSchemas", "patternProperties",
                "additionalProperties", "propertyNames", "unevaluatedProperties",
            ]
        ),
        ("string", ["minLength", "maxLength", "pattern", "format"]),
    ]

    private mutating func load(
        type: String, _ object: JSONObject, _ json: JSONValue, _ position: Position
    ) throws(DataError) -> Int {
        try budget.spend()
        try budget.allocate(Self.nodeSize)
        let keywords = JSONSchemaKeywords(object, location: position.location, budget: budget)
        // If `type` is an array, use the type's name as the node's source JSON, so that comparisons
        // do not mistake the alternatives for duplicates.
        let json = object["type"]?.array == nil ? json : .string(type)
        switch type {
        case "string":
            return add(.string(try keywords.stringRules()), json)
        case "integer", "number":
            return add(.number(try keywords.numberRules(isInteger: type == "integer")), json)
        case "boolean": return add(.boolean, json)
        case "null": return add(.null, json)
        case "object":
            return add(.object(try objectRules(object, keywords, position)), json)
        case "array": return add(.array(try arrayRules(object, keywords, position)), json)
        default:
            throw position.error(
                "unknown type \"\(type)\"; use string, number, integer, boolean, null, object or "
                    + "array")
        }
    }

    // MARK: Objects and arrays

    private mutating func objectRules(
        _ object: JSONObject, _ keywords: JSONSchemaKeywords, _ position: Position
    ) throws(DataError) -> JSONSchemaNode.ObjectRules {
        var rules = JSONSchemaNode.ObjectRules()
        rules.maxProperties = try keywords.count("maxProperties")
        rules.minProperties = try keywords.count("minProperties")
        rules.required = UTF8Set(try keywords.names("required") ?? [])
        for member in try keywords.members("properties") {
            let node = try load(member.value, position.inside("properties/\(member.name)"))
            rules.properties.append((member.name, node))
            rules.propertyNodes[member.name] = node
            // In draft 3, each property declares itself required.
            if member.value["required"]?.boolean == true { rules.required.insert(member.name) }
        }
        for member in try keywords.members("patternProperties") {
            let node = try load(member.value, position.inside("patternProperties/\(member.name)"))
            rules.patterns.append((member.name, node))
        }
        for key in ["dependencies", "dependentRequired", "dependentSchemas"] {
            for member in try keywords.members(key) {
                if let names = member.value.array {
                    try budget.allocate(4 * member.value.size)
                    rules.requiredWith[member.name] = UTF8Set(names.compactMap(\.string))
                } else {
                    let node = try load(member.value, position.inside("\(key)/\(member.name)"))
                    rules.schemasWith.append((member.name, node))
                }
            }
        }
        rules.additional = try rest(object, "additionalProperties", position)
        if let value = object["unevaluatedProperties"] {
            rules.unevaluated = try load(value, position.inside("unevaluatedProperties"))
        }
        return rules
    }

    private mutating func rest(
        _ object: JSONObject, _ key: String, _ position: Position
    ) throws(DataError) -> JSONSchemaNode.Rest {
        guard let value = object[key] else { return .init() }
        if let isAllowed = value.boolean { return .init(isAllowed: isAllowed) }
        return .init(node: try load(value, position.inside(key)))
    }

    private mutating func arrayRules(
        _ object: JSONObject, _ keywords: JSONSchemaKeywords, _ position: Position
    ) throws(DataError) -> JSONSchemaNode.ArrayRules {
        var rules = JSONSchemaNode.ArrayRules()
        rules.maxItems = try keywords.count("maxItems")
        rules.minItems = try keywords.count("minItems")
        rules.maxContains = try keywords.count("maxContains")
        rules.minContains = try keywords.count("minContains")
        rules.isUnique = object["uniqueItems"]?.boolean ?? false
        // In 2020-12, `prefixItems` replaces the array form of `items`, and `items` then replaces
        // `additionalItems`.
        let hasPrefix = object["prefixItems"] != nil
        let firstKey = hasPrefix ? "prefixItems" : "items"
        if let first = object[firstKey]?.array {
            for (index, element) in first.enumerated() {
                rules.first.append(try load(element, position.inside("\(firstKey)/\(index)")))
            }
        } else if let items = object["items"] {
            rules.items = try load(items, position.inside("items"))
        }
        rules.additional = try rest(object, hasPrefix ? "items" : "additionalItems", position)
        if let value = object["unevaluatedItems"] {
            rules.unevaluated = try load(value, position.inside("unevaluatedItems"))
        }
        return rules
    }
}
