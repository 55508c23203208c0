import KafkaText
import SchemaLanguages

/// Converts Protobuf message types to Connect schemas, as Confluent's converter does.
struct ProtobufStructBuilder {
    private let types: ProtobufTypes
    private let settings: ProtobufSettings
    /// The stack of messages being converted, outermost first.
    private var open: [String] = []
    /// The messages already converted, with the schema of their first use.
    private var generated: [String: (structs: ProtobufStructs, schema: ConnectSchema)] = [:]
    private var budget = SchemaBudget()

    init(_ schema: ProtobufSchema, _ settings: ProtobufSettings) {
        types = schema.types
        self.settings = settings
    }

    /// Converts a top-level message.
    ///
    /// - Parameter version: the schema's version, if known.
    /// - Throws: `DataError` for a recursive message, which Connect cannot represent.
    mutating func root(
        _ message: String, version: Int32?
    ) throws(DataError) -> (node: ProtobufStructs.Node, schema: ConnectSchema) {
        if settings.unwrapsRoot, let scalar = ProtobufNames.wrapped(by: message) {
            var builder = Self.builder(scalar)
            builder.parameters = []
            builder.version = version
            return (.wrapped(scalar), builder.unchecked)
        }
        let (structs, generated) = try structure(message)
        var builder = generated
        builder.version = version
        return (.message(structs), try budget.admit(builder.unchecked))
    }

    // MARK: Messages

    private mutating func structure(
        _ name: String
    ) throws(DataError) -> (ProtobufStructs, SchemaBuilder) {
        guard case .message(let message)? = types[name]?.kind else {
            throw DataError("the Protobuf schema does not define the message \(name)")
        }
        guard !open.contains(name) else {
            throw DataError(
                "the Protobuf message \(name) is recursive, which Connect schemas do not support")
        }
        open.append(name)
        try SchemaBudget.check(depth: open.count)
        defer { open.removeLast() }
        var builder = SchemaBuilder(.struct)
        builder.name = settings.keepsPackages ? name : message.name
        var fields: [ProtobufStructs.Field] = []
        for (index, union) in message.oneofs.enumerated() {
            var members: [ProtobufStructs.Field] = []
            for field in union.fields {
                members.append(
                    try self.field(
                        field, in: name, union: settings.flattensUnions ? -1 - index : index))
            }
            if settings.flattensUnions {
                for member in members { builder.field(member.name, member.schema) }
            } else {
                let field = union.name + (settings.numbersUnions ? "_\(index)" : "")
                builder.field(field, self.union(union, of: name, members))
            }
            fields += members
        }
        for field in message.fields {
            let generated = try self.field(field, in: name, union: nil)
            builder.field(generated.name, generated.schema)
            fields.append(generated)
        }
        return (ProtobufStructs(fields), builder)
    }

    private func union(
        _ union: ProtobufOneof, of message: String, _ members: [ProtobufStructs.Field]
    ) -> ConnectSchema {
        var builder = SchemaBuilder(.struct)
        builder.isOptional = true
        if settings.hasSumTypes {
            builder.name = union.name
            builder.parameters = [.init(SumTypes.union, union.name)]
        } else {
            let name = settings.keepsPackages ? "\(message).\(union.name)" : union.name
            builder.name = "\(ProtobufNames.union).\(name)"
        }
        for member in members { builder.field(member.name, member.schema) }
        return builder.unchecked
    }

    // MARK: Fields

    private mutating func field(
        _ field: ProtobufField, in scope: String, union: Int?
    ) throws(DataError) -> ProtobufStructs.Field {
        let isProto3 = types[scope]?.isProto3 ?? true
        let (node, typed) = try type(of: field, in: scope)
        var builder = typed
        let isList = field.label == .repeated && builder.type != .map
        if isList {
            builder.isOptional = true
            builder = SchemaBuilder(array: try budget.admit(builder.unchecked))
            builder.isOptional = true
        }
        let hasKeyword = field.label == .optional
        if union != nil {
            builder.isOptional = true
            if settings.hasWrappers, case .wrapped = node {
                builder.set(ProtobufNames.wrapper, "true")
            }
        } else if settings.hasOptionals ? hasKeyword : !settings.hasWrappers {
            builder.isOptional = true
        }
        builder.set(ProtobufNames.tag, "\(field.number)")
        let schema = try budget.admit(builder.unchecked)
        if case .message(let structs) = node, !isList,
            let name = types.resolve(field.type, in: scope),
            generated[name] == nil
        {
            generated[name] = (structs, schema)
        }
        return ProtobufStructs.Field(
            number: field.number, name: field.name, node: node, schema: schema, isList: isList,
            isNullable: union != nil
                || hasKeyword && (isProto3 || settings.hasOptionalsOfProto2),
            defaultValue: Self.defaultValue(field, node, builder), union: union)
    }

