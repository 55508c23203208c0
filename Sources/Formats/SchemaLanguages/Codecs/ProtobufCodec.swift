import KafkaText
import KafkaWire

/// Converts between Protobuf messages and JSON, following Protobuf's JSON mapping: 64-bit integers
/// are strings, bytes are base64, enums are names, and well-known types have their special forms.
package struct ProtobufCodec: Sendable {
    private let layouts: UTF8Dictionary<ProtobufLayout>
    /// Whether fields use their declared names and unset fields are omitted.
    let isPlain: Bool

    /// - Parameter isPlain: whether the JSON uses declared field names, omits unset fields, and
    ///   treats well-known types as ordinary messages.
    package init(_ schema: ProtobufSchema, isPlain: Bool = false) {
        self.init(types: schema.types, extensions: schema.extensions, isPlain: isPlain)
    }

    init(
        types: ProtobufTypes,
        extensions: [(scope: String, extension: ProtobufExtension)], isPlain: Bool
    ) {
        self.isPlain = isPlain
        var layouts: UTF8Dictionary<ProtobufLayout> = [:]
        for (name, entry) in types {
            guard case .message(let message) = entry.kind else { continue }
            layouts[name] = ProtobufLayout(name, message, types)
        }
        for (scope, extend) in extensions {
            guard let name = types.resolve(extend.message, in: scope) else { continue }
            for field in extend.fields { layouts[name]?.addExtension(field, in: scope, types) }
        }
        self.layouts = layouts
    }

    /// Returns whether the schema defines a message.
    func knows(_ message: String) -> Bool { layouts[message] != nil }

    /// Returns the type of a message's field.
    func kind(of field: String, in message: String) -> ProtobufLayout.Kind? {
        layouts[message]?.field(field)?.kind
    }

    /// Returns the layout of a message, or throws if the schema lacks it.
    func layout(_ message: String) throws(DataError) -> ProtobufLayout {
        guard let layout = layouts[message] else {
            throw DataError("the schema has no message \(message)")
        }
        return layout
    }

    // MARK: To bytes

    /// Encodes a value as the message with this full name.
    ///
    /// - Throws: `DataError` that names the mismatched field.
    package func encode(
        _ value: JSONValue, as message: String, budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) -> [UInt8] {
        budget.addInput(bytes: value.textLength)
        return try write(value, as: message, budget).bytes
    }

    func write(
        _ value: JSONValue, as message: String, _ budget: SchemaBudget
    ) throws(DataError) -> ProtobufWriter {
        try budget.enter(maxDepth: SchemaLimits.depth)
        defer { budget.leave() }
        try budget.spend(message.utf8.count / 64)
        if !isPlain, let special = try writeWellKnown(value, as: message, budget) {
            return special
        }
        return try writeFields(of: value, as: message, budget)
    }

    /// Encodes a message field by field, ignoring any special JSON form.
    func writeFields(
        of value: JSONValue, as message: String, _ budget: SchemaBudget
    ) throws(DataError) -> ProtobufWriter {
        guard let object = value.object else {
            throw DataError("message \(message) requires an object, got \(value.kind)")
        }
        let layout = try layout(message)
        var writer = ProtobufWriter()
        var oneofs: [Int: String] = [:]
        for member in object.members {
            try budget.spend(on: member.name)
            guard let field = layout.field(member.name) else {
                throw DataError("message \(message) has no field \(member.name)")
            }
            if member.value == .null, !Self.takesNull(field) { continue }
            if let oneof = field.oneof, let other = oneofs.updateValue(member.name, forKey: oneof) {
                throw DataError(
                    "fields \(other) and \(member.name) of \(message) belong to one oneof; set "
                        + "only one of them")
            }
            do throws(DataError) { try write(member.value, field, to: &writer, budget) } catch {
                throw budget.locating(error, at: "field \(member.name.abbreviated)")
            }
        }
        for field in layout.requiredFields
        where (object[field.name] ?? object[field.jsonName] ?? .null) == .null
            && !Self.takesNull(field)
        { throw DataError("the required field \(field.name) of \(message) is missing") }
        return writer
    }

    private static func takesNull(_ field: ProtobufLayout.Field) -> Bool {
        if case .message("google.protobuf.Value") = field.kind { return !field.isRepeated }
        return false
    }

    private func write(
        _ value: JSONValue, _ field: ProtobufLayout.Field, to writer: inout ProtobufWriter,
        _ budget: SchemaBudget
    ) throws(DataError) {
        if case .map(let key, let kind) = field.kind {
            guard let object = value.object else {
                throw DataError("a map field requires an object, got \(value.kind)")
            }
            for member in object.members {
                var entry = ProtobufWriter()
                try write(.string(member.name), .scalar(key), 1, to: &entry, budget)
                try write(member.value, kind, 2, to: &entry, budget)
                writer.message(field.number, entry)
            }
            return
        }
        guard field.isRepeated else {
            return try write(
                value, field.kind, field.number, isDelimited: field.isDelimited, to: &writer, budget
            )
        }
        guard let elements = value.array else {
            throw DataError("a repeated field requires an array, got \(value.kind)")
        }
        guard field.isPacked else {
            for element in elements {
                try write(
                    element, field.kind, field.number, isDelimited: field.isDelimited, to: &writer,
                    budget)
            }
            return
        }
        var packed = ProtobufWriter()
        for element in elements { try number(element, field.kind).append(to: &packed) }
        if !elements.isEmpty { writer.message(field.number, packed) }
    }

    private func write(
        _ value: JSONValue, _ kind: ProtobufLayout.Kind, _ field: Int, isDelimited: Bool = false,
        to writer: inout ProtobufWriter, _ budget: SchemaBudget
    ) throws(DataError) {
        switch kind {
        case .message(let name):
            let inner = try write(value, as: name, budget)
            try budget.spend(inner.bytes.count / 1024)
            if isDelimited { writer.group(field, inner) } else { writer.message(field, inner) }
        case .scalar(.string):
            guard let text = value.string else {
                throw DataError("expected a string, got \(value.kind)")
            }
            writer.string(field, text)
        case .scalar(.bytes): writer.data(field, try ProtobufNumber.data(value))
        default: try number(value, kind).write(field, to: &writer)
        }
    }

    private func number(
        _ value: JSONValue, _ kind: ProtobufLayout.Kind
    ) throws(DataError) -> ProtobufNumber {
        switch kind {
        case .scalar(let scalar): return try ProtobufNumber(value, scalar)
        case .enumeration(_, let numbers):
            if let name = value.string, let number = numbers[name] {
                return .varint(UInt64(bitPattern: Int64(number)))
            }
            guard let number = value.integer.flatMap({ Int32(exactly: $0) }) else {
                throw DataError(
                    "\(value) is not one of the enum's values: "
                        + "\(numbers.keys.sortedByBytes().joined(separator: ", "))")
            }
            return .varint(UInt64(bitPattern: Int64(number)))
        default: throw DataError("\(value) is not a number")
        }
    }
}
