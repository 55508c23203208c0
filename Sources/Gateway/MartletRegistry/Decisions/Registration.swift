import KafkaText
import SchemaLanguages

/// Registers schemas.
extension RegistryState {
    /// Registers a schema under a subject. An already registered schema keeps its version and ID.
    ///
    /// - Returns: the records to append, and the version that has the schema afterwards.
    func register(
        _ request: SchemaRequest, under subject: SubjectName, normalizes: Bool, force: Bool
    ) throws(RegistryError) -> (records: [RegistryRecord], schema: RegisteredSchema) {
        let mode = mode(of: subject)
        let settings = settings(of: subject)
        let normalizes = !mode.isImport && (normalizes || settings.normalizes)
        // Serializers register their schema when they start, so this must succeed in every mode.
        if mode != .readWrite || !settings.hasDefaultsOrOverrides, !request.changesTags,
            let existing = try existing(request, under: subject, normalizes: normalizes, mode)
        {
            return ([], existing)
        }
        try check(mode, request, subject)
        var (content, schema) = try canonical(
            mode.isImport ? request.content : completed(request, of: subject, settings),
            of: subject,
            normalizes: normalizes, checks: mode.isImport ? .structure : settings.checks)
        if request.version == nil, !mode.isImport {
            var sought = content
            // An inherited `confluent:version` is not part of what the client has sent.
            if request.content.metadata == nil, SchemaMetadata.version(of: content.metadata) != nil
            {
                sought.metadata = SchemaMetadata.setting(version: nil, in: content.metadata)
            }
            let versions = live(subject).suffix(request.isLatest ? 1 : .max).filter {
                !request.isLatest || SchemaMetadata.version(of: $0.content.metadata) != nil
            }
            if let existing = registered(sought, among: versions) { return ([], existing) }
        }
        let version = try nextVersion(of: subject, request.version, isImport: mode.isImport)
        if !mode.isImport {
            if request.version != nil || request.isLatest
                || SchemaMetadata.version(of: content.metadata) != nil
            {
                content.metadata = SchemaMetadata.setting(version: version, in: content.metadata)
            }
            if !force { try checkCompatibility(content, schema, subject, settings) }
        }
        var id = request.id ?? id(of: content, in: subject.context)
        if id == nil { id = try freeID(in: subject.context) }
        let new = RegisteredSchema(
            subject: subject, version: version, id: id ?? 0, content: content, isDeleted: false)
        try checkID(of: new)
        return (records(adding: new), new)
    }

    /// Returns the version that already satisfies a request.
    private func existing(
        _ request: SchemaRequest, under subject: SubjectName, normalizes: Bool, _ mode: RegistryMode
    ) throws(RegistryError) -> RegisteredSchema? {
        let versions = live(subject).suffix(request.isLatest ? 1 : .max).filter {
            (request.id ?? $0.id, request.version ?? $0.version) == ($0.id, $0.version)
        }
        guard !versions.isEmpty, !request.isEmpty, request.version == nil || request.id != nil
        else {
            return nil
        }
        let settings = settings(of: subject)
        let (content, _) = try canonical(
            request.content, of: subject, normalizes: normalizes, checks: .structure)
        // A subject that accepts no new version also serves the one with inherited rules.
        let inherited = settings.completed(content, after: live(subject).last)
        return (settings.hasDefaultsOrOverrides ? registered(inherited, among: versions) : nil)
            ?? registered(content, among: versions)
            ?? (mode == .readWrite ? nil : registered(inherited, among: versions))
    }

    /// Returns a request's content with its tag changes, and with the parts inherited from the
    /// previous version and the subject's settings.
    private func completed(
        _ request: SchemaRequest, of subject: SubjectName, _ settings: SubjectSettings
    ) throws(RegistryError) -> SchemaContent {
        let last = live(subject).last
        var content = settings.completed(request.content, after: last)
        if request.isEmpty, let last = last?.content {
            content.language = last.language
            content.text = last.text
            content.references = last.references
        }
        guard request.changesTags else { return content }
        let previous = try last.flatMap { last throws(RegistryError) in
            request.propagatesTags ? try parse(last.content, of: subject) : nil
        }
        let (_, schema) = try canonical(content, of: subject, normalizes: false, checks: .structure)
        do throws(DataError) {
            content.text = try schema.text(
                adding: request.tagsToAdd + (try previous?.tags() ?? []),
                removing: request.tagsToRemove)
        } catch { throw .invalidSchema(error.description) }
        return content
    }

