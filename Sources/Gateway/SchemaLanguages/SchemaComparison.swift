import KafkaText

/// What two schemas are to each other in a comparison: data of the writer's must be readable by the
/// reader's. Messages call them by what they are to the user, `new` and `old`.
package struct SchemaRoles: Sendable, Equatable {
    package let reader: String
    package let writer: String

    /// The new schema reads what was written with the old one: `BACKWARD`.
    package static let backward = SchemaRoles(reader: "new", writer: "old")
    /// The old schema reads what is written with the new one: `FORWARD`.
    package static let forward = SchemaRoles(reader: "old", writer: "new")
}

/// A rule that a change breaks, and where.
package struct SchemaDifference: Sendable, Hashable, CustomStringConvertible {
    /// The registry's name for it: `READER_FIELD_MISSING_DEFAULT_VALUE`.
    package let rule: String
    /// Where in the schema: `/fields/1/type`, `#/properties/a`.
    package let place: String
    /// What is wrong there, with the names of fields.
    package let reason: String

    /// In the form that tools know, which look for `errorType`.
    package var description: String {
        "{errorType:'\(rule)', description:'\(reason)', path:'\(place)'}"
    }
}

extension SchemaBudget {
    /// Creates a difference, and uses the memory for it.
    func difference(
        _ rule: String, _ place: String, _ reason: String
    ) throws(DataError) -> SchemaDifference {
        try allocate(Self.valueSize + place.utf8.count + reason.utf8.count)
        return SchemaDifference(rule: rule, place: place, reason: reason)
    }
}
