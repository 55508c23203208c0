import KafkaText

/// What a new version of a schema must be able to do. Raw values are the registry's names.
package enum CompatibilityLevel: String, Sendable, CaseIterable {
    case none = "NONE"
    /// The new schema reads data of the last version.
    case backward = "BACKWARD"
    case backwardTransitive = "BACKWARD_TRANSITIVE"
    /// The last version reads data of the new schema.
    case forward = "FORWARD"
    case forwardTransitive = "FORWARD_TRANSITIVE"
    case full = "FULL"
    case fullTransitive = "FULL_TRANSITIVE"

    /// Whether all versions count, not only the last.
    package var isTransitive: Bool {
        self == .backwardTransitive || self == .forwardTransitive || self == .fullTransitive
    }

    private var roles: [SchemaRoles] {
        switch self {
        case .none: []
        case .backward, .backwardTransitive: [.backward]
        case .forward, .forwardTransitive: [.forward]
        case .full, .fullTransitive: [.backward, .forward]
        }
    }

    /// The rules that a new schema breaks with one before it; empty when it may follow.
    ///
    /// - Throws: `DataError` if the comparison exceeds the budget.
    package func differences(
        of new: ParsedSchema, after old: ParsedSchema, isLenient: Bool = false,
        budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) -> [SchemaDifference] {
        var found: [SchemaDifference] = []
        for role in roles {
            found +=
                role == .backward
                ? try new.differences(reading: old, role, isLenient: isLenient, budget: budget)
                : try old.differences(reading: new, role, isLenient: isLenient, budget: budget)
        }
        return found
    }
}
