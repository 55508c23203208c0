import KafkaText
import SchemaLanguages

/// Checks a new schema against the versions of its subject.
extension RegistryState {
    /// The maximum number of characters of an earlier version that an error shows.
    private static let maxShownLength = 2000

    /// Throws 409 if a schema cannot become the next version of a subject.
    func checkCompatibility(
        _ content: SchemaContent, _ schema: ParsedSchema, _ subject: SubjectName,
        _ settings: SubjectSettings
    ) throws(RegistryError) {
        let messages = try incompatibilities(
            content, schema, of: subject, with: live(subject), settings)
        guard !messages.isEmpty else { return }
        throw RegistryError(
            409,
            "Schema being registered is incompatible with an earlier schema for subject "
                + "\"\(subject)\", details: [\(messages.joined(separator: ", "))]")
    }

    /// Returns a message for each incompatibility with earlier versions; empty if there is none.
    ///
    /// - Parameter versions: in ascending order. Non-transitive levels check only the last.
    func incompatibilities(
        _ content: SchemaContent, _ schema: ParsedSchema, of subject: SubjectName,
        with versions: [RegisteredSchema], _ settings: SubjectSettings
    ) throws(RegistryError) -> [String] {
        let level = settings.level
        let summary = [
            "{validateFields: '\(settings.validatesFields)'}",
            "{compatibility: '\(level.rawValue)'}",
        ]
        if settings.validatesFields {
            let conflicts = try reservationConflicts(content, schema, after: versions.last)
            if !conflicts.isEmpty { return conflicts + summary }
        }
        guard level != .none else { return [] }
        var versions = versions
        if let group = settings.group {
            let value = content.metadata?["properties"]?[group]
            versions.removeAll { $0.content.metadata?["properties"]?[group] != value }
        }
        // Share one limit on parsing and comparison work among all versions, so that more versions
        // do not allow more work.
        let budget = SchemaBudget()
        for version in versions.reversed().prefix(level.isTransitive ? .max : 1) {
            let old = try parse(version.content, of: version.subject, budget: budget)
            let found: [SchemaDifference]
            do throws(DataError) {
                found = try level.differences(
                    of: schema, after: old, isLenient: settings.isLenient, budget: budget)
            } catch {
                throw .invalidSchema(
                    "cannot compare it with version \(version.version): \(error), or set the "
                        + "subject's compatibility to NONE")
            }
            if !found.isEmpty {
                let text = version.content.text
                let shown = version.content.text.prefix(Self.maxShownLength)
                return found.map(\.description) + [
                    "{oldSchemaVersion: \(version.version)}",
                    "{oldSchema: '\(shown)\(shown.endIndex == text.endIndex ? "" : "…")'}",
                ] + summary
            }
        }
        return []
    }

    /// Returns the violations of the reserved field names in the metadata of a schema and of the
    /// version before it.
    private func reservationConflicts(
        _ content: SchemaContent, _ schema: ParsedSchema, after last: RegisteredSchema?
    ) throws(RegistryError) -> [String] {
        let fields = schema.topLevelFields
        if schema.language == .json, let name = fields.first(where: { $0.hasPrefix("$$") }) {
            throw .invalidSchema("property \(name) starts with $$, which validateFields forbids")
        }
        let reserved = UTF8Set(SchemaMetadata.reservedFields(of: content.metadata))
        let removed = SchemaMetadata.reservedFields(of: last?.content.metadata)
            .filter { !reserved.contains($0) }
        return removed.map {
            "The new schema no longer lists the reserved field \($0) in confluent:reserved."
        }
            + fields.filter(reserved.contains).map {
                "The new schema has a field that conflicts with the reserved field \($0)."
            }
    }
}
