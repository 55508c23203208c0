import KafkaText
import SchemaLanguages

/// Converts a Connect schema to a Protobuf file, as Confluent's converter does.
struct ProtobufSchemaGenerator {
    /// The schema text to register, and the plan for encoding data.
    struct GeneratedSchema: Sendable {
        let text: String
        /// The message's full name.
        let name: String
        /// The message's index path in the file.
        let indexes: [Int]
        let plan: ProtobufPlan
    }

    private let settings: ProtobufSettings
    private var imports: [String] = []
    /// The counter for naming anonymous structs and maps.
    private var unnamed = 0

    /// - Throws: `DataError` for a type or name that Protobuf does not support.
    static func make(
        _ schema: ConnectSchema, _ settings: ProtobufSettings
    ) throws(DataError) -> GeneratedSchema {
        var form = ProtobufSchemaGenerator(settings: settings)
        if schema.type == .struct { return try form.file(schema) }
        guard let scalar = ProtobufSchemaGenerator.scalar(schema), schema.logicalType == nil else {
            throw DataError(
                "cannot convert the top-level schema \(schema) to a Protobuf message; wrap the "
                    + "value in a struct with the HoistField transform"
            )
        }
        return wrapper(wrappable(scalar))
    }

    private init(settings: ProtobufSettings) { self.settings = settings }

    private static func wrapper(_ scalar: ProtobufScalar) -> GeneratedSchema {
        let index = ProtobufNames.wrappers.firstIndex { $0.type == scalar } ?? 0
        return GeneratedSchema(
            text: WrappersFile.text, name: ProtobufNames.wrapper(of: scalar) ?? "",
            indexes: [index], plan: .wrapped(scalar))
    }

    // MARK: Names

    private func checked(_ name: String, _ what: String) throws(DataError) -> String {
        let name = settings.scrubsNames ? ProtobufNames.scrubbed(name) : name
        guard AvroSchemaGenerator.isName(name) else {
            throw DataError(
                "the name \(name) of \(what) is not valid in Protobuf; set "
                    + "scrub.invalid.names=true to replace invalid characters"
            )
        }
        return name
    }

    /// Returns a schema's type name without its package.
    private mutating func typeName(_ schema: ConnectSchema) throws(DataError) -> String {
        try checked(String(fullName(schema).split(separator: ".").last ?? ""), "\(schema)")
    }

    private mutating func fullName(_ schema: ConnectSchema) -> String {
        if let name = schema.name, !name.isEmpty { return name }
        unnamed += 1
        return "ConnectDefault\(unnamed)"
    }

    // MARK: Messages

    private mutating func file(_ schema: ConnectSchema) throws(DataError) -> GeneratedSchema {
        var names: [String] = []
        for part in fullName(schema).split(separator: ".", omittingEmptySubsequences: false) {
            names.append(try checked(String(part), "\(schema)"))
        }
        var message = ProtobufMessage(names.removeLast())
        let parts = try fill(&message, schema)
        var file = ProtobufFile(package: names.isEmpty ? nil : names.joined(separator: "."))
        file.imports = imports
        file.messages = [message]
        let text = file.canonicalText
        // Parse the generated `.proto` text, so that an invalid one fails here with the struct's
        // name instead of being rejected by the registry.
        do throws(DataError) { _ = try ProtobufSchema(text) } catch {
            throw DataError("cannot convert the schema \(schema) to a Protobuf message: \(error)")
        }
        return GeneratedSchema(
            text: text, name: (names + [message.name]).joined(separator: "."), indexes: [0],
            plan: .message(parts))
    }

    private mutating func fill(
        _ message: inout ProtobufMessage, _ schema: ConnectSchema
    ) throws(DataError) -> ProtobufPlan.Parts {
        var parts: [ProtobufPlan.Part] = []
        var next = 1
        for field in schema.fields {
            let tag = Self.tag(field.schema)
            let number = tag ?? next
            if tag == nil { next += 1 }
            let name = try checked(field.name, "a field of \(schema)")
            do throws(DataError) {
                if Self.isUnion(field.schema) {
                    parts.append(try union(field.schema, name, in: &message))
                } else {
                    parts.append(try add(field.schema, name, number, to: &message))
                }
            } catch { throw DataError("field \(field.name): \(error)") }
        }
        let types = Set(message.messages.map(\.name) + message.enums.map(\.name))
        if let name = (message.allFields.map(\.name) + message.oneofs.map(\.name))
            .first(where: types.contains)
        {
            throw DataError(
                "\(name) is the name of both a field and a nested type of message \(message.name)")
        }
        return ProtobufPlan.Parts(parts)
    }

    private static func tag(_ schema: ConnectSchema) -> Int? {
        schema.parameter(ProtobufNames.tag).flatMap { Int($0) }
    }

    static func isUnion(_ schema: ConnectSchema) -> Bool {
        schema.type == .struct
            && (schema.name?.hasPrefix(ProtobufNames.union) == true
                || schema.parameter(SumTypes.union) != nil)
    }

