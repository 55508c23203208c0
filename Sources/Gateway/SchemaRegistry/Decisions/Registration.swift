import KafkaText
import SchemaLanguages

/// Registers and looks up schemas.
extension RegistryState {
    /// Registers a schema under a subject. An already registered schema keeps its version and ID.
    func register(
        _ request: SchemaRequest, under subject: SubjectName, normalizes: Bool, force: Bool
    ) throws(RegistryError) -> RegistryDecision {
        let mode = mode(of: subject)
        try check(mode, request, subject)
        let settings = settings(of: subject)
        let versions = subjects[subject] ?? []
        let isImport = mode == .import
        let given =
            isImport
            ? request.content
            : settings.completed(request.content, after: versions.last { !$0.isDeleted })
        let (content, schema) = try canonical(
            given, of: subject, normalizes: !isImport && (normalizes || settings.normalizes),
            checks: isImport ? .structure : settings.checks)
        let known = id(of: content, in: subject.context)
        if request.version == nil, request.id == nil || request.id == known,
            let existing = registered(content, under: subject)
        {
            return RegistryDecision(Self.responseBody(existing))
        }
        if !isImport, !force { try checkCompatibility(content, schema, subject, settings) }
        let last = versions.last?.version ?? 0
        guard last < Int32.max || isImport && request.version != nil else {
            throw .notPermitted(
                "Subject \(subject) has reached the maximum version \(last); use another subject")
        }
        let next = min(last, Int(Int32.max)) + 1
        if let version = request.version, version != next, !isImport {
            throw .invalidSchema(
                "version \(version) of subject \(subject) is not the next version, which is "
                    + "\(next)")
        }
        var id = request.id ?? known
        if id == nil { id = try freeID(in: subject.context) }
        let new = RegisteredSchema(
            subject: subject, version: request.version ?? next, id: id ?? 0, content: content,
            isDeleted: false)
        try checkID(of: new)
        return RegistryDecision(records(adding: new), Self.responseBody(new))
    }

    private func check(
        _ mode: RegistryMode, _ request: SchemaRequest, _ subject: SubjectName
    ) throws(RegistryError) {
        if mode.isReadOnly { throw Self.readOnly(subject, mode) }
        if mode == .import, request.id == nil {
            throw .notPermitted(
                "Subject \(subject) is in IMPORT mode, which requires an \"id\" for each schema; "
                    + "specify one, or set the mode to READWRITE")
        }
        if mode != .import, request.id != nil {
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
        let highest = highestID(in: context)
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

    private static func responseBody(_ schema: RegisteredSchema) -> JSONValue {
        .members([
            "id": .integer(schema.id), "version": .integer(schema.version),
            "guid": .string(schema.guid),
        ])
    }

    // MARK: Compatibility

    private func checkCompatibility(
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
                return found.map(\.description) + [
                    "{oldSchemaVersion: \(version.version)}",
                    "{compatibility: '\(level.rawValue)'}",
                ]
            }
        }
        return []
    }

    // MARK: Lookups by schema

    /// Returns the version of a subject that has this content.
    private func registered(
        _ content: SchemaContent, under subject: SubjectName,
        includesDeleted: Bool = false
    ) -> RegisteredSchema? {
        let versions = (subjects[subject] ?? []).filter { includesDeleted || !$0.isDeleted }
        if let same = versions.last(where: { $0.content == content }) { return same }
        // Also match Avro versions with their references resolved, because the client may have
        // inlined the referenced schemas.
        guard content.language == .avro, content.references.isEmpty else { return nil }
        let budget = SchemaBudget()
        return versions.last { version in
            guard version.content.language == .avro, !version.content.references.isEmpty,
                version.content.metadata == content.metadata,
                version.content.ruleSet == content.ruleSet
            else { return false }
            do {
                let other = try parse(version.content, of: subject, budget: budget)
                return try other.text(format: "resolved").hasSameBytes(as: content.text)
            } catch {
                // A version that exceeds a limit differs from this schema, which is within them.
                return false
            }
        }
    }

    /// Looks up the version under which a subject has a schema.
    func lookUp(
        _ request: SchemaRequest, under subject: SubjectName, normalizes: Bool,
        includesDeleted: Bool
    ) throws(RegistryError) -> RegisteredSchema {
        let settings = settings(of: subject)
        let last = live(subject).last
        // Try the schema as sent, then with the metadata and rules that it would inherit from the
        // previous version or the config, which clients need not resend.
        var found: RegisteredSchema?
        for given in [request.content, settings.completed(request.content, after: last)]
        where found == nil {
            let (content, _) = try canonical(
                given, of: subject, normalizes: normalizes || settings.normalizes,
                checks: .structure)
            found = registered(content, under: subject, includesDeleted: includesDeleted)
        }
        if let found { return found }
        let versions = subjects[subject] ?? []
        let isThere = versions.contains { includesDeleted || !$0.isDeleted }
        throw isThere ? .schemaNotFound() : .subjectNotFound(subject)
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
    private static func merged(_ values: JSONValue?...) -> JSONValue? {
        let values = values.compactMap(\.filled)
        guard var merged = values.first?.object, values.count > 1 else { return values.first }
        for member in values.dropFirst().flatMap({ $0.object?.members ?? [] }) {
            switch (merged[member.name], member.value) {
            case (.object(let old)?, .object(let new)):
                merged[member.name] = .object(
                    JSONObject((old.members + new.members).map { ($0.name, $0.value) }))
            case (.array(let old)?, .array(let new)):
                let (elements, names) = (Set(new), Set(new.map { $0["name"].filled }))
                merged[member.name] = .array(
                    old.filter { !elements.contains($0) && !names.contains($0["name"]) } + new)
            default: merged[member.name] = member.value
            }
        }
        return .object(merged)
    }
}
