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
        let before = DecimalNumber(old)
        let after = DecimalNumber(new)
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
        // Pairing adds only a second reason here, and takes quadratic work if many pairs fail.
        if !found.isEmpty, old.count * new.count > 1000 { return found }
        if try !canPair(old, new) {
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
}