    private mutating func union(
        _ schema: ConnectSchema, _ name: String, in message: inout ProtobufMessage
    ) throws(DataError) -> ProtobufPlan.Part {
        let prefix = ProtobufNames.union + "."
        let given = settings.hasSumTypes ? schema.parameter(SumTypes.union) : nil
        let own = schema.name.map { $0.hasPrefix(prefix) ? String($0.dropFirst(prefix.count)) : $0 }
        let short = (given ?? own ?? name).split(separator: ".").last.map(String.init) ?? name
        var members: [ProtobufPlan.Part] = []
        var oneof = ProtobufOneof(try checked(short, "a union"))
        for field in schema.fields {
            guard field.schema.type != .array, field.schema.type != .map,
                let number = Self.tag(field.schema)
            else {
                throw DataError(
                    "field \(field.name) cannot be part of a Protobuf oneof: it is a list, or "
                        + "lacks a field number (\(ProtobufNames.tag))"
                )
            }
            let name = try checked(field.name, "a field of a union")
            let generated = try type(of: field.schema, name, in: &message, isMember: true)
            oneof.fields.append(ProtobufField(nil, generated.name, name, number, generated.options))
            members.append(.init(number: number, plan: generated.plan, hasPresence: true))
        }
        message.oneofs.append(oneof)
        return .init(number: 0, plan: .union(members), hasPresence: true)
    }

    /// Adds a field, along with the nested types and imports that it needs.
    private mutating func add(
        _ schema: ConnectSchema, _ name: String, _ number: Int, to message: inout ProtobufMessage,
        isInMap: Bool = false
    ) throws(DataError) -> ProtobufPlan.Part {
        let isList = schema.type == .array
        let element = isList ? schema.valueSchema ?? .string : schema
        let isRequired =
            isList && settings.requiresEnumElements && element.name == "io.debezium.data.Enum"
        let generated = try type(of: element, name, in: &message, hasNoNull: isRequired)
        let isOptional = settings.hasOptionals && schema.isOptional && !isInMap
        let label: ProtobufField.Label? =
            isList || schema.type == .map ? .repeated : isOptional ? .optional : nil
        message.fields.append(
            ProtobufField(label, generated.name, name, number, generated.options))
        return .init(
            number: number, plan: isList ? .list(generated.plan) : generated.plan,
            hasPresence: isOptional)
    }

    // MARK: Types

    private typealias Typed = (name: String, options: [ProtobufOption], plan: ProtobufPlan)

    private mutating func type(
        of schema: ConnectSchema, _ field: String, in message: inout ProtobufMessage,
        isMember: Bool = false, hasNoNull: Bool = false
    ) throws(DataError) -> Typed {
        if let logical = schema.logicalType { return logicalType(logical, schema) }
        switch schema.type {
        case .array: throw DataError("Protobuf does not support lists of lists")
        case .map: return try map(schema, in: &message)
        case .struct: return try structure(schema, field, in: &message)
        case .string, .int32:
            if let name = schema.parameter(SumTypes.enumeration)
                ?? schema.parameter(ProtobufNames.enumeration)
            {
                return try enumeration(schema, name, in: &message)
            }
        default: break
        }
        guard let scalar = Self.scalar(schema) else {
            throw DataError("cannot convert the schema \(schema) to a Protobuf type")
        }
        var options: [ProtobufOption] = []
        if schema.type == .int8 || schema.type == .int16 {
            options = [Self.meta([("connect.type", schema.type.rawValue)])]
        }
        // A oneof tracks presence itself, so its members need no wrappers.
        if settings.hasWrappers, schema.isOptional, !hasNoNull,
            !isMember || schema.parameter(ProtobufNames.wrapper) != nil
        {
            let plain = Self.wrappable(scalar)
            imports.addOnce("google/protobuf/wrappers.proto")
            return (ProtobufNames.wrapper(of: plain) ?? "", options, .wrapped(plain))
        }
        return (scalar.rawValue, options, .scalar(scalar))
    }

    /// Returns the Protobuf scalar type for a primitive schema.
    private static func scalar(_ schema: ConnectSchema) -> ProtobufScalar? {
        let given = schema.parameter(ProtobufNames.type).flatMap(ProtobufScalar.init(rawValue:))
        return switch schema.type {
        case .int8, .int16: .int32
        case .int32: given ?? .int32
        case .int64: given ?? .int64
        case .float32: .float
        case .float64: .double
        case .boolean: .bool
        case .string: .string
        case .bytes: .bytes
        case .array, .map, .struct: nil
        }
    }

    /// Returns the closest scalar type that has a wrapper message.
    private static func wrappable(_ scalar: ProtobufScalar) -> ProtobufScalar {
        switch scalar {
        case .sint32, .sfixed32: .int32
        case .sint64, .sfixed64: .int64
        case .fixed32: .uint32
        case .fixed64: .uint64
        default: scalar
        }
    }

