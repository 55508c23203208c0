import KafkaText
import SchemaLanguages

/// Converts a JSON Schema to a Connect schema, as Confluent's converter does.
struct JSONSchemaStructs {
    private let nodes: [JSONSchemaNode]
    private let settings: JSONSchemaSettings
    /// The stack of nodes being converted, for detecting reference cycles.
    private var open: [Int] = []
    private var unions = 0
    private var budget = SchemaBudget()

    private typealias Property = (name: String, node: Int, isRequired: Bool)

    /// - Parameter version: the schema's version under the data's subject, if known.
    /// - Throws: `DataError`, with the location, for a schema that Connect cannot represent.
    static func make(
        _ schema: JSONSchema, _ settings: JSONSchemaSettings, version: Int32?
    ) throws(DataError) -> ConnectSchema {
        var structs = JSONSchemaStructs(nodes: schema.nodes, settings: settings)
        return try structs.schema(0, version: version)
    }

    private init(nodes: [JSONSchemaNode], settings: JSONSchemaSettings) {
        self.nodes = nodes
        self.settings = settings
    }

    /// - Parameters:
    ///   - isOptional: whether to force the schema to be optional.
    ///   - isBare: whether the node is one of several keyword groups of a schema, whose annotations
    ///     it must not inherit.
    private mutating func schema(
        _ index: Int, version: Int32? = nil, isOptional: Bool = false, isBare: Bool = false
    ) throws(DataError) -> ConnectSchema {
        guard open.count < SchemaLimits.depth else {
            throw DataError("the JSON schema is nested deeper than \(SchemaLimits.depth) levels")
        }
        guard !open.contains(index) else {
            throw DataError("the JSON schema is recursive, which Connect schemas do not support")
        }
        try budget.charge(1)
        open.append(index)
        defer { open.removeLast() }
        let node = nodes[index]
        var builder: SchemaBuilder
        switch node.shape {
        case .reference(let target):
            return try schema(target, version: version, isOptional: isOptional)
        case .combined(.all, let parts):
            return try all(parts, of: node, version: version, isOptional: isOptional)
        case .combined(_, let parts):
            if parts.count == 1, settings.flattensUnions {
                return try schema(parts[0], version: version, isOptional: isOptional)
            }
            let others = parts.filter { !isNull($0) }
            if parts.count == 2, others.count == 1 {
                unions += 1
                return try schema(others[0], version: version, isOptional: true)
            }
            builder = try union(parts)
        case .boolean: builder = SchemaBuilder(SchemaType.boolean)
        case .number(let rules):
            builder = try number(isBare ? .null : node.json, isInteger: rules.isInteger)
        case .string:
            let isBytes = !isBare && node.json["connect.type"]?.string == "bytes"
            builder = SchemaBuilder(isBytes ? SchemaType.bytes : .string)
        case .constant(let value): builder = enumeration([value])
        case .enumeration(let values): builder = enumeration(values)
        case .array(let rules): builder = try array(rules, node.json)
        case .object(let rules): builder = try object(rules, node.json)
        case .anything, .nothing, .null, .negation, .conditional:
            throw DataError(
                "cannot convert the JSON schema \(node.json) to a Connect schema; add a \"type\" "
                    + "to it"
            )
        }
        if isBare {
            builder.version = version
        } else {
            try note(node.json, version, in: &builder)
        }
        if isOptional { builder.isOptional = true }
        return try budget.admit(builder.unchecked)
    }

    private func isNull(_ index: Int) -> Bool {
        if case .null = nodes[index].shape { true } else { false }
    }

    /// Copies a schema's annotations: title, description, version, parameters and default.
    private func note(
        _ json: JSONValue, _ version: Int32?, in builder: inout SchemaBuilder
    ) throws(DataError) {
        if builder.name == nil { builder.name = json["title"]?.string }
        builder.version = json["connect.version"]?.integer.flatMap { Int32(exactly: $0) } ?? version
        builder.doc = json["description"]?.string
        let parameters = (json["connect.parameters"]?.object?.members ?? []).map {
            (name: $0.name, value: $0.value.string ?? $0.value.description)
        }
        for parameter in JavaHashOrder.filled.sorted(parameters) {
            builder.parameters.append(.init(parameter.name, parameter.value))
        }
        if let value = json["default"], value != .null {
            builder.defaultValue = try JSONSchemaDataReader.read(
                value, builder.unchecked, byteCount: 0)
        }
    }

    // MARK: Types

    private func number(
        _ json: JSONValue, isInteger: Bool
    ) throws(DataError) -> SchemaBuilder {
        guard let name = json["connect.type"]?.string else {
            return SchemaBuilder(isInteger ? SchemaType.int64 : .float64)
        }
        guard let type = SchemaType(rawValue: name), type.isPrimitive, type != .string,
            type != .boolean
        else { throw DataError("\"connect.type\" must name a numeric type, but is \(name)") }
        return SchemaBuilder(type)
    }

