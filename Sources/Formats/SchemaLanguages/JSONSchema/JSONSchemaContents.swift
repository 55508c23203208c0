import KafkaText

/// Compatibility rules for objects and arrays.
///
/// A content model is open if undeclared members may have any value, closed if they are forbidden,
/// and partially open if a schema constrains them.
extension JSONSchemaComparison {
    mutating func compare(
        _ old: JSONSchemaNode.ObjectRules, _ new: JSONSchemaNode.ObjectRules
    ) throws(DataError) -> [SchemaDifference] {
        for (name, _) in old.properties + new.properties { try budget.spend(on: name) }
        var found: [SchemaDifference] = []
        for (name, _) in old.properties where !old.required.contains(name) {
            guard let node = new.property(name), new.required.contains(name),
                !newNode(node).hasDefault
            else { continue }
            found += try incompatibility(
                "REQUIRED_ATTRIBUTE_ADDED", "required/\(name)",
                "property \(name) is required only by the \(roles.reader) schema, and has no "
                    + "default")
        }
        for (name, node) in old.properties {
            if let other = new.property(name) {
                found += try compare(node, other, at: "properties/\(name)")
            } else {
                found += try removed(name, node, new)
            }
        }
        for (name, node) in new.properties where old.property(name) == nil {
            found += try added(name, node, old, new)
        }
        found += try compareDependencies(old, new)
        found += try compareRest(
            old.additional, new.additional, "additionalProperties", "ADDITIONAL_PROPERTIES",
            isLenient: isLenient)
        found += try compareUnevaluated(
            old.unevaluated, new.unevaluated, "unevaluatedProperties", "UNEVALUATED_PROPERTIES",
            isLenient: isLenient)
        found += try limit(
            old.maxProperties, new.maxProperties, "maxProperties", "MAX_PROPERTIES", isUpper: true)
        found += try limit(
            old.minProperties, new.minProperties, "minProperties", "MIN_PROPERTIES", isUpper: false)
        return found
    }

    // MARK: Properties in only one schema

    /// Checks a property that only the old schema declares.
    private mutating func removed(
        _ name: String, _ node: Int, _ new: JSONSchemaNode.ObjectRules
    ) throws(DataError) -> [SchemaDifference] {
        let location = "properties/\(name)"
        if isOpen(new, newNode) { return [] }
        if let cover = try cover(of: name, new, newNode) {
            if isLenient { return [] }
            guard try !compare(node, cover).isEmpty else { return [] }
            return try incompatibility(
                "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", location,
                "property \(name) is not in the \(roles.reader) schema, whose rules for "
                    + "additional properties reject its values")
        }
        if isLenient { return [] }
        if case .nothing = oldNode(node).shape { return [] }
        return try incompatibility(
            "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", location,
            "property \(name) is not in the \(roles.reader) schema, which allows no additional "
                + "properties")
    }

    /// Checks a property that only the new schema declares. Old data may have any value for it that
    /// the old schema allows.
    private mutating func added(
        _ name: String, _ node: Int, _ old: JSONSchemaNode.ObjectRules,
        _ new: JSONSchemaNode.ObjectRules
    ) throws(DataError) -> [SchemaDifference] {
        let location = "properties/\(name)"
        let isRequired = new.required.contains(name)
        let isMissing = isRequired && !newNode(node).hasDefault
        if isOpen(old, oldNode) {
            if case .anything = newNode(node).shape { return [] }
            if isLenient, !isMissing { return [] }
            let rule =
                !isRequired
                ? "OPTIONAL_PROPERTY_ADDED"
                : isMissing ? "REQUIRED_PROPERTY_ADDED" : "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED"
            return try incompatibility(
                "\(rule)_TO_OPEN_CONTENT_MODEL", location,
                "property \(name) is only in the \(roles.reader) schema; the \(roles.writer) "
                    + "schema has an open content model, so its data may have any value for it. "
                    + "To be able to add properties, set \"additionalProperties\": false")
        }
        var found: [SchemaDifference] = []
        if !isLenient, let cover = try cover(of: name, old, oldNode),
            try !compare(cover, node).isEmpty
        {
            found += try incompatibility(
                "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", location,
                "property \(name) is only in the \(roles.reader) schema, and rejects values that "
                    + "the \(roles.writer) schema allows for it")
        }
        if isMissing {
            found += try incompatibility(
                "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", location,
                "property \(name) is only in the \(roles.reader) schema, is required, and has no "
                    + "default")
        }
        return found
    }

