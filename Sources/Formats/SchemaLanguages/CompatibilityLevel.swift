import KafkaText

/// The compatibility required of a new schema version. Raw values are the registry's names.
package enum CompatibilityLevel: String, Sendable, CaseIterable {
    case none = "NONE"
    /// The new schema can read data written with the previous version.
    case backward = "BACKWARD"
    case backwardTransitive = "BACKWARD_TRANSITIVE"
    /// The previous version can read data written with the new schema.
    case forward = "FORWARD"
    case forwardTransitive = "FORWARD_TRANSITIVE"
    case full = "FULL"
    case fullTransitive = "FULL_TRANSITIVE"

    /// Whether all earlier versions are checked, not only the latest.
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

    /// Returns the rules that a new schema violates against an earlier one; empty if it is
    /// compatible.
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