    private func enumeration(_ values: [JSONValue]) -> SchemaBuilder {
        var builder = SchemaBuilder(SchemaType.string)
        let parameter = settings.enumParameter
        builder.parameters = [.init(parameter, "")]
        for (index, value) in values.enumerated() {
            let name = value == .null ? JSONSchemaNames.null : value.string ?? value.description
            builder.parameters.append(
                .init("\(parameter).\(name)", settings.hasSumTypes ? "\(index)" : name))
        }
        return builder
    }

    private mutating func union(_ parts: [Int]) throws(DataError) -> SchemaBuilder {
        var builder = SchemaBuilder(.struct)
        var prefix = JSONSchemaNames.union + ".field."
        builder.name = JSONSchemaNames.union
        if settings.hasSumTypes {
            let name = "connect_union_\(unions)"
            builder.name = name
            builder.parameters = [.init(SumTypes.union, name)]
            prefix = "connect_union_field_"
        }
        unions += 1
        for part in parts {
            if isNull(part) {
                builder.isOptional = true
            } else {
                let branch = try schema(part, isOptional: true)
                builder.field("\(prefix)\(builder.fields.count)", branch)
            }
        }
        return builder
    }

    private mutating func array(
        _ rules: JSONSchemaNode.ArrayRules, _ json: JSONValue
    ) throws(DataError) -> SchemaBuilder {
        guard let items = rules.items else {
            throw DataError(
                "cannot convert an array schema without \"items\" to a Connect schema: \(json)")
        }
        if json["connect.type"]?.string == "map", case .object(let entry) = nodes[items].shape,
            let key = entry.property("key"), let value = entry.property("value")
        {
            return SchemaBuilder(map: try schema(key), try schema(value))
        }
        return SchemaBuilder(array: try schema(items))
    }

    private mutating func object(
        _ rules: JSONSchemaNode.ObjectRules, _ json: JSONValue
    ) throws(DataError) -> SchemaBuilder {
        if json["connect.type"]?.string == "map" {
            guard let values = rules.additional.node else {
                throw DataError(
                    "the JSON schema of a map must define the type of its values in "
                        + "\"additionalProperties\""
                )
            }
            return SchemaBuilder(map: .string, try schema(values))
        }
        var places: [Int: Property] = [:]
        for property in properties(of: rules) {
            var place = nodes[property.node].json["connect.index"]?.integer ?? places.count
            while places[place] != nil {
                try budget.charge(1)
                place &+= 1
            }
            places[place] = property
        }
        return try structure(places.sorted { $0.key < $1.key }.map(\.value))
    }

    private func properties(of rules: JSONSchemaNode.ObjectRules) -> [Property] {
        JavaHashOrder.filled.sorted(rules.properties.map { (name: $0.name, value: $0.node) }).map {
            ($0.name, $0.value, rules.required.containsBytes(of: $0.name))
        }
    }

    private mutating func structure(
        _ properties: [Property]
    ) throws(DataError) -> SchemaBuilder {
        var builder = SchemaBuilder(.struct)
        for property in properties {
            do throws(DataError) {
                builder.field(
                    property.name,
                    try schema(
                        property.node, isOptional: settings.hasOptionals && !property.isRequired))
            } catch { throw DataError("property \(property.name): \(error)") }
        }
        return builder
    }

    // MARK: Schema composition (allOf)

    /// Converts `allOf` to one struct with the properties of all parts. If there are none, uses the
    /// most specific part.
    private mutating func all(
        _ parts: [Int], of node: JSONSchemaNode, version: Int32?, isOptional: Bool
    ) throws(DataError) -> ConnectSchema {
        let found = try properties(ofAll: parts)
        if !found.isEmpty {
            var builder = try structure(found)
            builder.isOptional = isOptional
            return try budget.admit(builder.unchecked)
        }
        func first(_ kinds: String...) -> Int? {
            parts.last { kinds.contains(nodes[$0].shape.name) }
        }
        let text = first("string")
        let number = first("integer", "number")
        var chosen = first("allOf", "anyOf", "oneOf")
        if chosen == nil, first("const") != nil { chosen = text ?? number }
        if chosen == nil, let values = first("enum") { chosen = text == nil ? number : values }
        guard let chosen = chosen ?? number ?? text ?? first("a reference") else {
            throw DataError("cannot convert the JSON schema \(node.json) to a Connect schema")
        }
        return try schema(
            chosen, version: version, isOptional: isOptional,
            isBare: nodes[chosen].json == node.json)
    }

    /// Returns the properties of all parts. A later one replaces an earlier one of its name.
    private mutating func properties(ofAll parts: [Int]) throws(DataError) -> [Property] {
        var found: [Property] = []
        var indexes = UTF8Dictionary<Int>()
        var seen: Set<Int> = []
        var pending = Array(parts.reversed())
        while let part = pending.popLast() {
            try budget.charge(1)
            guard seen.insert(part).inserted else { continue }
            switch nodes[part].shape {
            case .combined(.all, let parts): pending += parts.reversed()
            case .reference(let target): pending.append(target)
            case .object(let rules):
                try budget.charge(rules.properties.count)
                for property in properties(of: rules) {
                    if let index = indexes[property.name] {
                        found[index] = property
                    } else {
                        indexes[property.name] = found.count
                        found.append(property)
                    }
                }
            default: break
            }
        }
        return found
    }
}
