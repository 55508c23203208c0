import KafkaText
import SchemaLanguages

/// Compiles an Avro schema to shapes.
struct AvroShapes {
    private(set) var shapes = Shapes()
    private let schema: AvroSchema
    private var named: UTF8Dictionary<Int> = [:]

    init(_ schema: AvroSchema) { self.schema = schema }

    /// Adds a type. A union with one type besides null is that type.
    mutating func field(_ type: AvroType, depth: Int = 0) throws(DataError) -> Shapes.Field {
        try shapes.checkLimits(depth: depth)
        guard case .union(let branches) = type else {
            return .init(shape: try shape(type, depth: depth + 1))
        }
        let others = branches.indices.filter {
            if case .primitive(.null, _) = branches[$0] { false } else { true }
        }
        if others.count == 1, branches.count <= 2 {
            var field = Shapes.Field(shape: try shape(branches[others[0]], depth: depth + 1))
            field.valueBranch = others[0]
            if branches.count == 2 { field.nullBranch = 1 - others[0] }
            return field
        }
        let short = branches.map { schema.definitions[$0.name]?.name.name ?? $0.name }
        let counts = UTF8Dictionary(grouping: short) { $0.lowercased() }
        var members: [(String, Shapes.Field)] = []
        for (name, branch) in zip(short, branches) {
            let isUnique = counts[name.lowercased()]?.count == 1
            let name = isUnique ? name : String(branch.name.map { $0 == "." ? "_" : $0 })
            members.append((name, try field(branch, depth: depth + 1)))
        }
        return .init(shape: shapes.add(.union, of: members))
    }

    private mutating func shape(_ type: AvroType, depth: Int) throws(DataError) -> Int {
        switch type {
        case .primitive(let primitive, let properties):
            let kind: Shape.Kind =
                switch primitive {
                case .null: .null
                case .boolean: .boolean
                case .int: .int
                case .long: .long
                case .float: .float
                case .double: .double
                case .bytes: .bytes
                case .string: .string
                }
            return shapes.add(Self.annotated(Shape(kind), properties))
        case .array(let element, _):
            return shapes.add(.list, of: [("element", try field(element, depth: depth))])
        case .map(let value, _):
            let key = Shapes.Field(shape: shapes.add(Shape(.string)))
            return shapes.add(.map, of: [("key", key), ("value", try field(value, depth: depth))])
        case .union: throw DataError("the schema has a union directly within a union")
        case .named(let name): return try definition(name, depth: depth)
        }
    }

    private mutating func definition(_ name: String, depth: Int) throws(DataError) -> Int {
        if let index = named[name] { return index }
        guard let definition = schema.definitions[name] else {
            throw DataError("the schema does not define the type \(name)")
        }
        let index = shapes.add(Self.annotated(Shape(.record), definition.properties))
        named[name] = index
        var members: [(String, Shapes.Field)] = []
        switch definition.kind {
        case .record(let fields, _):
            for one in fields { members.append((one.name, try field(one.type, depth: depth))) }
            for (position, one) in zip(shapes.fields.count..., fields) {
                if !one.aliases.isEmpty { shapes.aliases[position] = one.aliases }
                shapes.defaults[position] = one.defaultValue?.description
            }
            shapes.recordNames[index] = definition.aliases.first?.full ?? name
            if fields.isEmpty, shapes[index].meaning == .plain { shapes[index].meaning = .presence }
        case .enumeration(let symbols, _):
            shapes[index] = Shape(.enumeration, .symbol)
            members = symbols.enumerated().map { ($1, .init(shape: Shapes.any, number: $0)) }
        case .fixed(let size):
            var shape = Shape(.fixed)
            shape.size = size
            shapes[index] = Self.annotated(shape, definition.properties)
            // The decoder needs the size, which a decimal's precision has replaced.
            members = [("size", .init(shape: Shapes.any, number: size))]
        }
        shapes.define(index, members)
        return index
    }

    /// Applies a logical type. An invalid one is ignored, as Avro's specification requires.
    private static func annotated(_ shape: Shape, _ properties: JSONObject) -> Shape {
        var shape = shape
        // Connect's name comes first: its converter gives 64 digits to a decimal that states none.
        shape.apply(
            connectName: properties["connect.name"]?.string,
            parameters: properties["connect.parameters"])
        guard shape.meaning == .plain else { return shape }
        switch (properties["logicalType"]?.string, shape.kind) {
        case ("date", .int): shape.set(.date, in: .days)
        case ("time-millis", .int): shape.set(.time, in: .timeMillis)
        case ("time-micros", .long): shape.set(.time, in: .timeMicros)
        case ("timestamp-millis", .long): shape.set(.timestamptz, in: .timestampMillis)
        case ("timestamp-micros", .long): shape.set(.timestamptz, in: .timestampMicros)
        case ("local-timestamp-millis", .long): shape.set(.timestamp, in: .timestampMillis)
        case ("local-timestamp-micros", .long): shape.set(.timestamp, in: .timestampMicros)
        case ("timestamp-nanos", .long), ("local-timestamp-nanos", .long):
            shape.unit = .timestampNanos
        case ("uuid", .string): shape.meaning = .uuid
        case ("uuid", .fixed) where shape.size == 16: shape.meaning = .uuid
        case ("decimal", .bytes), ("decimal", .fixed):
            shape.setDecimal(
                precision: properties["precision"]?.integer ?? 0,
                scale: properties["scale"]?.integer ?? 0)
        default: break
        }
        return shape
    }
}