    private func isOpen(
        _ rules: JSONSchemaNode.ObjectRules, _ node: (Int) -> JSONSchemaNode
    ) -> Bool {
        rules.additional.isAllowed && rules.additional.node == nil && rules.patterns.isEmpty
            && isAnything(rules.unevaluated, node)
    }

    private func isAnything(_ index: Int?, _ node: (Int) -> JSONSchemaNode) -> Bool {
        guard let index else { return true }
        if case .anything = node(index).shape { return true }
        return false
    }

    /// Returns the subschema that constrains an undeclared property.
    private func cover(
        of name: String, _ rules: JSONSchemaNode.ObjectRules, _ node: (Int) -> JSONSchemaNode
    ) throws(DataError) -> Int? {
        // Treat an invalid `patternProperties` regex as matching no name, so that a later schema
        // version can correct it.
        for (pattern, index) in rules.patterns
        where try budget.search(name, for: pattern) == .success(true) { return index }
        return cover(rules.additional, rules.unevaluated, node)
    }

    private func cover(
        _ rest: JSONSchemaNode.Rest, _ unevaluated: Int?, _ node: (Int) -> JSONSchemaNode
    ) -> Int? {
        if let index = rest.node { return index }
        guard rest.isAllowed, let unevaluated else { return nil }
        switch node(unevaluated).shape {
        case .anything, .nothing: return nil
        default: return unevaluated
        }
    }

    private mutating func compareDependencies(
        _ old: JSONSchemaNode.ObjectRules, _ new: JSONSchemaNode.ObjectRules
    ) throws(DataError) -> [SchemaDifference] {
        var found: [SchemaDifference] = []
        for (name, names) in new.requiredWith.sortedByKey() {
            let before = old.requiredWith[name]
            for text in [name] + names + (before ?? []) { try budget.spend(on: text) }
            guard !names.allSatisfy({ before?.contains($0) == true }) else { continue }
            let rule =
                before.map { $0.allSatisfy(names.contains) ? "EXTENDED" : "CHANGED" } ?? "ADDED"
            found += try incompatibility(
                "DEPENDENCY_ARRAY_\(rule)", "dependencies/\(name)",
                "the \(roles.reader) schema requires more properties when \(name) is present")
        }
        for (name, _) in old.schemasWith + new.schemasWith { try budget.spend(on: name) }
        // A name can have a schema under each of the dependency keywords.
        var oldSchemas: UTF8Dictionary<[Int]> = [:]
        for (name, node) in old.schemasWith { oldSchemas[name, default: []].append(node) }
        for (name, node) in new.schemasWith {
            if let before = oldSchemas[name] {
                let results = try before.map { other throws(DataError) in
                    try compare(other, node, at: "dependencies/\(name)")
                }
                if !results.contains(where: \.isEmpty) { found += results[0] }
            } else {
                found += try incompatibility(
                    "DEPENDENCY_SCHEMA_ADDED", "dependencies/\(name)",
                    "the \(roles.reader) schema adds a subschema that applies when \(name) is "
                        + "present")
            }
        }
        return found
    }

    // MARK: Additional and unevaluated properties

    private mutating func compareRest(
        _ old: JSONSchemaNode.Rest, _ new: JSONSchemaNode.Rest, _ keyword: String, _ rule: String,
        isLenient: Bool
    ) throws(DataError) -> [SchemaDifference] {
        if old.isAllowed != new.isAllowed {
            guard old.isAllowed, !isLenient else { return [] }
            return try incompatibility(
                "\(rule)_REMOVED", keyword, "\(keyword) is false only in the \(roles.reader) schema"
            )
        }
        if old.node == nil, new.node != nil {
            guard !isLenient else { return [] }
            return try incompatibility(
                "\(rule)_NARROWED", keyword,
                "only the \(roles.reader) schema restricts \(keyword)")
        }
        return try compare(optional: old.node, new.node, at: keyword)
    }

