import KafkaText

/// The keywords of one subschema that test a value without applying further subschemas (the
/// validation vocabulary), except for `pattern`. Each method returns a violation, or nil.
struct JSONSchemaAssertions {
    /// Builds a violation's description, which is needed only if it is reported.
    typealias Violation = () -> String

    let rules: JSONObject
    let dialect: JSONSchemaDialect
    let budget: SchemaBudget

    /// Returns the first keyword that a value violates.
    func violation(by value: JSONValue) throws(DataError) -> Violation? {
        if let found = try typeViolation(value) { return found }
        if let allowed = rules["enum"]?.array, try !contains(value, allowed) {
            return {
                "\(value) is not one of the allowed values: "
                    + allowed.map(\.description).joined(separator: ", ").abbreviated
            }
        }
        if let only = rules["const"], dialect.includes(.draft6), try !contains(value, [only]) {
            return { "expected the constant \(only), got \(value)" }
        }
        switch value {
        case .string(let text):
            guard rules["maxLength"] != nil || rules["minLength"] != nil else { return nil }
            try budget.spend(text.utf8.count / 64)
            return try violation(count: text.unicodeScalars.count, "characters", "Length")
        case .number(let text): return try violation(number: text)
        case .array(let elements): return try violation(elements)
        case .object(let object): return try violation(object)
        default: return nil
        }
    }

    /// Checks a count against the keywords `min<suffix>` and `max<suffix>`.
    func violation(count: Int, _ unit: String, _ suffix: String) throws(DataError) -> Violation? {
        for (keyword, isUpper) in [("max" + suffix, true), ("min" + suffix, false)] {
            guard case .number(let text)? = rules[keyword] else { continue }
            try budget.spend(text.utf8.count / 32)
            if let limit = Double(text), isUpper ? Double(count) > limit : Double(count) < limit {
                return { "found \(count) \(unit), but \(keyword) is \(text)" }
            }
        }
        return nil
    }

    /// Returns the strings of an array; nil for anything else.
    private func strings(_ value: JSONValue?) throws(DataError) -> [String]? {
        guard let elements = value?.array else { return nil }
        try budget.spend(elements.reduce(0) { $0 + 16 + ($1.string?.utf8.count ?? 0) } / 64)
        return elements.compactMap(\.string)
    }

    private func typeViolation(_ value: JSONValue) throws(DataError) -> Violation? {
        guard let types = try strings(rules["type"]) ?? rules["type"]?.string.map({ [$0] }),
            !types.containsBytes(of: value.typeName)
        else { return nil }
        if case .number(let text) = value, types.containsBytes(of: "integer") {
            try budget.spend(text.utf8.count / 32)
            if !text.utf8.contains(where: { ".eE".utf8.contains($0) }) { return nil }
            // Since draft 6, 1.0 is an integer too.
            if dialect.includes(.draft6), DecimalNumber(text).isInteger { return nil }
        }
        return { "expected \(types.joined(separator: " or ")), got \(value.kind)" }
    }

    /// Returns whether `value` is one of the `enum` or `const` values.
    private func contains(_ value: JSONValue, _ allowed: [JSONValue]) throws(DataError) -> Bool {
        try budget.spend(value.size / 64)
        let canonical = value.withCanonicalNumbers
        var compared = 0
        let isFound = allowed.contains { candidate in
            compared += candidate.size
            return candidate.withCanonicalNumbers == canonical
        }
        try budget.spend(compared / 256)
        return isFound
    }

    private func violation(number text: String) throws(DataError) -> Violation? {
        let bounds = [
            ("maximum", "exclusiveMaximum", isUpper: true),
            ("minimum", "exclusiveMinimum", isUpper: false),
        ]
        for (inclusive, exclusive, isUpper) in bounds {
            // In draft 4, the exclusive keyword is a Boolean that modifies the inclusive one.
            let limits = [(inclusive, rules[exclusive]?.boolean == true), (exclusive, true)]
            for (keyword, isExclusive) in limits {
                guard case .number(let limit)? = rules[keyword] else { continue }
                try budget.spend((text.utf8.count + limit.utf8.count) / 32)
                let number = DecimalNumber(text)
                let bound = DecimalNumber(limit)
                guard number == bound ? isExclusive : (number > bound) == isUpper else { continue }
                let relation = isUpper == isExclusive ? "less" : "greater"
                return {
                    "\(text) is \(isExclusive ? "not " : "")\(relation) than the "
                        + "\(isExclusive ? "exclusive " : "")\(inclusive) of \(limit)"
                }
            }
        }
        guard case .number(let divisor)? = rules["multipleOf"] else { return nil }
        try budget.spend(DecimalNumber.cost(text, divisor))
        if DecimalNumber(text).isMultiple(of: DecimalNumber(divisor)) { return nil }
        return { "\(text) is not a multiple of \(divisor)" }
    }

    private func violation(_ elements: [JSONValue]) throws(DataError) -> Violation? {
        if let found = try violation(count: elements.count, "entries", "Items") { return found }
        guard rules["uniqueItems"]?.boolean == true else { return nil }
        for element in elements { try budget.spend(on: element) }
        if Set(elements.map(\.withCanonicalNumbers)).count == elements.count { return nil }
        return { "the array has duplicate items, but uniqueItems is true" }
    }

    private func violation(_ object: JSONObject) throws(DataError) -> Violation? {
        if let found = try violation(count: object.members.count, "entries", "Properties") {
            return found
        }
        for name in try strings(rules["required"]) ?? [] where object[name] == nil {
            return { "the required property \(name) is missing" }
        }
        let keywords = ["dependencies", "dependentRequired"]
        for keyword in keywords.prefix(dialect.includes(.draft2019) ? 2 : 1) {
            for member in rules[keyword]?.object?.members ?? [] {
                try budget.spend(on: member.name)
                guard object[member.name] != nil else { continue }
                for name in try strings(member.value) ?? [] where object[name] == nil {
                    return { "the property \(name) is required when \(member.name) is present" }
                }
            }
        }
        return nil
    }
}

extension JSONValue {
    /// The name of the value's type in JSON Schema.
    fileprivate var typeName: String {
        switch self {
        case .null: "null"
        case .boolean: "boolean"
        case .string: "string"
        case .array: "array"
        case .object: "object"
        case .number: "number"
        }
    }
}
