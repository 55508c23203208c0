import KafkaText

extension JSONSchema {
    /// Returns the ways in which this schema may reject values of `writer`; empty if it accepts
    /// all.
    ///
    /// - Parameter isLenient: whether properties may be freely added to and removed from open and
    ///   closed content models (`compatibilityPolicy` LENIENT).
    /// - Throws: `DataError` if the comparison exceeds the budget.
    package func differences(
        reading writer: JSONSchema, _ roles: SchemaRoles = .backward, isLenient: Bool = false,
        budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) -> [SchemaDifference] {
        budget.addInput(bytes: size + writer.size)
        // A recursive pair is assumed compatible while it is being compared. If that proves wrong,
        // the comparison is repeated with the known results until it reaches a fixed point.
        var refuted: [JSONSchemaComparison.Pair: [SchemaDifference]] = [:]
        while true {
            var comparison = JSONSchemaComparison(
                old: writer, new: self, roles: roles, isLenient: isLenient, refuted: refuted,
                budget: budget)
            let found = try comparison.compare(0, 0)
            let next = comparison.known.filter { !$0.value.isEmpty }
            if !comparison.hasAssumed || next.count == refuted.count {
                return found.map {
                    SchemaDifference(rule: $0.rule, location: "#\($0.location)", reason: $0.reason)
                }
            }
            refuted = next
        }
    }
}

/// Compares the writer's schema (`old`) with the schema that its data must satisfy (`new`). The
/// rules and their names follow Confluent's registry.
struct JSONSchemaComparison {
    struct Pair: Hashable {
        let old: Int
        let new: Int
    }

    let old: JSONSchema
    let new: JSONSchema
    let roles: SchemaRoles
    let isLenient: Bool
    let refuted: [Pair: [SchemaDifference]]
    private(set) var known: [Pair: [SchemaDifference]] = [:]
    private var pending: Set<Pair> = []
    /// Whether a pair was assumed compatible while it was being compared.
    private(set) var hasAssumed = false
    let budget: SchemaBudget

    init(
        old: JSONSchema, new: JSONSchema, roles: SchemaRoles, isLenient: Bool,
        refuted: [Pair: [SchemaDifference]], budget: SchemaBudget
    ) {
        self.budget = budget
        self.old = old
        self.new = new
        self.roles = roles
        self.isLenient = isLenient
        self.refuted = refuted
    }

    func incompatibility(_ rule: String, _ location: String = "", _ reason: String)
        throws(DataError)
        -> [SchemaDifference]
    {
        [try budget.difference(rule, location.isEmpty ? "" : "/\(location)", reason)]
    }

    /// Follows `$ref` chains and returns the index of the subschema at their end.
    private func resolved(_ index: Int, in schema: JSONSchema) -> Int {
        var index = index
        // Limit the number of hops, so that a cycle of `$ref`s cannot loop forever.
        for _ in 0..<SchemaLimits.depth {
            guard case .reference(let next) = schema.nodes[index].shape else { return index }
            index = next
        }
        return index
    }

    func oldNode(_ index: Int) -> JSONSchemaNode { old.nodes[resolved(index, in: old)] }
    func newNode(_ index: Int) -> JSONSchemaNode { new.nodes[resolved(index, in: new)] }

    /// Returns the differences between two subschemas, with paths under `location`.
    mutating func compare(
        _ oldIndex: Int, _ newIndex: Int, at location: String = ""
    ) throws(DataError) -> [SchemaDifference] {
        let pair = Pair(old: resolved(oldIndex, in: old), new: resolved(newIndex, in: new))
        let found = try compare(pair)
        guard !location.isEmpty else { return found }
        return try found.map { difference throws(DataError) in
            try budget.difference(
                difference.rule, "/\(location.abbreviated)\(difference.location)", difference.reason
            )
        }
    }

    private mutating func compare(_ pair: Pair) throws(DataError) -> [SchemaDifference] {
        try budget.spend()
        if let found = known[pair] {
            try budget.allocate(found.count * SchemaBudget.valueSize)
            return found
        }
        guard pending.insert(pair).inserted else {
            if let found = refuted[pair] { return found }
            hasAssumed = true
            return []
        }
        defer { pending.remove(pair) }
        try budget.allocate(SchemaBudget.valueSize)
        let found = try compareShapes(old.nodes[pair.old], new.nodes[pair.new])
        known[pair] = Array(found.prefix(SchemaLimits.differences))
        return known[pair] ?? []
    }