    private func nextVersion(
        of subject: SubjectName, _ requested: Int?, isImport: Bool
    ) throws(RegistryError) -> Int {
        if isImport, let requested { return requested }
        let last = subjects[subject]?.last?.version ?? 0
        guard last < Int32.max else {
            throw .notPermitted(
                "Subject \(subject) has reached the maximum version \(last); use another subject")
        }
        if let requested, requested != last + 1 {
            throw .invalidSchema(
                "version \(requested) of subject \(subject) is not the next version, which is "
                    + "\(last + 1)")
        }
        return last + 1
    }

    private func check(
        _ mode: RegistryMode, _ request: SchemaRequest, _ subject: SubjectName
    ) throws(RegistryError) {
        if mode.isReadOnly { throw Self.readOnly(subject, mode) }
        if mode.isImport, request.id == nil {
            throw .notPermitted(
                "Subject \(subject) is in \(mode.rawValue) mode, which requires an \"id\" for each "
                    + "new schema; specify one, or set the mode to READWRITE")
        }
        if !mode.isImport, request.id != nil {
            throw .notPermitted(
                "Subject \(subject) is not in IMPORT mode, so the registry assigns schema IDs; "
                    + "omit \"id\", or set the mode to IMPORT")
        }
    }

    static func readOnly(_ subject: SubjectName, _ mode: RegistryMode) -> RegistryError {
        .notPermitted("Subject \(subject) is in \(mode.rawValue) mode; set it to READWRITE first")
    }

    private func freeID(in context: String) throws(RegistryError) -> Int {
        // IDs are limited to `Int32`, because the wire format stores them in four bytes.
        let highest = highestIssuedID(in: context)
        guard highest < Int32.max else {
            throw RegistryError(50001, "Context \(context) has run out of schema IDs")
        }
        return highest + 1
    }

    /// Checks that the ID does not belong to another schema. An ID never changes its schema.
    private func checkID(of new: RegisteredSchema) throws(RegistryError) {
        let id = ContextID(context: new.subject.context, id: new.id)
        guard let other = schema(id), !has(new.content, as: id) else { return }
        throw .notPermitted(
            "Schema ID \(new.id) already belongs to \(other.subject) version \(other.version)")
    }

    private func records(adding new: RegisteredSchema) -> [RegistryRecord] {
        var records: [RegistryRecord] = []
        let context = new.subject.context
        if context != SubjectName.defaultContext, !contexts.contains(context) {
            let value = JSONValue.members([
                "tenant": .string("default"), "context": .string(context),
            ])
            records += self.records(.context(context), value.bytes)
        }
        // Write tombstones for earlier soft-deleted versions of the same schema, unless they are
        // referenced.
        for old in subjects[new.subject] ?? []
        where old.isDeleted && old.id == new.id && old.version < new.version
            && referrers(of: old.location, includesDeleted: true).isEmpty
        { records += self.records(.schema(old.location), nil) }
        return records + self.records(.schema(new.location), new.value)
    }
}

extension SubjectSettings {
    /// Returns the content with the metadata and rules from the subject's settings. Content that
    /// has none of its own inherits those of the previous version.
    func completed(_ content: SchemaContent, after last: RegisteredSchema?) -> SchemaContent {
        var content = content
        content.metadata = Self.merged(
            object["defaultMetadata"], content.metadata ?? last?.content.metadata,
            object["overrideMetadata"])
        content.ruleSet = Self.merged(
            object["defaultRuleSet"], content.ruleSet ?? last?.content.ruleSet,
            object["overrideRuleSet"])
        return content
    }

    /// Merges values, with later ones taking precedence. Rule lists are merged by rule name.
    static func merged(_ values: JSONValue?...) -> JSONValue? {
        let values = values.compactMap(\.filled)
        guard var merged = values.first?.object, values.count > 1 else { return values.first }
        for member in values.dropFirst().flatMap({ $0.object?.members ?? [] }) {
            switch (merged[member.name], member.value) {
            case (.object(let old)?, .object(let new)):
                merged[member.name] = .object(
                    JSONObject((old.members + new.members).map { ($0.name, $0.value) }))
            case (.array(let old)?, .array(let new)):
                let elements = Set(new)
                let names = Set(new.map { $0["name"].filled })
                merged[member.name] = .array(
                    old.filter { !elements.contains($0) && !names.contains($0["name"]) } + new)
            default: merged[member.name] = member.value
            }
        }
        return .object(merged)
    }
}