    private mutating func type(
        of field: ProtobufField, in scope: String
    ) throws(DataError) -> (ProtobufStructs.Node, SchemaBuilder) {
        if let (key, value) = field.mapTypes {
            let entry = ProtobufNames.entry(of: field.name)
            let fields = [
                ProtobufField(nil, key, "key", 1), ProtobufField(nil, value, "value", 2),
            ]
            return try map(fields, "\(scope).\(entry)", in: scope)
        }
        if let scalar = ProtobufScalar(rawValue: field.type) {
            return (.scalar(scalar), Self.builder(scalar, field))
        }
        guard let name = types.resolve(field.type, in: scope), let entry = types[name] else {
            throw DataError("field \(field.name) of \(scope) has the unknown type \(field.type)")
        }
        switch entry.kind {
        case .enumeration(let type): return enumeration(type, name)
        case .message(let message):
            if field.label == .repeated, message.isMapEntry {
                return try map(message.fields, name, in: name)
            }
            return try self.message(name, field)
        }
    }

    private mutating func message(
        _ name: String, _ field: ProtobufField
    ) throws(DataError) -> (ProtobufStructs.Node, SchemaBuilder) {
        let node: ProtobufStructs.Node
        var builder: SchemaBuilder
        switch name {
        case ProtobufNames.decimal:
            let meta = field.metaParameters
            node = .decimal
            builder = SchemaBuilder(.decimal(scale: meta["scale"].flatMap { Int32($0) } ?? 0))
            if let precision = meta["precision"].flatMap({ Int($0) }) {
                builder.set("connect.decimal.precision", "\(precision)")
            }
        case ProtobufNames.date:
            node = .date
            builder = SchemaBuilder(.date)
        case ProtobufNames.time:
            node = .time
            builder = SchemaBuilder(.time)
        case ProtobufNames.timestamp:
            node = .timestamp
            builder = SchemaBuilder(.timestamp)
        default:
            if settings.hasWrappers || settings.unwrapsRoot,
                let scalar = ProtobufNames.wrapped(by: name)
            {
                node = .wrapped(scalar)
                builder = Self.builder(scalar)
                builder.parameters = []
            } else if let known = generated[name] {
                node = .message(known.structs)
                builder = SchemaBuilder(known.schema)
            } else {
                let (structs, own) = try structure(name)
                node = .message(structs)
                builder = own
                if field.label == .repeated {
                    builder.isOptional = true
                    generated[name] = (structs, builder.unchecked)
                }
            }
        }
        builder.isOptional = true
        return (node, builder)
    }

    private mutating func map(
        _ fields: [ProtobufField], _ entry: String, in scope: String
    ) throws(DataError) -> (ProtobufStructs.Node, SchemaBuilder) {
        var parts: [ProtobufStructs.Field] = []
        for field in fields { parts.append(try self.field(field, in: scope, union: nil)) }
        guard parts.count == 2 else {
            throw DataError("\(entry) is not a valid Protobuf map entry")
        }
        var builder = SchemaBuilder(map: parts[0].schema, parts[1].schema)
        let short = entry.split(separator: ".").last.map(String.init) ?? entry
        builder.name = ProtobufNames.map(of: settings.keepsPackages ? entry : short)
        builder.isOptional = true
        return (.map(ProtobufStructs(parts)), builder)
    }

    private func enumeration(
        _ type: ProtobufEnum, _ name: String
    ) -> (ProtobufStructs.Node, SchemaBuilder) {
        var builder = SchemaBuilder(settings.hasIntegerEnums ? SchemaType.int32 : .string)
        builder.name = settings.keepsPackages ? name : type.name
        builder.isOptional = true
        let parameter = settings.enumParameter
        builder.set(parameter, type.name)
        for constant in type.constants {
            builder.parameters.append(.init("\(parameter).\(constant.name)", "\(constant.number)"))
        }
        let names = Dictionary(type.constants.map { ($0.number, $0.name) }) { first, _ in first }
        return (.enumeration(type.name, settings.hasIntegerEnums ? nil : names), builder)
    }