    private mutating func logicalType(_ type: LogicalType, _ schema: ConnectSchema) -> Typed {
        switch type {
        case .decimal:
            imports.addOnce("confluent/type/decimal.proto")
            var parameters: [(name: String, value: String)] = []
            if let precision = schema.parameter("connect.decimal.precision") {
                parameters.append(("precision", precision))
            }
            if let scale = schema.parameter("scale") { parameters.append(("scale", scale)) }
            let meta = Self.meta(parameters, isValueFirst: true)
            return (ProtobufNames.decimal, parameters.isEmpty ? [] : [meta], .decimal)
        case .date:
            imports.addOnce("google/type/date.proto")
            return (ProtobufNames.date, [], .date)
        case .time:
            imports.addOnce("google/type/timeofday.proto")
            return (ProtobufNames.time, [], .time)
        case .timestamp:
            imports.addOnce("google/protobuf/timestamp.proto")
            return (ProtobufNames.timestamp, [], .timestamp)
        }
    }

    private static func meta(
        _ parameters: [(name: String, value: String)], isValueFirst: Bool = false
    ) -> ProtobufOption {
        let entries = parameters.map { parameter -> ProtobufOption.Value in
            let entry: [ProtobufOption.Field] = [
                .init("key", .string(parameter.name)),
                .init("value", .string(parameter.value)),
            ]
            return .message(isValueFirst ? entry.reversed() : entry)
        }
        return ProtobufOption(
            ProtobufNames.meta, .message([.init("params", .list(entries))]))
    }

    private mutating func structure(
        _ schema: ConnectSchema, _ field: String, in message: inout ProtobufMessage
    ) throws(DataError) -> Typed {
        var name = try typeName(schema)
        // Rename a nested type that has the same name as its field: in Protobuf, a message's fields
        // and nested types share one namespace.
        if name == field { name += "Message" }
        var inner = ProtobufMessage(name)
        guard name != message.name else {
            throw DataError("the struct \(name) contains a struct with the same name")
        }
        let parts = try fill(&inner, schema)
        try add(inner, to: &message)
        return (name, [], .message(parts))
    }

    /// Adds a nested type unless an identical one exists.
    private func add(
        _ inner: ProtobufMessage, to message: inout ProtobufMessage
    ) throws(DataError) {
        guard let other = message.messages.first(where: { $0.name == inner.name }) else {
            return message.messages.append(inner)
        }
        func text(_ message: ProtobufMessage) -> String {
            var file = ProtobufFile(package: nil)
            file.messages = [message]
            return file.canonicalText
        }
        guard text(other) == text(inner) else {
            throw DataError(
                "message \(message.name) contains two different structs named \(inner.name)")
        }
    }

    private mutating func map(
        _ schema: ConnectSchema, in message: inout ProtobufMessage
    ) throws(DataError) -> Typed {
        var entry = ProtobufMessage(ProtobufNames.entry(of: try typeName(schema)))
        let parts = [
            try add(schema.keySchema ?? .string, "key", 1, to: &entry, isInMap: true),
            try add(schema.valueSchema ?? .string, "value", 2, to: &entry, isInMap: true),
        ]
        try add(entry, to: &message)
        return (entry.name, [], .map(.init(parts)))
    }

    private mutating func enumeration(
        _ schema: ConnectSchema, _ type: String, in message: inout ProtobufMessage
    ) throws(DataError) -> Typed {
        let prefix = settings.enumParameter + "."
        var generated = ProtobufEnum(try typeName(schema))
        var numbers: [String: Int] = [:]
        for parameter in schema.parameters where parameter.name.hasPrefix(prefix) {
            let name = String(parameter.name.dropFirst(prefix.count))
            guard let number = Int(parameter.value) else {
                throw DataError(
                    "the schema parameter \(parameter.name) must be an integer, but is "
                        + "\(parameter.value)"
                )
            }
            generated.constants.append(.init(name, number))
            numbers[name] = number
        }
        if !message.enums.contains(where: { $0.name == generated.name }) {
            message.enums.append(generated)
        }
        return (type, [], .enumeration(numbers))
    }
}

extension [String] {
    fileprivate mutating func addOnce(_ element: String) {
        if !contains(element) { append(element) }
    }
}

/// `google/protobuf/wrappers.proto`, which is registered for top-level primitive values.
private enum WrappersFile {
    static let text: String = {
        var file = ProtobufFile(package: "google.protobuf")
        file.options = [
            .init("java_package", .string("com.google.protobuf")),
            .init("java_outer_classname", .string("WrappersProto")),
            .init("java_multiple_files", .identifier("true")),
            .init("go_package", .string("google.golang.org/protobuf/types/known/wrapperspb")),
            .init("cc_enable_arenas", .identifier("true")),
            .init("objc_class_prefix", .string("GPB")),
            .init("csharp_namespace", .string("Google.Protobuf.WellKnownTypes")),
        ]
        file.messages = ProtobufNames.wrappers.map { name, type in
            var message = ProtobufMessage(name)
            message.fields = [
                ProtobufField(
                    nil, type.rawValue, "value", 1, [.init("json_name", .string("value"))])
            ]
            return message
        }
        return file.canonicalText
    }()
}
