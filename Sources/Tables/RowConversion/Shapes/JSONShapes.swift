import KafkaText
import SchemaLanguages

/// Compiles a JSON Schema to shapes. It yields types only: values are not validated.
struct JSONShapes {
    private(set) var shapes = Shapes()
    private let nodes: [JSONSchemaNode]
    private var compiled: [Int: Int] = [:]

    init(_ schema: JSONSchema) { nodes = schema.nodes }

    /// Adds a subschema.
    ///
    /// - Parameter parent: the source of the annotations, if the node is an entry of a `type` list.
    mutating func shape(_ node: Int = 0, parent: JSONValue = .null, depth: Int = 0)
        throws(DataError) -> Int
    {
        if let index = compiled[node] { return index }
        try shapes.checkLimits(depth: depth)
        let json = nodes[node].json.object == nil ? parent : nodes[node].json
        var index = Shapes.any
        switch nodes[node].shape {
        case .anything, .nothing, .negation, .conditional: break
        case .reference(let target): index = try shape(target, depth: depth + 1)
        case .null: index = shapes.add(Shape(.null))
        case .boolean: index = shapes.add(Shape(.boolean))
        case .string: index = shapes.add(Self.annotated(Shape(.string), json))
        case .number(let rules):
            index = shapes.add(Self.annotated(Shape(rules.isInteger ? .long : .double), json))
        case .constant(let value): index = choice(among: [value])
        case .enumeration(let values): index = choice(among: values)
        case .array(let rules):
            index = shapes.add(Shape(.list))
            compiled[node] = index
            var element = Shapes.any
            if let items = rules.items, json["prefixItems"] == nil {
                element = try shape(items, depth: depth + 1)
            }
            shapes.define(index, [("element", .init(shape: element))])
        case .object(let rules):
            index = shapes.add(Self.annotated(Shape(.record), json))
            compiled[node] = index
            try define(index, rules, depth: depth + 1)
        case .combined(let criterion, let members):
            var parts: [Int] = []
            for member in members {
                parts.append(try shape(member, parent: json, depth: depth + 1))
            }
            index = criterion == .all ? intersection(of: parts) : choice(among: parts)
        }
        compiled[node] = index
        return index
    }

    private mutating func define(_ index: Int, _ rules: JSONSchemaNode.ObjectRules, depth: Int)
        throws(DataError)
    {
        if rules.properties.isEmpty, let node = rules.additional.node {
            let value = try shape(node, depth: depth)
            guard value != Shapes.any else { return }
            let key = shapes.add(Shape(.string))
            shapes[index] = Shape(.map)
            return shapes.define(
                index, [("key", .init(shape: key)), ("value", .init(shape: value))])
        }
        var members: [(String, Shapes.Field)] = []
        // Connect's converter lists properties in hash order, and records the true one.
        let properties = rules.properties.sorted { [nodes] in
            nodes[$0.node].json["connect.index"]?.integer ?? .max
                < nodes[$1.node].json["connect.index"]?.integer ?? .max
        }
        for (name, node) in properties {
            members.append((name, .init(shape: try shape(node, depth: depth))))
        }
        shapes.define(index, members)
    }

    private mutating func intersection(of parts: [Int]) -> Int {
        let typed = parts.filter { $0 != Shapes.any }
        guard typed.count > 1, typed.allSatisfy({ shapes[$0].kind == .record }) else {
            return typed.last ?? Shapes.any
        }
        var seen = UTF8Set()
        let fields = Set(typed).sorted().flatMap { shapes[$0].fields }.filter {
            seen.insert(shapes.names[$0]).inserted
        }
        return shapes.add(.record, of: fields.map { (shapes.names[$0], shapes.fields[$0]) })
    }

    private mutating func choice(among values: [JSONValue]) -> Int {
        let parts = values.map { value in
            let kind: Shape.Kind =
                switch value {
                case .null: .null
                case .boolean: .boolean
                case .string: .string
                case .number: value.int64 == nil ? .double : .long
                case .array, .object: .any
                }
            return kind == .any ? Shapes.any : shapes.add(Shape(kind))
        }
        return choice(among: parts)
    }

    private mutating func choice(among parts: [Int]) -> Int {
        let typed = parts.filter { shapes[$0].kind != .null }
        guard let first = typed.first else { return Shapes.any }
        let isPrimitive = shapes[first].primitive != nil
        if typed.allSatisfy({ $0 == first || isPrimitive && shapes[$0] == shapes[first] }) {
            return first
        }
        let kinds = Set(typed.map { shapes[$0].kind })
        if kinds.contains(.any) || kinds == [.list] || kinds.isSubset(of: [.record, .map]) {
            return Shapes.any
        }
        if kinds == [.string] { return shapes.add(Shape(.string)) }
        if kinds.isSubset(of: [.int, .long]) { return shapes.add(Shape(.long)) }
        let isNumber = kinds.isSubset(of: [.int, .long, .float, .double])
        return shapes.add(isNumber ? Shape(.double) : Shape(.string, .json))
    }

    private static func annotated(_ declared: Shape, _ json: JSONValue) -> Shape {
        var shape = json["connect.type"]?.string.flatMap(Shape.init(connectType:)) ?? declared
        if declared.kind == .record { shape = declared }
        switch json["format"]?.string {
        case "date-time" where shape.kind == .string: shape.meaning = .timestamptz
        case "date" where shape.kind == .string: shape.meaning = .date
        case "uuid" where shape.kind == .string: shape.meaning = .uuid
        default: break
        }
        shape.apply(connectName: json["title"]?.string, parameters: json["connect.parameters"])
        return shape
    }
}

extension Shape {
    /// Creates the shape of one of Connect's primitive types in JSON.
    fileprivate init?(connectType: String) {
        switch connectType {
        case "boolean": self.init(.boolean)
        case "int8", "int16", "int32": self.init(.int)
        case "int64": self.init(.long)
        case "float", "float32": self.init(.float, .real)
        case "double", "float64": self.init(.double, .real)
        case "string": self.init(.string)
        case "bytes": self.init(.bytes, .base64)
        default: return nil
        }
    }
}

extension Shapes {
    /// Adds the `schema` that Connect's JsonConverter writes. Returns nil if it is not one.
    mutating func add(connectSchema json: JSONValue?) -> Int? {
        guard let json, let type = json["type"]?.string else { return nil }
        var index: Int
        switch type {
        case "struct":
            guard let fields = json["fields"]?.array else { return nil }
            var members: [(String, Field)] = []
            for field in fields {
                guard let name = field["field"]?.string, let shape = add(connectSchema: field)
                else { return nil }
                members.append((name, Field(shape: shape)))
            }
            index = add(.record, of: members)
            recordNames[index] = json["name"]?.string
        case "array":
            guard let element = add(connectSchema: json["items"]) else { return nil }
            index = add(.list, of: [("element", Field(shape: element))])
        case "map":
            guard let key = add(connectSchema: json["keys"]),
                let value = add(connectSchema: json["values"])
            else { return nil }
            index = add(.map, of: [("key", Field(shape: key)), ("value", Field(shape: value))])
            self[index].meaning = .pairs
        default:
            guard let shape = Shape(connectType: type) else { return nil }
            index = add(shape)
        }
        self[index].apply(connectName: json["name"]?.string, parameters: json["parameters"])
        return index
    }
}
