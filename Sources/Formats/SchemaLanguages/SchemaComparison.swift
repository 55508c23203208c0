import KafkaText

/// The roles of two schemas in a comparison: the reader must be able to read the writer's data.
/// Messages refer to them as `new` and `old`.
package struct SchemaRoles: Sendable, Equatable {
    package let reader: String
    package let writer: String

    /// The new schema reads data written with the old one: `BACKWARD`.
    package static let backward = SchemaRoles(reader: "new", writer: "old")
    /// The old schema reads data written with the new one: `FORWARD`.
    package static let forward = SchemaRoles(reader: "old", writer: "new")
}

/// A compatibility rule that a change violates, and its location.
package struct SchemaDifference: Sendable, Hashable, CustomStringConvertible {
    /// The registry's name for the rule, such as `READER_FIELD_MISSING_DEFAULT_VALUE`.
    package let rule: String
    /// The path in the schema, such as `/fields/1/type` or `#/properties/a`.
    package let location: String
    /// A description of the violation that names the fields.
    package let reason: String

    /// The violation in the format of Confluent's registry, in which tools look for `errorType`.
    package var description: String {
        "{errorType:'\(rule)', description:'\(reason)', path:'\(location)'}"
    }
}

extension SchemaBudget {
    /// Creates a compatibility violation, and counts its size toward the memory limit.
    func difference(
        _ rule: String, _ location: String, _ reason: String
    ) throws(DataError) -> SchemaDifference {
        try allocate(Self.valueSize + location.utf8.count + reason.utf8.count)
        return SchemaDifference(rule: rule, location: location, reason: reason)
    }
}
