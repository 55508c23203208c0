import KafkaText

/// Compatibility rules for string and number limits, and for combined schemas.
extension JSONSchemaComparison {
    /// Checks that a limit has not become stricter.
    func limit<Value: Comparable>(
        _ old: Value?, _ new: Value?, _ keyword: String, _ rule: String, isUpper: Bool
    ) throws(DataError) -> [SchemaDifference] {
        guard let new else { return [] }
        guard let old else {
            return try incompatibility(
                "\(rule)_ADDED", keyword,
                "the \(roles.reader) schema adds \(keyword) \(new)")
        }
        guard isUpper ? new < old : new > old else { return [] }
        return try incompatibility(
            "\(rule)_\(isUpper ? "DECREASED" : "INCREASED")", keyword,
            "\(keyword) is \(new) in the \(roles.reader) schema but \(old) in the \(roles.writer) "
                + "schema")
    }

    func compare(
        _ old: JSONSchemaNode.StringRules, _ new: JSONSchemaNode.StringRules
    ) throws(DataError) -> [SchemaDifference] {
        var found = try limit(
            old.maxLength, new.maxLength, "maxLength", "MAX_LENGTH", isUpper: true)
        found += try limit(old.minLength, new.minLength, "minLength", "MIN_LENGTH", isUpper: false)
        try budget.spend(on: new.pattern ?? "")
        if let pattern = new.pattern, old.pattern?.hasSameBytes(as: pattern) != true {
            found += try incompatibility(
                old.pattern == nil ? "PATTERN_ADDED" : "PATTERN_CHANGED", "pattern",
                "the pattern of the \(roles.reader) schema differs from that of the "
                    + "\(roles.writer) schema")
        }
        return found
    }

    func compare(
        _ old: JSONSchemaNode.NumberRules, _ new: JSONSchemaNode.NumberRules
    ) throws(DataError) -> [SchemaDifference] {
        var found = try limit(old.maximum, new.maximum, "maximum", "MAXIMUM", isUpper: true)
        found += try limit(old.minimum, new.minimum, "minimum", "MINIMUM", isUpper: false)
        found += try limit(
            old.exclusiveMaximum, new.exclusiveMaximum, "exclusiveMaximum", "EXCLUSIVE_MAXIMUM",
            isUpper: true)
        found += try limit(
            old.exclusiveMinimum, new.exclusiveMinimum, "exclusiveMinimum", "EXCLUSIVE_MINIMUM",
            isUpper: false)
        if let multiple = new.multipleOf {
            found += try compareMultiples(old.multipleOf, multiple)
        }
        if new.isInteger, !old.isInteger {
            found += try incompatibility(
                "TYPE_NARROWED", "",
                "the type is number in the \(roles.writer) schema but integer in the "
                    + "\(roles.reader) schema")
        }
        return found
    }

    private func compareMultiples(_ old: String?, _ new: String) throws(DataError)
        -> [SchemaDifference]
    {
        guard let old else {
            return try incompatibility(
                "MULTIPLE_OF_ADDED", "multipleOf",
                "the \(roles.reader) schema adds multipleOf \(new)")
        }
        try budget.spend(2 * DecimalNumber.cost(old, new))
        let (before, after) = (DecimalNumber(old), DecimalNumber(new))
        if before.isMultiple(of: after) { return [] }
        return try incompatibility(
            after.isMultiple(of: before) ? "MULTIPLE_OF_EXPANDED" : "MULTIPLE_OF_CHANGED",
            "multipleOf",
            "multipleOf \(old) in the \(roles.writer) schema allows values that are not multiples "
                + "of \(new)")
    }

    // MARK: allOf, anyOf, oneOf

    mutating func compare(
        _ oldCriterion: JSONSchemaNode.Criterion, _ oldParts: [Int],
        _ newCriterion: JSONSchemaNode.Criterion, _ newParts: [Int]
    ) throws(DataError) -> [SchemaDifference] {
        let isSingle = (old: oldParts.count == 1, new: newParts.count == 1)
        let isExtended =
            oldCriterion == newCriterion || newCriterion == .any
            || isSingle.old && (isSingle.new || newCriterion == .one)
            || isSingle.new && oldCriterion == .all
        guard isExtended else {
            return try incompatibility(
                "COMBINED_TYPE_CHANGED", "",
                "\(oldCriterion.rawValue) in the \(roles.writer) schema is "
                    + "\(newCriterion.rawValue) in the \(roles.reader) schema")
        }
        let old = try distinct(oldParts, in: old)
        let new = try distinct(newParts, in: new)
        var found: [SchemaDifference] = []
        if old.count < new.count, newCriterion == .all {
            found += try incompatibility(
                "PRODUCT_TYPE_EXTENDED", "",
                "allOf has \(new.count) subschemas in the \(roles.reader) schema but \(old.count) "
                    + "in the \(roles.writer) schema")
        } else if old.count > new.count, oldCriterion != .all {
            found += try incompatibility(
                "SUM_TYPE_NARROWED", "",
                "\(oldCriterion.rawValue) has \(old.count) subschemas in the \(roles.writer) "
                    + "schema but \(new.count) in the \(roles.reader) schema")
        }
        if try matches(old, new) < min(old.count, new.count) {
            found += try incompatibility(
                "COMBINED_TYPE_SUBSCHEMAS_CHANGED", oldCriterion.rawValue,
                "a subschema of the \(roles.writer) schema has no compatible subschema of its own "
                    + "in the \(roles.reader) schema")
        }
        return found
    }

    private func distinct(_ parts: [Int], in schema: JSONSchema) throws(DataError) -> [Int] {
        for part in parts { try budget.spend(on: schema.nodes[part].json) }
        var seen: Set<JSONValue> = []
        return parts.filter { seen.insert(schema.nodes[$0].json).inserted }
    }

    /// Returns how many of the writer's `allOf`, `anyOf` or `oneOf` subschemas can each be paired
    /// with a distinct reader subschema that accepts their values (a maximum bipartite matching).
    private mutating func matches(_ old: [Int], _ new: [Int]) throws(DataError) -> Int {
        // For each of the reader's subschemas, the writer's subschema that it is paired with.
        var partners = [Int?](repeating: nil, count: new.count)
        var unpaired: [Int] = []
        var next = 0
        // Pair greedily first, resuming after the last match. Subschemas usually keep their order,
        // so this takes about one comparison for each.
        parts: for part in old {
            for offset in new.indices {
                let index = (next + offset) % new.count
                if offset % 16 == 15 { try budget.spend() }
                guard partners[index] == nil, try compare(part, new[index]).isEmpty else {
                    continue
                }
                partners[index] = part
                next = index + 1
                continue parts
            }
            unpaired.append(part)
        }
        var count = old.count - unpaired.count
        for part in unpaired where count < new.count {
            var visited: Set<Int> = []
            if try pair(part, new, &partners, &visited) { count += 1 }
        }
        return count
    }

    /// Pairs one of the writer's subschemas with a compatible one of the reader's, reassigning
    /// earlier pairs if necessary (Kuhn's algorithm). Returns whether it succeeded.
    private mutating func pair(
        _ part: Int, _ new: [Int], _ partners: inout [Int?], _ visited: inout Set<Int>
    ) throws(DataError) -> Bool {
        try budget.enter()
        defer { budget.leave() }
        try budget.spend(new.count / 8)
        for index in new.indices where !visited.contains(index) {
            guard try compare(part, new[index]).isEmpty else { continue }
            visited.insert(index)
            if let other = partners[index], try !pair(other, new, &partners, &visited) { continue }
            partners[index] = part
            return true
        }
        return false
    }
}