    // MARK: Primitives

    private static func builder(
        _ scalar: ProtobufScalar, _ field: ProtobufField? = nil
    ) -> SchemaBuilder {
        var builder: SchemaBuilder
        switch scalar {
        case .int32, .sint32, .sfixed32:
            let type = field?.metaParameters["connect.type"].flatMap(SchemaType.init(rawValue:))
            if let type, type == .int8 || type == .int16 { return SchemaBuilder(type) }
            builder = SchemaBuilder(SchemaType.int32)
        case .float: return SchemaBuilder(SchemaType.float32)
        case .double: return SchemaBuilder(SchemaType.float64)
        case .bool: return SchemaBuilder(SchemaType.boolean)
        case .string: return SchemaBuilder(SchemaType.string)
        case .bytes: return SchemaBuilder(SchemaType.bytes)
        default: builder = SchemaBuilder(SchemaType.int64)
        }
        if scalar != .int32, scalar != .int64 {
            builder.set(ProtobufNames.type, scalar.rawValue)
        }
        return builder
    }

    /// Returns the value of an unset field.
    private static func defaultValue(
        _ field: ProtobufField, _ node: ProtobufStructs.Node, _ builder: SchemaBuilder
    ) -> ConnectValue {
        let given: String? =
            switch field.option("default") {
            case .string(let text)?, .number(let text)?, .identifier(let text)?: text
            default: nil
            }
        switch node {
        case .enumeration(let type, let names):
            let prefix = builder.parameters.first { $0.value == type }.map { $0.name + "." } ?? ""
            let values = builder.parameters.filter { $0.name.hasPrefix(prefix) }
            let name = given ?? values.first.map { String($0.name.dropFirst(prefix.count)) } ?? ""
            if names != nil { return .string(name) }
            return .int32(
                values.first { $0.name == prefix + name }.flatMap { Int32($0.value) } ?? 0)
        case .scalar, .wrapped:
            switch builder.type {
            case .string: return .string(given ?? "")
            case .bytes: return .bytes(Array((given ?? "").utf8))
            case .boolean: return .boolean(given == "true")
            case .float32: return .float32(given.flatMap { Float($0) } ?? 0)
            case .float64: return .float64(given.flatMap { Double($0) } ?? 0)
            default: return .integer(given.flatMap { Int64($0) } ?? 0, builder.type)
            }
        default: return .null
        }
    }
}

extension ConnectValue {
    /// Returns an integer of `type`, truncating `value` to its width.
    static func integer(_ value: Int64, _ type: SchemaType) -> ConnectValue {
        switch type {
        case .int8: .int8(Int8(truncatingIfNeeded: value))
        case .int16: .int16(Int16(truncatingIfNeeded: value))
        case .int32: .int32(Int32(truncatingIfNeeded: value))
        default: .int64(value)
        }
    }
}

extension SchemaBuilder {
    /// Sets a parameter, keeping its position if it exists.
    fileprivate mutating func set(_ name: String, _ value: String) {
        let parameter = ConnectSchema.Parameter(name, value)
        if let index = parameters.firstIndex(where: { $0.name == name }) {
            parameters[index] = parameter
        } else {
            parameters.append(parameter)
        }
    }
}

extension ProtobufMessage {
    /// Whether the message has the shape of a map entry, however it was declared.
    fileprivate var isMapEntry: Bool {
        name.hasSuffix("Entry") && oneofs.isEmpty && fields.map(\.name) == ["key", "value"]
            && fields.allSatisfy { $0.label != .repeated }
    }
}

extension ProtobufField {
    /// The Connect parameters stored in the field's `confluent.field_meta` option.
    fileprivate var metaParameters: [String: String] {
        guard case .message(let meta)? = option(ProtobufNames.meta) else { return [:] }
        var found: [String: String] = [:]
        for field in meta where field.name == "params" {
            let entries =
                if case .list(let entries) = field.value { entries } else { [field.value] }
            for case .message(let entry) in entries {
                func text(_ name: String) -> String? {
                    guard case .string(let text)? = entry.first(where: { $0.name == name })?.value
                    else { return nil }
                    return text
                }
                if let key = text("key") { found[key] = text("value") ?? "" }
            }
        }
        return found
    }
}
