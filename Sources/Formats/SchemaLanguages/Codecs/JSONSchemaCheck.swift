import KafkaText

extension JSONSchema {
    /// Validates a value.
    ///
    /// - Throws: `DataError` with the location of the first violation or the exceeded limit.
    package func check(_ value: JSONValue, budget: SchemaBudget = SchemaBudget()) throws(DataError)
    {
        budget.addInput(bytes: value.textLength)
        var checker = JSONSchemaChecker(resources: resources, budget: budget)
        try checker.check(value, target: (json, 0))
    }
}

/// Checks values against schemas as they are written, keyword by keyword.
private struct JSONSchemaChecker {
    typealias Target = JSONSchemaResources.Target

    let resources: JSONSchemaResources
    let budget: SchemaBudget
    /// The member names and array indexes that lead to the current value.
    private var path: [String] = []
    /// The resources of the subschemas being applied, outermost first (the dynamic scope).
    private var scopes: [Int] = []
    /// The positions of the current value's members or elements that subschemas have evaluated;
    /// nil unless `unevaluatedProperties` or `unevaluatedItems` needs them.
    private var evaluated: Set<Int>?
    /// Whether a subschema of `anyOf`, `oneOf`, `not`, `if` or `contains` is being tested. A
    /// mismatch is then expected, so no error message is built.
    private var isProbing = false
    /// Whether the schema has an unresolvable `$ref` or an invalid pattern. Validation then fails
    /// even if another `anyOf` or `oneOf` branch would match.
    private var isInvalid = false
    /// A cache of resolved references.
    private var targets: [JSONSchemaLocation: Target] = [:]

    init(resources: JSONSchemaResources, budget: SchemaBudget) {
        self.resources = resources
        self.budget = budget
    }

    private var scope: Int { scopes.last ?? 0 }
    private var dialect: JSONSchemaDialect { resources[scope].dialect }

