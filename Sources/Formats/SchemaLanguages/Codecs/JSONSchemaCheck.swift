import KafkaText

extension JSONSchema {
    /// Validates a value.
    ///
    /// - Throws: `DataError` with the location of the first violation or the exceeded limit.
    package func check(_ value: JSONValue, budget: SchemaBudget = SchemaBudget()) throws(DataError)
    {
        budget.addInput(bytes: value.textLength)
        var checker = JSONSchemaChecker(documents: documents, budget: budget)
        try checker.check(value, json, in: 0)
    }
}

/// Checks values against schemas as they are written, keyword by keyword.
private struct JSONSchemaChecker {
    private typealias Target = (schema: JSONValue, document: Int)

    let documents: [JSONSchemaDocument]
    let budget: SchemaBudget
    /// The member names and array indexes that lead to the current value.
    private var path: [String] = []
    /// Whether a subschema of `anyOf`, `oneOf`, `not`, `if` or `contains` is being tested. A
    /// mismatch is then expected, so no error message is built.
    private var isProbing = false
    /// Whether the schema has an unresolvable `$ref` or an invalid pattern. Validation then fails
    /// even if another `anyOf` or `oneOf` branch would match.
    private var isInvalid = false
    /// A cache of resolved `$ref` targets, keyed by the referring document and the `$ref` string.
    private var targets: [JSONSchemaLocation: Target] = [:]

    init(documents: [JSONSchemaDocument], budget: SchemaBudget) {
        self.documents = documents
        self.budget = budget
    }