    private mutating func compareUnevaluated(
        _ old: Int?, _ new: Int?, _ keyword: String, _ rule: String, isLenient: Bool
    ) throws(DataError) -> [SchemaDifference] {
        guard let new else { return [] }
        if let old, case .nothing = oldNode(old).shape { return [] }
        if case .nothing = newNode(new).shape {
            guard !isLenient else { return [] }
            return try incompatibility(
                "\(rule)_REMOVED", keyword, "\(keyword) is false only in the \(roles.reader) schema"
            )
        }
        if isAnything(new, newNode), old != nil { return [] }
        if let old, !isAnything(old, oldNode) { return try compare(old, new, at: keyword) }
        guard !isLenient else { return [] }
        return try incompatibility(
            "\(rule)_NARROWED", keyword,
            "only the \(roles.reader) schema restricts \(keyword)")
    }

    // MARK: Arrays

    mutating func compare(
        _ old: JSONSchemaNode.ArrayRules, _ new: JSONSchemaNode.ArrayRules
    ) throws(DataError) -> [SchemaDifference] {
        var found = try compare(optional: old.items, new.items, at: "items")
        for index in 0..<max(old.first.count, new.first.count) {
            try budget.spend()
            let location = "items/\(index)"
            if index >= new.first.count {
                found += try removedItem(old.first[index], new, location)
            } else if index >= old.first.count {
                found += try addedItem(new.first[index], old, location)
            } else {
                found += try compare(old.first[index], new.first[index], at: location)
            }
        }
        found += try compareRest(
            old.additional, new.additional, "additionalItems", "ADDITIONAL_ITEMS", isLenient: false)
        found += try compareUnevaluated(
            old.unevaluated, new.unevaluated, "unevaluatedItems", "UNEVALUATED_ITEMS",
            isLenient: false)
        found += try limit(old.maxItems, new.maxItems, "maxItems", "MAX_ITEMS", isUpper: true)
        found += try limit(old.minItems, new.minItems, "minItems", "MIN_ITEMS", isUpper: false)
        found += try limit(
            old.maxContains, new.maxContains, "maxContains", "MAX_CONTAINS", isUpper: true)
        found += try limit(
            old.minContains, new.minContains, "minContains", "MIN_CONTAINS", isUpper: false)
        if new.isUnique, !old.isUnique {
            found += try incompatibility(
                "UNIQUE_ITEMS_ADDED", "uniqueItems",
                "the \(roles.reader) schema adds uniqueItems")
        }
        return found
    }

    private func isOpen(
        _ rules: JSONSchemaNode.ArrayRules, _ node: (Int) -> JSONSchemaNode
    ) -> Bool {
        rules.additional.isAllowed && rules.additional.node == nil
            && isAnything(rules.unevaluated, node)
    }

    private mutating func removedItem(
        _ node: Int, _ new: JSONSchemaNode.ArrayRules, _ location: String
    ) throws(DataError) -> [SchemaDifference] {
        if isOpen(new, newNode) { return [] }
        if let cover = cover(new.additional, new.unevaluated, newNode) {
            let found = try compare(node, cover, at: location)
            guard !found.isEmpty else { return [] }
            return try found
                + incompatibility(
                    "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", location,
                    "this array item is not in the \(roles.reader) schema, whose rules for "
                        + "additional items reject its values")
        }
        if case .nothing = oldNode(node).shape { return [] }
        return try incompatibility(
            "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", location,
            "this array item is not in the \(roles.reader) schema, which allows no additional "
                + "items")
    }

    private mutating func addedItem(
        _ node: Int, _ old: JSONSchemaNode.ArrayRules, _ location: String
    ) throws(DataError) -> [SchemaDifference] {
        if isOpen(old, oldNode) {
            if case .anything = newNode(node).shape { return [] }
            return try incompatibility(
                "ITEM_ADDED_TO_OPEN_CONTENT_MODEL", location,
                "this array item is only in the \(roles.reader) schema; data of the "
                    + "\(roles.writer) schema may have any value at its position")
        }
        guard let cover = cover(old.additional, old.unevaluated, oldNode) else { return [] }
        let found = try compare(cover, node, at: location)
        guard !found.isEmpty else { return [] }
        return try found
            + incompatibility(
                "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", location,
                "this array item is only in the \(roles.reader) schema, and rejects values that "
                    + "the \(roles.writer) schema allows at its position")
    }
}