    private func violation(_ reason: @autoclosure () -> String) -> DataError {
        guard !isProbing || isInvalid else { return DataError("") }
        return DataError("at \((["#"] + path).joined(separator: "/")): \(reason())")
    }

    /// Applies a subschema to the current value. Its annotations count only if it matches.
    mutating func check(_ value: JSONValue, target: Target) throws(DataError) {
        try budget.enter()
        defer { budget.leave() }
        if target.schema.boolean == false { throw violation("the schema allows no value here") }
        guard let rules = target.schema.object else { return }
        try budget.spend()
        scopes.append(target.resource)
        var outer = evaluated.take()
        defer {
            scopes.removeLast()
            evaluated = outer
        }
        let keyword = value.array == nil ? "unevaluatedProperties" : "unevaluatedItems"
        let unevaluated = dialect.includes(.draft2019) ? rules[keyword] : nil
        if outer != nil || unevaluated != nil { evaluated = [] }
        if let reference = rules["$ref"]?.string {
            try check(value, target: resolve(reference))
        }
        if rules["$ref"]?.string == nil || dialect.appliesReferenceSiblings {
            try checkKeywords(value, rules)
            if let unevaluated { try checkUnevaluated(value, unevaluated) }
        }
        guard let inner = evaluated else { return }
        try budget.spend(inner.count / 8)
        outer?.formUnion(inner)
    }

    private mutating func check(_ value: JSONValue, _ schema: JSONValue) throws(DataError) {
        try check(value, target: (schema, resources.resource(of: schema, in: scope)))
    }

    /// Checks the member or element of the current value at a position, and marks it as evaluated.
    private mutating func check(
        _ value: JSONValue, _ schema: JSONValue, at position: Int?, name: String
    ) throws(DataError) {
        path.append(name)
        var outer = evaluated.take()
        defer {
            path.removeLast()
            evaluated = outer
        }
        try check(value, schema)
        if let position { outer?.insert(position) }
    }

    /// - Parameter isEvaluation: whether a match counts for `unevaluatedProperties` and
    ///   `unevaluatedItems` of the current value.
    private mutating func fits(
        _ value: JSONValue, _ schema: JSONValue, isEvaluation: Bool = true
    ) throws(DataError) -> Bool {
        let wasProbing = isProbing
        let outer = isEvaluation ? nil : evaluated.take()
        isProbing = true
        defer {
            isProbing = wasProbing
            if !isEvaluation { evaluated = outer }
        }
        do throws(DataError) { try check(value, schema) } catch {
            guard !budget.isExceeded, !isInvalid else { throw error }
            return false
        }
        return true
    }

    private mutating func checkKeywords(_ value: JSONValue, _ rules: JSONObject) throws(DataError) {
        if let target = try dynamicTarget(rules) { try check(value, target: target) }
        if dialect.hasValidation {
            let assertions = JSONSchemaAssertions(rules: rules, dialect: dialect, budget: budget)
            if let reason = try assertions.violation(by: value) { throw violation(reason()) }
            if let text = value.string, let pattern = rules["pattern"]?.string,
                try !matches(text, pattern)
            {
                throw violation("the string does not match the pattern \(pattern)")
            }
        }
        try checkAlternatives(value, rules)
        if let elements = value.array { try checkElements(elements, rules) }
        if let object = value.object { try checkMembers(object, rules) }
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

    // MARK: References

    private mutating func resolve(_ reference: String) throws(DataError) -> Target {
        try budget.spend(reference.utf8.count / 64)
        let key = JSONSchemaLocation(resource: scope, text: UTF8Key(reference))
        if let known = targets[key] { return known }
        try budget.spend(reference.utf8.count / 8)
        let uri = URIReference(reference)
        var target: Target?
        if let resource = try resources.resource(named: uri, in: scope, budget: budget) {
            target = try resources.target(at: uri.fragment, in: resource, budget: budget)
        }
        // A metaschema that is not built in, such as that of draft 3, accepts any value.
        if target == nil, JSONSchemaResources.isMetaschema(reference) { target = (true, scope) }
        guard let target else {
            isInvalid = true
            throw violation("cannot resolve \"$ref\": \(reference)")
        }
        targets[key] = target
        return target
    }

    /// Returns the target of `$dynamicRef` or `$recursiveRef`, or nil if there is neither. If the
    /// reference leads to a dynamic anchor, the outermost resource with that anchor replaces it.
    private mutating func dynamicTarget(_ rules: JSONObject) throws(DataError) -> Target? {
        if let reference = rules["$dynamicRef"]?.string, dialect.includes(.draft2020) {
            let target = try resolve(reference)
            let name = URIReference(reference).fragment
            guard target.schema["$dynamicAnchor"] == .string(name) else { return target }
            try budget.spend(scopes.count * (16 + name.utf8.count) / 128)
            for scope in scopes {
                if let schema = resources[scope].dynamicAnchors[name] { return (schema, scope) }
            }
            return target
        }
        guard let reference = rules["$recursiveRef"]?.string,
            dialect.draft ?? .draft2019 == .draft2019
        else { return nil }
        let target = try resolve(reference)
        guard target.schema["$recursiveAnchor"]?.boolean == true else { return target }
        try budget.spend(scopes.count / 8)
        let outermost = scopes.first { resources[$0].json["$recursiveAnchor"]?.boolean == true }
        return outermost.map { (resources[$0].json, $0) } ?? target
    }

    // MARK: Subschemas

    private mutating func checkAlternatives(
        _ value: JSONValue, _ rules: JSONObject
    ) throws(DataError) {
        for schema in rules["allOf"]?.array ?? [] { try check(value, schema) }
        for keyword in ["anyOf", "oneOf"] {
            guard let schemas = rules[keyword]?.array else { continue }
            var count = 0
            for schema in schemas where try fits(value, schema) {
                count += 1
                if keyword == "anyOf", evaluated == nil { break }
            }
            guard count == 1 || count > 1 && keyword == "anyOf" else {
                throw violation(
                    "\(keyword): the value matches \(count) of \(schemas.count) subschemas")
            }
        }
        if let schema = rules["not"], try fits(value, schema, isEvaluation: false) {
            throw violation("the value must not match the \"not\" subschema")
        }
        if let condition = rules["if"], dialect.includes(.draft7),
            let schema = rules[try fits(value, condition) ? "then" : "else"]
        {
            try check(value, schema)
        }
    }

    private mutating func checkElements(
        _ elements: [JSONValue], _ rules: JSONObject
    ) throws(DataError) {
        let modern = dialect.includes(.draft2020) ? rules["prefixItems"]?.array : nil
        let prefix = modern ?? rules["items"]?.array ?? []
        let rest = rules["items"]?.array == nil ? rules["items"] : rules["additionalItems"]
        for (index, element) in elements.enumerated() {
            guard let schema = index < prefix.count ? prefix[index] : rest else { break }
            try check(element, schema, at: index, name: "\(index)")
        }
        guard let schema = rules["contains"], dialect.includes(.draft6) else { return }
        var count = 0
        for (index, element) in elements.enumerated()
        where try fits(element, schema, isEvaluation: false) {
            count += 1
            if dialect.includes(.draft2020) { evaluated?.insert(index) }
        }
        let hasLimits = dialect.includes(.draft2019) && dialect.hasValidation
        if count == 0, !hasLimits || rules["minContains"] == nil {
            throw violation("no item of the array matches the \"contains\" subschema")
        }
        let assertions = JSONSchemaAssertions(rules: rules, dialect: dialect, budget: budget)
        if hasLimits, let reason = try assertions.violation(count: count, "entries", "Contains") {
            throw violation(reason())
        }
    }

    private mutating func checkMembers(_ object: JSONObject, _ rules: JSONObject) throws(DataError)
    {
        let patterns = rules["patternProperties"]?.object?.members ?? []
        for (index, member) in object.members.enumerated() {
            try budget.spend(on: member.name)
            var schemas = rules["properties"]?[member.name].map { [$0] } ?? []
            for pattern in patterns where try matches(member.name, pattern.name) {
                schemas.append(pattern.value)
            }
            if schemas.isEmpty, let schema = rules["additionalProperties"] { schemas = [schema] }
            for schema in schemas { try check(member.value, schema, at: index, name: member.name) }
            if let schema = rules["propertyNames"], dialect.includes(.draft6) {
                try check(.string(member.name), schema, at: nil, name: member.name)
            }
        }
        let keywords = ["dependencies", "dependentSchemas"]
        for keyword in keywords.prefix(dialect.includes(.draft2019) ? 2 : 1) {
            for member in rules[keyword]?.object?.members ?? [] {
                try budget.spend(on: member.name)
                if object[member.name] != nil { try check(.object(object), member.value) }
            }
        }
    }

    private mutating func checkUnevaluated(
        _ value: JSONValue, _ schema: JSONValue
    ) throws(DataError) {
        let members = value.object?.members
        let values = value.array ?? members?.map(\.value) ?? []
        try budget.spend(values.count / 8)
        for (index, value) in values.enumerated() where evaluated?.contains(index) != true {
            try check(value, schema, at: index, name: members?[index].name ?? "\(index)")
        }
    }
}