    private func violation(_ reason: @autoclosure () -> String) -> DataError {
        guard !isProbing || isInvalid else { return DataError("") }
        return DataError("at \((["#"] + path).joined(separator: "/")): \(reason())")
    }

    mutating func check(_ value: JSONValue, _ schema: JSONValue, in document: Int) throws(DataError)
    {
        try budget.enter()
        defer { budget.leave() }
        if schema.boolean == false { throw violation("the schema allows no value here") }
        guard let rules = schema.object else { return }
        try budget.spend()
        if let reference = rules["$ref"]?.string {
            let target = try resolve(reference, in: document)
            try check(value, target.schema, in: target.document)
        }
        try checkType(value, rules)
        try checkAlternatives(value, rules, in: document)
        switch value {
        case .string(let text): try check(text, rules)
        case .number: try checkNumber(value, rules)
        case .array(let elements): try check(elements, rules, in: document)
        case .object(let object): try check(object, rules, in: document)
        default: break
        }
    }

    /// Checks a member or element of the current value.
    private mutating func check(
        _ value: JSONValue, _ schema: JSONValue, in document: Int, at name: String
    ) throws(DataError) {
        path.append(name)
        defer { path.removeLast() }
        try check(value, schema, in: document)
    }

    private mutating func fits(
        _ value: JSONValue, _ schema: JSONValue, in document: Int
    ) throws(DataError) -> Bool {
        let outer = isProbing
        isProbing = true
        defer { isProbing = outer }
        do throws(DataError) { try check(value, schema, in: document) } catch {
            guard !budget.isExceeded, !isInvalid else { throw error }
            return false
        }
        return true
    }

    private mutating func resolve(_ reference: String, in document: Int) throws(DataError) -> Target
    {
        try budget.spend(reference.utf8.count / 64)
        let key = JSONSchemaLocation(document: document, fragment: reference)
        if let known = targets[key] { return known }
        var target: Target = (.boolean(true), document)
        try budget.spend(reference.utf8.count / 8)
        if !reference.contains("json-schema.org/") {
            guard
                let location = try documents.location(of: reference, in: document, budget: budget),
                let schema = try documents[location.document].part(
                    at: location.fragment, budget: budget)
            else {
                isInvalid = true
                throw violation("cannot resolve \"$ref\": \(reference)")
            }
            target = (schema, location.document)
        }
        targets[key] = target
        return target
    }

    private mutating func matches(_ text: String, _ pattern: String) throws(DataError) -> Bool {
        switch try budget.search(text, for: pattern) {
        case .success(let isFound): return isFound
        case .failure(let error):
            isInvalid = true
            throw violation(
                "the schema's pattern \(pattern.abbreviated) is invalid (\(error.reason)); "
                    + "register a version with an ECMA-262 regular expression")
        }
    }

    /// Returns the value of a number; nil for anything else.
    private func double(_ value: JSONValue?) throws(DataError) -> Double? {
        guard case .number(let text)? = value else { return nil }
        try budget.spend(text.utf8.count / 32)
        return Double(text)
    }

    /// Returns the strings of an array; nil for anything else.
    private func strings(_ value: JSONValue?) throws(DataError) -> [String]? {
        guard let elements = value?.array else { return nil }
        try budget.spend(elements.reduce(0) { $0 + 16 + ($1.string?.utf8.count ?? 0) } / 64)
        return elements.compactMap(\.string)
    }

    // MARK: Any value

    private func checkType(_ value: JSONValue, _ rules: JSONObject) throws(DataError) {
        if let types = try strings(rules["type"]) ?? rules["type"]?.string.map({ [$0] }) {
            // 1.0 is an integer, too.
            let isInteger = try double(value).map { $0 == $0.rounded() } ?? false
            guard
                types.containsBytes(of: value.typeName)
                    || isInteger && types.containsBytes(of: "integer")
            else {
                throw violation("expected \(types.joined(separator: " or ")), got \(value.kind)")
            }
        }
        if let allowed = rules["enum"]?.array, try !contains(value, allowed) {
            throw violation(
                "\(value) is not one of the allowed values: "
                    + "\(allowed.map(\.description).joined(separator: ", "))")
        }
        if let only = rules["const"], try !contains(value, [only]) {
            throw violation("expected the constant \(only), got \(value)")
        }
    }

    /// Returns whether `value` is one of the `enum` or `const` values. Numbers are compared
    /// numerically, so 1 equals 1.0.
    private func contains(_ value: JSONValue, _ allowed: [JSONValue]) throws(DataError) -> Bool {
        let number = try double(value)
        var compared = 0
        let isFound = allowed.contains { candidate in
            compared += candidate.size
            return number == nil ? candidate == value : candidate.double == number
        }
        try budget.spend(compared / 256)
        return isFound
    }

    private mutating func checkAlternatives(
        _ value: JSONValue, _ rules: JSONObject, in document: Int
    ) throws(DataError) {
        for schema in rules["allOf"]?.array ?? [] { try check(value, schema, in: document) }
        for keyword in ["anyOf", "oneOf"] {
            guard let schemas = rules[keyword]?.array else { continue }
            var count = 0
            for schema in schemas where try fits(value, schema, in: document) {
                count += 1
                if keyword == "anyOf" { break }
            }
            guard count == 1 else {
                throw violation(
                    "\(keyword): the value matches \(count) of \(schemas.count) subschemas")
            }
        }
        if let schema = rules["not"], try fits(value, schema, in: document) {
            throw violation("the value must not match the \"not\" subschema")
        }
        if let condition = rules["if"] {
            let isMet = try fits(value, condition, in: document)
            if let schema = rules[isMet ? "then" : "else"] {
                try check(value, schema, in: document)
            }
        }
    }

    // MARK: Strings and numbers

    private mutating func check(_ text: String, _ rules: JSONObject) throws(DataError) {
        let hasLimit = rules["maxLength"] != nil || rules["minLength"] != nil
        if hasLimit { try budget.spend(text.utf8.count / 64) }
        let count = hasLimit ? text.unicodeScalars.count : 0
        if let upper = try double(rules["maxLength"]), Double(count) > upper {
            throw violation("the string has \(count) characters, but maxLength is \(upper)")
        }
        if let lower = try double(rules["minLength"]), Double(count) < lower {
            throw violation("the string has \(count) characters, but minLength is \(lower)")
        }
        if let pattern = rules["pattern"]?.string, try !matches(text, pattern) {
            throw violation("the string does not match the pattern \(pattern)")
        }
    }

    private func checkNumber(
        _ value: JSONValue, _ rules: JSONObject
    ) throws(DataError) {
        guard case .number(let text) = value, let number = try double(value) else { return }
        // In draft 4, the exclusive keywords are Booleans that modify `maximum` and `minimum`.
        let excludes = (
            maximum: rules["exclusiveMaximum"]?.boolean ?? false,
            minimum: rules["exclusiveMinimum"]?.boolean ?? false
        )
        if let upper = try double(rules["maximum"]),
            number > upper || excludes.maximum && number == upper
        {
            throw violation("\(text) is greater than the maximum of \(upper)")
        }
        if let lower = try double(rules["minimum"]),
            number < lower || excludes.minimum && number == lower
        {
            throw violation("\(text) is less than the minimum of \(lower)")
        }
        if let limit = try double(rules["exclusiveMaximum"]), number >= limit {
            throw violation("\(text) is not less than the exclusive maximum of \(limit)")
        }
        if let limit = try double(rules["exclusiveMinimum"]), number <= limit {
            throw violation("\(text) is not greater than the exclusive minimum of \(limit)")
        }
        guard case .number(let divisor)? = rules["multipleOf"] else { return }
        try budget.spend(DecimalNumber.cost(text, divisor))
        if !DecimalNumber(text).isMultiple(of: DecimalNumber(divisor)) {
            throw violation("\(text) is not a multiple of \(divisor)")
        }
    }

    private func checkCount(
        _ count: Int, _ rules: JSONObject, _ lower: String, _ upper: String
    ) throws(DataError) {
        if let limit = try double(rules[upper]), Double(count) > limit {
            throw violation("found \(count) entries, but \(upper) is \(limit)")
        }
        if let limit = try double(rules[lower]), Double(count) < limit {
            throw violation("found \(count) entries, but \(lower) is \(limit)")
        }
    }

    // MARK: Arrays and objects

    private mutating func check(
        _ elements: [JSONValue], _ rules: JSONObject, in document: Int
    ) throws(DataError) {
        try checkCount(elements.count, rules, "minItems", "maxItems")
        if rules["uniqueItems"]?.boolean == true {
            for element in elements { try budget.spend(on: element) }
            if Set(elements).count < elements.count {
                throw violation("the array has duplicate items, but uniqueItems is true")
            }
        }
        let prefix = rules["prefixItems"]?.array ?? rules["items"]?.array ?? []
        let isOld = rules["items"]?.array != nil
        let rest = isOld ? rules["additionalItems"] : rules["items"]
        for (index, element) in elements.enumerated() {
            guard let schema = index < prefix.count ? prefix[index] : rest else { break }
            try check(element, schema, in: document, at: "\(index)")
        }
        guard let schema = rules["contains"] else { return }
        var count = 0
        for element in elements where try fits(element, schema, in: document) {
            count += 1
        }
        if rules["minContains"] == nil, count == 0 {
            throw violation("no item of the array matches the \"contains\" subschema")
        }
        try checkCount(count, rules, "minContains", "maxContains")
    }

    private mutating func check(
        _ object: JSONObject, _ rules: JSONObject, in document: Int
    ) throws(DataError) {
        try checkCount(object.members.count, rules, "minProperties", "maxProperties")
        for name in try strings(rules["required"]) ?? [] where object[name] == nil {
            throw violation("the required property \(name) is missing")
        }
        let patterns = rules["patternProperties"]?.object?.members ?? []
        for member in object.members {
            try budget.spend(on: member.name)
            var isNamed = false
            if let schema = rules["properties"]?[member.name] {
                isNamed = true
                try check(member.value, schema, in: document, at: member.name)
            }
            for pattern in patterns
            where try matches(member.name, pattern.name) {
                isNamed = true
                try check(member.value, pattern.value, in: document, at: member.name)
            }
            if !isNamed, let schema = rules["additionalProperties"] {
                try check(member.value, schema, in: document, at: member.name)
            }
            if let schema = rules["propertyNames"] {
                try check(.string(member.name), schema, in: document, at: member.name)
            }
        }
        for keyword in ["dependencies", "dependentRequired", "dependentSchemas"] {
            for member in rules[keyword]?.object?.members ?? [] {
                try budget.spend(on: member.name)
                guard object[member.name] != nil else { continue }
                guard let names = try strings(member.value) else {
                    try check(.object(object), member.value, in: document)
                    continue
                }
                for name in names where object[name] == nil {
                    throw violation(
                        "the property \(name) is required when \(member.name) is present")
                }
            }
        }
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
