import KafkaText

/// Deletes versions and subjects: first softly, so that they can be restored, then permanently.
extension RegistryState {
    /// Deletes one version. A soft-deleted version can still be read by ID.
    func delete(
        _ location: SubjectVersion, isPermanent: Bool
    ) throws(RegistryError) -> RegistryDecision {
        let subject = location.subject
        guard var schema = schema(location) else {
            throw subjects[subject] == nil
                ? .subjectNotFound(subject) : .versionNotFound("\(location.version)")
        }
        try checkWritable(subject)
        if !isPermanent, schema.isDeleted {
            throw RegistryError(
                40406,
                "Subject '\(subject)' Version \(location.version) was soft deleted. "
                    + "Set permanent=true to delete permanently")
        }
        if isPermanent, !schema.isDeleted {
            throw RegistryError(
                40407,
                "Subject '\(subject)' Version \(location.version) was not deleted first before "
                    + "being permanently deleted")
        }
        try checkUnused(location, isPermanent: isPermanent, except: nil)
        guard isPermanent else {
            schema.isDeleted = true
            return RegistryDecision(
                records(.schema(location), schema.value), .integer(location.version))
        }
        var records = records(.schema(location), nil)
        if subjects[subject]?.count == 1 { records += settingsRecords(deleting: subject) }
        return RegistryDecision(records, .integer(location.version))
    }

    /// Deletes all versions of a subject. A permanent delete also removes its settings.
    func delete(
        _ subject: SubjectName, isPermanent: Bool
    ) throws(RegistryError) -> RegistryDecision {
        guard let versions = subjects[subject] else { throw .subjectNotFound(subject) }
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
            try checkUnused(version.location, isPermanent: isPermanent, except: subject)
        }
        let response = JSONValue.array(deleted.map { .integer($0.version) })
        guard isPermanent else {
            let value = JSONValue.members([
                "subject": .string(subject.text), "version": .integer(last.version),
            ])
            return RegistryDecision(records(.deleteSubject(subject.text), value.bytes), response)
        }
        // Delete in reverse order, since later versions may reference earlier ones.
        let records = deleted.reversed().flatMap { self.records(.schema($0.location), nil) }
        return RegistryDecision(records + settingsRecords(deleting: subject), response)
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
        _ location: SubjectVersion, isPermanent: Bool, except subject: SubjectName?
    ) throws(RegistryError) {
        let users = referrers(of: location, includesDeleted: isPermanent)
        if let user = users.first(where: { $0.subject != subject }) {
            throw .isReferenced(location, by: user)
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
