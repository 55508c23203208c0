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

    private func layout(_ message: String) throws(DataError) -> ProtobufLayout {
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
        for member in object.members {
            try budget.spend(on: member.name)
            guard let field = layout.field(member.name) else {
                throw DataError("message \(message) has no field \(member.name)")
            }
            if member.value == .null, !Self.takesNull(field) { continue }
            do throws(DataError) { try write(member.value, field, to: &writer, budget) } catch {
                throw budget.locating(error, at: "field \(member.name.abbreviated)")
            }
        }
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
            guard let object = isPlain ? Self.map(value) : value.object else {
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
            return try write(value, field.kind, field.number, to: &writer, budget)
        }
        guard let elements = value.array ?? (isPlain ? [value] : nil) else {
            throw DataError("a repeated field requires an array, got \(value.kind)")
        }
        guard field.isPacked else {
            for element in elements {
                try write(element, field.kind, field.number, to: &writer, budget)
            }
            return
        }
        var packed = ProtobufWriter()
        for element in elements { try number(element, field.kind).append(to: &packed) }
        if !elements.isEmpty { writer.message(field.number, packed) }
    }

    /// Converts a map in option syntax: an array of `key` and `value` entries, or a single entry.
    private static func map(_ value: JSONValue) -> JSONObject? {
        if let object = value.object, object["key"] == nil { return object }
        return JSONObject(
            (value.array ?? [value]).map { entry in
                let key = entry["key"] ?? .string("")
                return (key.string ?? key.description, entry["value"] ?? .string(""))
            })
    }

    private func write(
        _ value: JSONValue, _ kind: ProtobufLayout.Kind, _ field: Int,
        to writer: inout ProtobufWriter, _ budget: SchemaBudget
    ) throws(DataError) {
        switch kind {
        case .message(let name):
            let inner = try write(value, as: name, budget)
            try budget.spend(inner.bytes.count / 1024)
            writer.message(field, inner)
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

    // MARK: From bytes

    /// Decodes a message to JSON, skipping unknown fields.
    ///
    /// - Throws: `DataError` for invalid data, with the byte position or the field's name.
    package func decode(_ bytes: [UInt8], as message: String, budget: SchemaBudget = SchemaBudget())
        throws(DataError) -> JSONValue
    {
        budget.addInput(bytes: bytes.count)
        return try read(ProtobufReader(bytes), as: message, budget)
    }

    func read(
        _ reader: ProtobufReader, as message: String, _ budget: SchemaBudget
    ) throws(DataError) -> JSONValue {
        try budget.enter(maxDepth: SchemaLimits.depth)
        defer { budget.leave() }
        try budget.spend(message.utf8.count / 64)
        let layout = try layout(message)
        var reader = reader
        var object = JSONObject()
        while let (number, value) = try reader.next() {
            try budget.spend()
            guard let field = layout.field(number) else { continue }
            let name = isPlain ? field.name : field.jsonName
            // Count the field's name toward the memory limit: it comes from the schema, so the size
            // of the data does not bound it.
            try budget.allocate(SchemaBudget.valueSize + name.utf8.count)
            do throws(DataError) {
                try read(value, field, name, reader.bytes, into: &object, budget)
            } catch { throw budget.locating(error, at: "field \(field.name.abbreviated)") }
        }
        if isPlain { return .object(object) }
        try budget.spend(layout.fields.count / 8)
        for field in layout.fields where !field.hasPresence && object[field.jsonName] == nil {
            let value = Self.defaultValue(of: field)
            try budget.allocate(SchemaBudget.valueSize + field.jsonName.utf8.count + value.size)
            object[field.jsonName] = value
        }
        return try wellKnown(object, message, budget)
    }

    private func read(
        _ value: ProtobufReader.Value, _ field: ProtobufLayout.Field, _ name: String,
        _ bytes: [UInt8], into object: inout JSONObject, _ budget: SchemaBudget
    ) throws(DataError) {
        if case .map(let key, let kind) = field.kind {
            guard case .range(let range) = value else {
                throw DataError("a map entry must be length-delimited")
            }
            var reader = ProtobufReader(bytes, range)
            var entry: (key: JSONValue, value: JSONValue?) = (Self.defaultValue(of: key), nil)
            while let (number, part) = try reader.next() {
                if number == 1 { entry.key = try read(part, .scalar(key), bytes, budget) }
                if number == 2 { entry.value = try read(part, kind, bytes, budget) }
            }
            var map = object[name]?.object ?? JSONObject()
            // Clear the object's reference to the map, so that adding an entry does not copy it.
            object[name] = .null
            if entry.value == nil { entry.value = try defaultValue(of: kind, budget) }
            map[entry.key.string ?? entry.key.description] = entry.value
            object[name] = .object(map)
            return
        }
        guard field.isRepeated else {
            object[name] = try read(value, field.kind, bytes, budget)
            return
        }
        var elements = object[name]?.array ?? []
        // Clear the object's reference to the array, so that appending does not copy it.
        object[name] = .null
        if case .range(let range) = value, field.kind.canBePacked {
            var reader = ProtobufReader(bytes, range)
            while !reader.isAtEnd {
                let number = try ProtobufNumber(packed: field.kind, &reader)
                elements.append(try json(number, field.kind, budget))
            }
        } else {
            elements.append(try read(value, field.kind, bytes, budget))
        }
        object[name] = .array(elements)
    }

    private func read(
        _ value: ProtobufReader.Value, _ kind: ProtobufLayout.Kind, _ bytes: [UInt8],
        _ budget: SchemaBudget
    ) throws(DataError) -> JSONValue {
        switch (value, kind) {
        case (.range(let range), .message(let name)):
            return try read(ProtobufReader(bytes, range), as: name, budget)
        case (.range(let range), .scalar(.string)):
            guard let text = String(validating: bytes[range], as: UTF8.self) else {
                throw DataError("a string is not valid UTF-8")
            }
            return .string(text)
        case (.range(let range), .scalar(.bytes)):
            return ProtobufNumber.json(data: Array(bytes[range]))
        default:
            guard let number = ProtobufNumber(value), number.fits(kind) else {
                throw DataError("the wire type does not match the field's type")
            }
            return try json(number, kind, budget)
        }
    }

    private func json(_ number: ProtobufNumber, _ kind: ProtobufLayout.Kind, _ budget: SchemaBudget)
        throws(DataError) -> JSONValue
    {
        try budget.allocate(SchemaBudget.valueSize)
        switch kind {
        case .scalar(let scalar): return number.json(scalar)
        case .enumeration(let names, _):
            let value = Int(Int32(truncatingIfNeeded: number.bits))
            try budget.allocate(names[value]?.utf8.count ?? 0)
            return names[value].map(JSONValue.string) ?? .integer(value)
        default: return .null
        }
    }

    // MARK: Defaults

    private func defaultValue(
        of kind: ProtobufLayout.Kind, _ budget: SchemaBudget
    ) throws(DataError) -> JSONValue {
        if case .message(let name) = kind {
            return try read(ProtobufReader([]), as: name, budget)
        }
        let value = Self.defaultValue(of: kind)
        try budget.allocate(value.size)
        return value
    }

    private static func defaultValue(of field: ProtobufLayout.Field) -> JSONValue {
        if case .map = field.kind { return .object(JSONObject()) }
        return field.isRepeated ? .array([]) : defaultValue(of: field.kind)
    }

    private static func defaultValue(of kind: ProtobufLayout.Kind) -> JSONValue {
        switch kind {
        case .scalar(let scalar): defaultValue(of: scalar)
        case .enumeration(let names, _): names[0].map(JSONValue.string) ?? .integer(0)
        default: .null
        }
    }

    private static func defaultValue(of scalar: ProtobufScalar) -> JSONValue {
        switch scalar {
        case .string, .bytes: .string("")
        default: ProtobufNumber.varint(0).json(scalar)
        }
    }
}
