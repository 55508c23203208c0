import KafkaText

/// Reads the keywords of one schema.
struct JSONSchemaKeywords {
    private let object: JSONObject
    private let location: String
    private let budget: SchemaBudget

    init(_ object: JSONObject, location: String, budget: SchemaBudget) {
        self.budget = budget
        self.object = object
        self.location = location
    }

    private func error(_ key: String, _ expected: String, _ found: JSONValue) -> DataError {
        DataError("at \(location): \"\(key)\" must be \(expected), got \(found)")
    }

    /// Reads a non-negative integer.
    func count(_ key: String) throws(DataError) -> Int? {
        guard let value = object[key] else { return nil }
        try budget.allocate(4 * value.size)
        guard let number = value.double, number == number.rounded(), number >= 0 else {
            throw error(key, "a non-negative integer", value)
        }
        return Int(exactly: number) ?? .max
    }

    func number(_ key: String) throws(DataError) -> Double? {
        guard let value = object[key] else { return nil }
        try budget.allocate(4 * value.size)
        guard let number = value.double else { throw error(key, "a number", value) }
        return number
    }

    func names(_ key: String) throws(DataError) -> [String]? {
        guard let value = object[key] else { return nil }
        try budget.allocate(4 * value.size)
        // In draft 3, and by mistake in later drafts, `required` is a Boolean on the property
        // itself.
        if value.boolean != nil { return nil }
        guard let elements = value.array, elements.allSatisfy({ $0.string != nil }) else {
            throw error(key, "an array of strings", value)
        }
        return elements.compactMap(\.string)
    }

    func members(_ key: String) throws(DataError) -> [JSONObject.Member] {
        guard let value = object[key] else { return [] }
        guard let object = value.object else { throw error(key, "an object", value) }
        for member in object.members { try budget.spend(on: member.name) }
        return object.members
    }

    func stringRules() throws(DataError) -> JSONSchemaNode.StringRules {
        var rules = JSONSchemaNode.StringRules()
        rules.maxLength = try count("maxLength")
        rules.minLength = try count("minLength")
        if let value = object["pattern"] {
            guard let pattern = value.string else { throw error("pattern", "a string", value) }
            rules.pattern = pattern
        }
        return rules
    }

    func numberRules(isInteger: Bool) throws(DataError) -> JSONSchemaNode.NumberRules {
        var rules = JSONSchemaNode.NumberRules(isInteger: isInteger)
        rules.maximum = try number("maximum")
        rules.minimum = try number("minimum")
        // In draft 4, this keyword is a Boolean that makes the limit exclusive.
        if object["exclusiveMaximum"]?.boolean == nil {
            rules.exclusiveMaximum = try number("exclusiveMaximum")
        } else if object["exclusiveMaximum"]?.boolean == true {
            rules.exclusiveMaximum = rules.maximum
            rules.maximum = nil
        }
        if object["exclusiveMinimum"]?.boolean == nil {
            rules.exclusiveMinimum = try number("exclusiveMinimum")
        } else if object["exclusiveMinimum"]?.boolean == true {
            rules.exclusiveMinimum = rules.minimum
            rules.minimum = nil
        }
        if let value = object["multipleOf"] {
            try budget.spend(on: value)
            guard case .number(let text) = value, let number = value.double, number > 0 else {
                throw error("multipleOf", "a positive number", value)
            }
            rules.multipleOf = text
        }
        return rules
    }
}
