import KafkaText

/// Decides whether JSON values have Avro types: for defaults, and to choose a union's branch.
struct AvroValueMatcher {
    let definitions: UTF8Dictionary<AvroDefinition>
    let budget: SchemaBudget
    /// Whether values are field defaults. Avro's Java parser accepts any string as the default of
    /// bytes, a fixed type or an enum, and a string such as `"NaN"` for a floating-point number.
    var isDefault = false

    /// Returns whether a value matches a type. Bytes are a string with one character per byte, and
    /// a union accepts a value of any branch.
    func accepts(_ value: JSONValue, as type: AvroType) throws(DataError) -> Bool {
        try budget.enter()
        defer { budget.leave() }
        switch type {
        case .primitive(let primitive, _):
            if case .number(let text) = value { try budget.spend(text.utf8.count / 32) }
            if primitive == .bytes, let text = value.string { try budget.spend(on: text) }
            if isDefault, let text = value.string {
                if primitive == .bytes { return true }
                if primitive == .float || primitive == .double { return Double(text) != nil }
            }
            return Self.accepts(value, as: primitive)
        case .array(let items, _):
            guard let elements = value.array else { return false }
            for element in elements where try !accepts(element, as: items) { return false }
            return true
        case .map(let values, _):
            guard let members = value.object?.members else { return false }
            for member in members where try !accepts(member.value, as: values) { return false }
            return true
        case .union(let branches):
            for branch in branches where try accepts(value, as: branch) { return true }
            return false
        case .named(let name):
            try budget.spend(name.utf8.count / 64)
            guard let definition = definitions[name] else { return false }
            return try accepts(value, as: definition)
        }
    }

    private static func accepts(_ value: JSONValue, as primitive: AvroPrimitive) -> Bool {
        switch primitive {
        case .null: value == .null
        case .boolean: value.boolean != nil
        case .int: value.integer.flatMap { Int32(exactly: $0) } != nil
        case .long: value.integer != nil
        case .float, .double: value.double != nil
        case .string: value.string != nil
        case .bytes: value.string.map(isBytes) ?? false
        }
    }

    private static func isBytes(_ text: String) -> Bool {
        text.unicodeScalars.allSatisfy { $0.value < 0x100 }
    }

    private func accepts(
        _ value: JSONValue, as definition: AvroDefinition
    ) throws(DataError) -> Bool {
        switch (definition.kind, value) {
        case (.enumeration, .string) where isDefault, (.fixed, .string) where isDefault: return true
        case (.enumeration, .string(let symbol)):
            try budget.spend(on: symbol)
            return definition.indexes[symbol] != nil
        case (.fixed(let size), .string(let text)):
            try budget.spend(on: text)
            return Self.isBytes(text) && text.unicodeScalars.count == size
        case (.record(let fields, _), .object(let object)):
            for field in fields {
                try budget.spend(on: field.name)
                if let member = object[field.name] {
                    guard try accepts(member, as: field.type) else { return false }
                } else if field.defaultValue == nil {
                    // An omitted field needs a default, which was validated at its declaration.
                    return false
                }
            }
            return true
        default: return false
        }
    }
}
