import KafkaText
import SchemaLanguages

/// Compiles a Protobuf message to shapes.
struct ProtobufShapes {
    private(set) var shapes = Shapes()
    private let schema: ProtobufSchema
    private var types: ProtobufTypes { schema.types }
    /// Whether the registered file sets implicit presence for all its fields (edition 2023).
    private let isImplicit: Bool
    private var named: UTF8Dictionary<Int> = [:]

    init(_ schema: ProtobufSchema) {
        self.schema = schema
        isImplicit = Self.presence(schema.file.options) == "IMPLICIT"
        shapes.isNumbered = true
    }

    /// Adds a scalar, message or enum type, as it is written in `scope`.
    mutating func shape(_ type: String, in scope: String, depth: Int = 0) throws(DataError) -> Int {
        try shapes.checkLimits(depth: depth)
        if let scalar = ProtobufScalar(rawValue: type) { return shapes.add(Self.shape(scalar)) }
        guard let name = types.resolve(type, in: scope), let entry = types[name] else {
            throw DataError("the schema does not define the type \(type)")
        }
        if let index = named[name] { return index }
        let index = shapes.add(Shape(.record, Self.meaning(of: name)))
        named[name] = index
        switch entry.kind {
        case .enumeration(let type):
            shapes[index] = Shape(.enumeration, shapes[index].meaning == .json ? .json : .symbol)
            shapes.define(
                index, type.constants.map { ($0.name, .init(shape: 0, number: $0.number)) })
        case .message(let message):
            var members: [(String, Shapes.Field)] = []
            let isImplicit = entry.isProto3 || isImplicit && schema.indexes(of: name) != nil
            for one in message.fields + message.groups {
                members.append((one.name, try field(one, in: name, isImplicit, depth: depth + 1)))
            }
            for oneof in message.oneofs {
                let fields = oneof.fields + oneof.groups
                let positions = members.count..<members.count + fields.count
                for one in fields {
                    var field = try field(one, in: name, false, depth: depth + 1)
                    field.oneof = positions
                    members.append((one.name, field))
                }
            }
            shapes.define(index, members)
            if shapes[index].meaning == .wrapper, members.count != 1 {
                shapes[index].meaning = .plain
            }
            shapes.recordNames[index] = name
            if members.isEmpty, shapes[index].meaning == .plain {
                shapes[index].meaning = .presence
            }
        }
        return index
    }

    private mutating func field(
        _ field: ProtobufField, in scope: String, _ isImplicit: Bool, depth: Int
    ) throws(DataError) -> Shapes.Field {
        if let (keyType, valueType) = mapTypes(of: field, in: scope) {
            let key = try shape(keyType, in: scope, depth: depth)
            let value = try shape(valueType, in: scope, depth: depth)
            let entry: [(String, Shapes.Field)] = [
                ("key", .init(shape: key, number: 1, absent: zero(key))),
                ("value", .init(shape: value, number: 2, absent: zero(value))),
            ]
            return .init(shape: shapes.add(.map, of: entry), number: field.number, absent: .object)
        }
        var index = try shape(field.type, in: scope, depth: depth)
        if shapes[index].meaning == .variableDecimal {
            var decimal = shapes[index]
            decimal.setDecimal(
                precision: Self.parameter("precision", field), scale: Self.parameter("scale", field)
            )
            index = shapes.add(decimal)
        }
        if field.label == .repeated {
            let list = shapes.add(.list, of: [("element", .init(shape: index))])
            return .init(shape: list, number: field.number, absent: .list)
        }
        let isImplicit = Self.presence(field.options).map { $0 == "IMPLICIT" } ?? isImplicit
        let absent = isImplicit && field.label == nil ? zero(index) : .null
        return .init(shape: index, number: field.number, absent: absent)
    }

    /// Returns the types of a map, which a descriptor declares as a list of entry messages.
    private func mapTypes(of field: ProtobufField, in scope: String) -> (String, String)? {
        if let types = field.mapTypes { return types }
        guard field.label == .repeated, let name = types.resolve(field.type, in: scope),
            case .message(let entry)? = types[name]?.kind,
            entry.options.contains(where: {
                $0.name == "map_entry" && $0.value == .identifier("true")
            }),
            let key = entry.fields.first(where: { $0.number == 1 }),
            let value = entry.fields.first(where: { $0.number == 2 })
        else { return nil }
        return (key.type, value.type)
    }

    private func zero(_ shape: Int) -> Value.Kind {
        switch shapes[shape].kind {
        case .boolean: .boolean
        case .int, .long, .unsigned, .enumeration: .integer
        case .float: .float
        case .double: .double
        case .string: .string
        case .bytes: .bytes
        default: .null
        }
    }

    private static func shape(_ scalar: ProtobufScalar) -> Shape {
        let kind: Shape.Kind =
            switch scalar {
            case .bool: .boolean
            case .int32, .sint32, .sfixed32: .int
            case .int64, .sint64, .sfixed64, .uint32, .fixed32: .long
            case .uint64, .fixed64: .unsigned
            case .float: .float
            case .double: .double
            case .string: .string
            case .bytes: .bytes
            }
        var shape = Shape(kind)
        shape.scalar = scalar
        return shape
    }

    private static func meaning(of name: String) -> Shape.Meaning {
        switch name.droppingBytePrefix("google.protobuf.") {
        case "Timestamp": .timestamptz
        case "Struct", "Value", "ListValue", "NullValue": .json
        case "BoolValue", "Int32Value", "Int64Value", "UInt32Value", "UInt64Value", "FloatValue",
            "DoubleValue", "StringValue", "BytesValue":
            .wrapper
        case nil where name == "google.type.Date": .date
        case nil where name == "google.type.TimeOfDay": .time
        case nil where name == "confluent.type.Decimal": .variableDecimal
        default: .plain
        }
    }

    /// Returns the value of `features.field_presence`, in either of its notations.
    private static func presence(_ options: [ProtobufOption]) -> String? {
        for option in options {
            var value = option.name == "features.field_presence" ? option.value : nil
            if option.name == "features", case .message(let features) = option.value {
                value = features.first { $0.name == "field_presence" }?.value
            }
            if case .identifier(let word)? = value { return word }
        }
        return nil
    }

    /// Returns a number from the `params` of a field's `confluent.field_meta` option.
    private static func parameter(_ name: String, _ field: ProtobufField) -> Int? {
        guard case .message(let meta)? = field.option("(confluent.field_meta)") else { return nil }
        let entries = meta.filter { $0.name == "params" }.flatMap {
            if case .list(let entries) = $0.value { entries } else { [$0.value] }
        }
        for case .message(let entry) in entries
        where entry.contains(where: { $0.name == "key" && $0.value == .string(name) }) {
            if case .string(let text)? = entry.first(where: { $0.name == "value" })?.value {
                return Int(text)
            }
        }
        return nil
    }
}
