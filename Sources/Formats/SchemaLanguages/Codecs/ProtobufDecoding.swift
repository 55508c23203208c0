import KafkaText
import KafkaWire

/// Decodes Protobuf messages to JSON.
extension ProtobufCodec {
    /// Decodes a message to JSON, skipping unknown fields.
    ///
    /// - Throws: `DataError` for invalid data, with the byte position or the field's name.
    package func decode(_ bytes: [UInt8], as message: String, budget: SchemaBudget = SchemaBudget())
        throws(DataError) -> JSONValue
    {
        budget.addInput(bytes: bytes.count)
        return try read([bytes.indices], of: bytes, as: message, budget)
    }

    /// The fields of a message that have been read so far.
    private struct Fields {
        var object = JSONObject()
        /// The occurrences of singular message fields, by number. They are decoded last.
        var messages: [Int: [Range<Int>]] = [:]
        /// The field that is set, by the index of its oneof.
        var oneofs: [Int: ProtobufLayout.Field] = [:]
        /// The names of the fields that a later one of the same oneof has replaced.
        var replaced = UTF8Set()
    }

    /// Decodes a message from all of its occurrences, which are merged.
    func read(
        _ parts: [Range<Int>], of bytes: [UInt8], as message: String, _ budget: SchemaBudget
    ) throws(DataError) -> JSONValue {
        try budget.enter(maxDepth: SchemaLimits.depth)
        defer { budget.leave() }
        try budget.spend(message.utf8.count / 64)
        let layout = try layout(message)
        var fields = Fields()
        for part in parts {
            var reader = ProtobufReader(bytes, part)
            while let (number, value) =
                try layout.hasDelimitedFields ? reader.nextWithGroups(budget) : reader.next()
            {
                try budget.spend()
                guard let field = layout.field(number) else { continue }
                try add(value, field, bytes, to: &fields, budget)
            }
        }
        var object = fields.object
        if !fields.replaced.isEmpty {
            let kept = object.members.filter { !fields.replaced.contains($0.name) }
            object = JSONObject(kept.map { ($0.name, $0.value) })
        }
        for (number, parts) in fields.messages.sorted(by: { $0.key < $1.key }) {
            guard let field = layout.field(number), case .message(let type) = field.kind else {
                continue
            }
            do throws(DataError) {
                object[name(of: field)] = try read(parts, of: bytes, as: type, budget)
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

    private func name(of field: ProtobufLayout.Field) -> String {
        isPlain ? field.name : field.jsonName
    }

    private func add(
        _ value: ProtobufReader.Value, _ field: ProtobufLayout.Field, _ bytes: [UInt8],
        to fields: inout Fields, _ budget: SchemaBudget
    ) throws(DataError) {
        let name = name(of: field)
        // Count the field's name toward the memory limit: it comes from the schema, so the size of
        // the data does not bound it.
        try budget.allocate(SchemaBudget.valueSize + name.utf8.count)
        if let oneof = field.oneof, let other = fields.oneofs.updateValue(field, forKey: oneof),
            other.number != field.number
        {
            fields.messages[other.number] = nil
            fields.replaced.insert(self.name(of: other))
            _ = fields.replaced.remove(name)
        }
        if case (.message, .range(let range)) = (field.kind, value), !field.isRepeated {
            fields.object[name] = .null
            fields.messages[field.number, default: []].append(range)
            return
        }
        do throws(DataError) {
            try read(value, field, name, bytes, into: &fields.object, budget)
        } catch {
            throw budget.locating(error, at: "field \(field.name.abbreviated)")
        }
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
            var messages: [Range<Int>] = []
            while let (number, part) = try reader.next() {
                if number == 1 { entry.key = try read(part, .scalar(key), bytes, budget) }
                guard number == 2 else { continue }
                if case (.message, .range(let range)) = (kind, part) {
                    messages.append(range)
                } else {
                    entry.value = try read(part, kind, bytes, budget)
                }
            }
            if case .message(let type) = kind {
                entry.value = try read(messages, of: bytes, as: type, budget)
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
            return try read([range], of: bytes, as: name, budget)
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
