import KafkaText

/// Deletes versions and subjects: first softly, so that they can be restored, then permanently.
extension RegistryState {
    /// Deletes one version. A soft-deleted version can still be read by ID.
    func delete(
        _ place: SchemaPlace, isPermanent: Bool
    ) throws(RegistryError) -> RegistryDecision {
        let subject = place.subject
        guard var schema = schema(place) else {
            throw subjects[subject] == nil ? .noSubject(subject) : .noVersion("\(place.version)")
        }
        try checkWritable(subject)
        if !isPermanent, schema.isDeleted {
            throw RegistryError(
                40406,
                "Subject '\(subject)' Version \(place.version) was soft deleted. "
                    + "Set permanent=true to delete permanently")
        }
        if isPermanent, !schema.isDeleted {
            throw RegistryError(
                40407,
                "Subject '\(subject)' Version \(place.version) was not deleted first before being "
                    + "permanently deleted")
        }
        try checkUnused(place, isPermanent: isPermanent, except: nil)
        guard isPermanent else {
            schema.isDeleted = true
            return RegistryDecision(
                records(.schema(place), schema.value), .integer(place.version))
        }
        var records = records(.schema(place), nil)
        if subjects[subject]?.count == 1 { records += settingsRecords(deleting: subject) }
        return RegistryDecision(records, .integer(place.version))
    }

    /// Deletes all versions of a subject. A permanent delete also removes its settings.
    func delete(
        _ subject: SubjectName, isPermanent: Bool
    ) throws(RegistryError) -> RegistryDecision {
        guard let versions = subjects[subject] else { throw .noSubject(subject) }
        try checkWritable(subject)
        let deleted = isPermanent ? versions : versions.filter { !$0.isDeleted }
        if isPermanent, versions.contains(where: { !$0.isDeleted }) {
            throw RegistryError(
                40405,
                "Subject '\(subject)' was not deleted first before being permanently deleted")
        }
        guard let last = deleted.last else {
            throw RegistryError(
                40404,
                "Subject '\(subject)' was soft deleted. Set permanent=true to delete permanently")
        }
        for version in deleted {
            try checkUnused(version.place, isPermanent: isPermanent, except: subject)
        }
        let answer = JSONValue.array(deleted.map { .integer($0.version) })
        guard isPermanent else {
            let value = JSONValue.members([
                "subject": .string(subject.text), "version": .integer(last.version),
            ])
            return RegistryDecision(records(.deleteSubject(subject.text), value.bytes), answer)
        }
        // Delete in reverse order, since later versions may reference earlier ones.
        let records = deleted.reversed().flatMap { self.records(.schema($0.place), nil) }
        return RegistryDecision(records + settingsRecords(deleting: subject), answer)
    }

    private func settingsRecords(deleting subject: SubjectName) -> [RegistryRecord] {
        (modes[subject.key] == nil ? [] : records(.mode(subject.text), nil))
            + (configs[subject.key] == nil ? [] : records(.config(subject.text), nil))
    }

    func checkWritable(_ subject: SubjectName) throws(RegistryError) {
        let mode = mode(of: subject)
        if mode.isReadOnly { throw Self.readOnly(subject, mode) }
    }

    /// - Parameter subject: a subject whose references are ignored because it is deleted too.
    private func checkUnused(
        _ place: SchemaPlace, isPermanent: Bool, except subject: SubjectName?
    ) throws(RegistryError) {
        let users = referrers(of: place, includesDeleted: isPermanent)
        if let user = users.first(where: { $0.subject != subject }) {
            throw .isReferenced(place, by: user)
        }
    }

    /// Deletes a context that no longer has subjects.
    func delete(context: String) throws(RegistryError) -> RegistryDecision {
        if let subject = subjects.keys.filter({ $0.context.hasSameBytes(as: context) }).min() {
            throw RegistryError(
                42211, "Context \(context) still contains the subject \(subject); delete it first")
        }
        guard contexts.contains(context) else {
            throw RegistryError(404, "Context \(context) not found")
        }
        return RegistryDecision(records(.context(context), nil), status: 204)
    }
}