    /// Compares two subschemas, either of which may be absent.
    mutating func compare(
        optional oldIndex: Int?, _ newIndex: Int?, at location: String
    ) throws(DataError) -> [SchemaDifference] {
        switch (oldIndex, newIndex) {
        case (let oldIndex?, let newIndex?):
            return try compare(oldIndex, newIndex, at: location)
        case (nil, _?):
            return try incompatibility(
                "SCHEMA_ADDED", location,
                "the \(roles.reader) schema adds a subschema that restricts this value")
        default: return []
        }
    }

    private mutating func compareShapes(
        _ old: JSONSchemaNode, _ new: JSONSchemaNode
    ) throws(DataError) -> [SchemaDifference] {
        // Halve the recursion limit: each level here needs more stack than in other operations.
        try budget.enter(maxDepth: SchemaLimits.recursion / 2)
        defer { budget.leave() }
        if try isCovered(old, new) { return [] }
        switch (old.shape, new.shape) {
        case (.nothing, _), (_, .anything): return []
        // Only a cycle or a very long chain of references is still unresolved here.
        case (.reference(let old), .reference(let new)): return try compare(old, new)
        case (.string(let old), .string(let new)): return try compare(old, new)
        case (.number(let old), .number(let new)): return try compare(old, new)
        case (.object(let old), .object(let new)): return try compare(old, new)
        case (.array(let old), .array(let new)): return try compare(old, new)
        case (.boolean, .boolean), (.null, .null), (.conditional, .conditional): return []
        case (.constant(let old), .constant(let new)):
            try budget.spend(on: old)
            guard old.withCanonicalNumbers != new.withCanonicalNumbers else { return [] }
            return try incompatibility(
                "ENUM_ARRAY_CHANGED", "const", "the constant changed from \(old) to \(new)")
        case (.enumeration(let old), .enumeration(let new)):
            for value in old + new { try budget.spend(on: value) }
            let allowed = Set(new.map(\.withCanonicalNumbers))
            let missing = old.filter { !allowed.contains($0.withCanonicalNumbers) }
            guard !missing.isEmpty else { return [] }
            let isNarrowed = allowed.isSubset(of: Set(old.map(\.withCanonicalNumbers)))
            let rule = isNarrowed ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED"
            let values = missing.prefix(100).map(\.description).joined(separator: ", ").abbreviated
            return try incompatibility(
                rule, "enum",
                "the \(roles.reader) schema does not allow the enum values \(values) of the "
                    + "\(roles.writer) schema")
        case (.negation(let old), .negation(let new)):
            // The new schema may only exclude values that the old one excluded.
            guard try !isExcluded(new, by: old) else { return [] }
            return try incompatibility(
                "NOT_TYPE_EXTENDED", "not",
                "\"not\" excludes more values in the \(roles.reader) schema")
        case (.combined(let criterion, let parts), .combined(let newCriterion, let newParts)):
            return try compare(criterion, parts, newCriterion, newParts)
        default:
            if old.isConnectBytes, new.isConnectBytes { return [] }
            return try incompatibility(
                "TYPE_CHANGED", "",
                "the type is \(old.shape.name) in the \(roles.writer) schema but "
                    + "\(new.shape.name) in the \(roles.reader) schema")
        }
    }

    private func isExcluded(_ new: Int, by old: Int) throws(DataError) -> Bool {
        // Swap reader and writer under `not`: every value that the reader's schema excludes must
        // also be excluded by the writer's.
        var comparison = JSONSchemaComparison(
            old: self.new, new: self.old, roles: roles, isLenient: isLenient, refuted: [:],
            budget: budget)
        return try comparison.compare(new, old).isEmpty
    }

    /// Handles the case in which only one side is an `allOf`, `anyOf` or `oneOf`. Returns whether
    /// one of its subschemas alone proves that the reader accepts all of the writer's values.
    private mutating func isCovered(
        _ old: JSONSchemaNode, _ new: JSONSchemaNode
    ) throws(DataError) -> Bool {
        switch (old.shape, new.shape) {
        case (.combined, .combined): return false
        case (_, .combined(let criterion, let parts)):
            guard criterion != .all || parts.count == 1 else { return false }
            for part in parts where try compareShapes(old, newNode(part)).isEmpty { return true }
            return false
        case (.combined(let criterion, let parts), _):
            guard criterion == .all || parts.count == 1 else { return false }
            for part in parts where try compareShapes(oldNode(part), new).isEmpty { return true }
            return false
        default: return false
        }
    }
}
