import KafkaText
import SchemaLanguages

/// The schema registry's routes under `/subjects`.
extension RegistryRoutes {
    func subjects(
        _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        guard request.path.count > 1 else {
            guard request.method == "GET" else { throw Self.methodNotAllowed(request) }
            return list(request, state)
        }
        let subject = state.alias(of: request.subject(request.path[1]))
        guard subject.isValid(isSetting: false) else { throw Self.invalid(subject) }
        switch (request.method, request.path.count) {
        case ("DELETE", 2):
            return try state.delete(subject, isPermanent: request.flag("permanent"))
        case ("POST", 2):
            let schema = try state.lookUp(
                try SchemaRequest(try request.json()), under: subject,
                normalizes: request.flag("normalize"), includesDeleted: request.flag("deleted"))
            return RegistryDecision(try state.json(schema, request))
        case (_, 2): throw Self.methodNotAllowed(request)
        default: break
        }
        switch request.path[2] {
        case "versions": return try versions(request, subject, state)
        case "metadata" where request.path.count == 3:
            return try latest(request, subject, state)
        default: throw Self.routeNotFound(request)
        }
    }

    private func list(_ request: RegistryRequest, _ state: RegistryState) -> RegistryDecision {
        let names = state.filter(state.subjects.keys, by: request, defaultPrefix: ":*:").filter {
            subject in
            let isDeleted = state.subjects[subject]?.allSatisfy(\.isDeleted) ?? true
            if request.flag("deletedOnly") { return isDeleted }
            return request.flag("deleted") || !isDeleted
        }
        return RegistryDecision(.array(request.page(names).map { .string($0.text) }))
    }

    /// Returns the latest version whose metadata has the requested properties.
    private func latest(
        _ request: RegistryRequest, _ subject: SubjectName, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        guard let versions = state.subjects[subject] else { throw .subjectNotFound(subject) }
        let names = request.query.filter { $0.name == "key" }.map(\.value)
        let values = request.query.filter { $0.name == "value" }.map(\.value)
        let found = versions.last { version in
            guard request.flag("deleted") || !version.isDeleted else { return false }
            let properties = version.content.metadata?["properties"]
            return zip(names, values).allSatisfy { properties?[$0] == .string($1) }
        }
        guard let found else { throw .schemaNotFound() }
        return RegistryDecision(try state.json(found, request))
    }

    private func versions(
        _ request: RegistryRequest, _ subject: SubjectName, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        switch (request.method, request.path.count) {
        case ("GET", 3): return try versionList(request, subject, state)
        case ("POST", 3):
            return try register(try SchemaRequest(try request.json()), request, subject, state)
        case ("POST", 5) where request.path[4] == "tags":
            let old = try state.versionInAnyContext(
                try VersionName(request.path[3]), of: subject, includesDeleted: false)
            let given = try SchemaRequest(tagging: old, try request.json()) { new in
                state.live(subject).last { new == nil || $0.version + 1 == new }
            }
            return try register(given, request, subject, state)
        case ("DELETE", 4):
            // `latest` is the last live version, or the last of all versions for a permanent
            // delete.
            let isPermanent = request.flag("permanent")
            let version = try state.version(
                try VersionName(request.path[3]), of: subject, includesDeleted: true,
                isLatestDeleted: isPermanent)
            return try state.delete(version.location, isPermanent: isPermanent)
        case ("GET", 4...5):
            let isReferenced = request.path.last == "referencedby"
            let version = try state.versionInAnyContext(
                try VersionName(request.path[3]), of: subject,
                includesDeleted: request.flag("deleted") || isReferenced)
            guard request.path.count == 5 else {
                return RegistryDecision(try state.json(version, request))
            }
            return try part(request.path[4], of: version, request, state)
        case (_, 3...4): throw Self.methodNotAllowed(request)
        default: throw Self.routeNotFound(request)
        }
    }

    private func register(
        _ given: SchemaRequest, _ request: RegistryRequest, _ subject: SubjectName,
        _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        let (records, schema) = try state.register(
            given, under: subject, normalizes: request.flag("normalize"),
            force: request.flag("force"))
        var json = JSONObject([
            ("id", .integer(schema.id)), ("version", .integer(schema.version)),
            ("guid", .string(schema.guid)),
        ])
        // Serializers take the tags and rules to apply from this response.
        if schema.content.metadata != nil || schema.content.ruleSet != nil || given.changesTags {
            for (name, value) in try state.contentJSON(schema, request) { json[name] = value }
        }
        return RegistryDecision(records, .object(json))
    }

    private func part(
        _ name: String, of version: RegisteredSchema, _ request: RegistryRequest,
        _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        switch name {
        case "schema": return RegistryDecision(schemaText: try state.text(version, request))
        case "referencedby":
            let users = state.referrers(
                of: version.location, includesDeleted: request.flag("deleted"))
            var ids: [Int] = []
            for user in users where ids.last != user.id { ids.append(user.id) }
            return RegistryDecision(.array(request.page(ids).map { .integer($0) }))
        default: throw Self.routeNotFound(request)
        }
    }

    private func versionList(
        _ request: RegistryRequest, _ subject: SubjectName, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        let isOnlyDeleted = request.flag("deletedOnly")
        let includesDeleted = isOnlyDeleted || request.flag("deleted")
        let versions = state.subjects[subject] ?? []
        guard versions.contains(where: { includesDeleted || !$0.isDeleted }) else {
            throw .subjectNotFound(subject)
        }
        let isNegative = request.flag("deletedAsNegative")
        let numbers = versions.compactMap { version -> Int? in
            if isNegative { return version.isDeleted ? -version.version : version.version }
            if isOnlyDeleted { return version.isDeleted ? version.version : nil }
            return includesDeleted || !version.isDeleted ? version.version : nil
        }
        return RegistryDecision(.array(request.page(numbers).map { .integer($0) }))
    }
}

extension RegistryState {
    /// Resolves a subject alias.
    func alias(of subject: SubjectName) -> SubjectName {
        guard let alias = configs[subject.key]?["alias"]?.string, !alias.isEmpty else {
            return subject
        }
        return subject.reference(alias)
    }

    /// Returns those of some subjects that match `subjectPrefix`, sorted by name.
    ///
    /// - Parameter defaultPrefix: applies if neither the query nor the path names a context.
    func filter(
        _ names: some Sequence<SubjectName>, by request: RegistryRequest, defaultPrefix: String
    ) -> [SubjectName] {
        let prefix = request.text("subjectPrefix") ?? (request.context == nil ? defaultPrefix : "")
        guard !prefix.hasPrefix(":*:") else {
            let name = prefix.dropFirst(3)
            return names.filter { $0.name.hasBytePrefix(name) }.sorted()
        }
        let requested = request.subject(prefix)
        return names.filter {
            $0.context.hasSameBytes(as: requested.context) && $0.name.hasBytePrefix(requested.name)
        }.sorted()
    }

    /// Returns a version of a subject or, if it names no context and lacks the version, of the
    /// subject with that name in another context.
    func versionInAnyContext(
        _ name: VersionName, of subject: SubjectName, includesDeleted: Bool
    ) throws(RegistryError) -> RegisteredSchema {
        do throws(RegistryError) {
            return try version(name, of: subject, includesDeleted: includesDeleted)
        } catch {
            let others = inAllContexts(subject).dropFirst().compactMap {
                try? version(name, of: $0, includesDeleted: includesDeleted)
            }
            guard let found = others.first else { throw error }
            return found
        }
    }

    /// Returns a subject's version by number or as `latest`. Throws 404 if it does not exist.
    func version(
        _ name: VersionName, of subject: SubjectName, includesDeleted: Bool,
        isLatestDeleted: Bool = false
    ) throws(RegistryError) -> RegisteredSchema {
        let versions = (subjects[subject] ?? []).filter { includesDeleted || !$0.isDeleted }
        guard !versions.isEmpty else { throw .subjectNotFound(subject) }
        switch name {
        case .latest:
            let latest = isLatestDeleted ? versions.last : versions.last { !$0.isDeleted }
            guard let latest else { throw .versionNotFound("latest") }
            return latest
        case .number(let number):
            guard let version = versions.first(where: { $0.version == number }) else {
                throw .versionNotFound("\(number)")
            }
            return version
        }
    }

    /// Returns the schema's text in the requested `format`.
    func text(
        _ schema: RegisteredSchema, _ request: RegistryRequest,
        budget: SchemaBudget = SchemaBudget()
    ) throws(RegistryError) -> String {
        guard let format = request.text("format"), !format.isEmpty else {
            return schema.content.text
        }
        let parsed = try parse(schema.content, of: schema.subject, budget: budget)
        do throws(DataError) { return try parsed.text(format: format) } catch {
            throw .invalidSchema(error.description)
        }
    }

    /// Returns the JSON response for a schema version: its subject, version, ID and content.
    func json(
        _ schema: RegisteredSchema, _ request: RegistryRequest,
        budget: SchemaBudget = SchemaBudget()
    ) throws(RegistryError) -> JSONValue {
        var json = JSONObject([
            ("subject", .string(schema.subject.text)), ("version", .integer(schema.version)),
            ("id", .integer(schema.id)),
        ])
        for member in try contentJSON(schema, request, budget: budget) { json[member.0] = member.1 }
        if schema.isDeleted { json["deleted"] = .boolean(true) }
        return .object(json)
    }

    /// Returns the fields that do not depend on where a schema is registered.
    func contentJSON(
        _ schema: RegisteredSchema, _ request: RegistryRequest,
        budget: SchemaBudget = SchemaBudget()
    ) throws(RegistryError) -> [(String, JSONValue)] {
        let content = schema.content
        var members: [(String, JSONValue)] = [("guid", .string(schema.guid))]
        if content.language != .avro {
            members.append(("schemaType", .string(content.language.rawValue)))
        }
        if !content.references.isEmpty {
            let isQualified = request.text("referenceFormat") == "qualified"
            members.append(
                (
                    "references",
                    .array(
                        content.references.map { reference in
                            guard isQualified else { return reference.json }
                            let subject = schema.subject.reference(reference.subject).text
                            return SchemaReference(
                                name: reference.name, subject: subject, version: reference.version
                            ).json
                        })
                ))
        }
        if let metadata = content.metadata { members.append(("metadata", metadata)) }
        if let ruleSet = content.ruleSet { members.append(("ruleSet", ruleSet)) }
        members.append(("schema", .string(try text(schema, request, budget: budget))))
        let wanted = UTF8Set(request.query.filter { $0.name == "findTags" }.map(\.value))
        if !wanted.isEmpty { members.append(("schemaTags", try tags(wanted, of: schema, budget))) }
        if let timestamp = schema.timestamp {
            members += [("ts", .integer(timestamp)), ("deleted", .boolean(schema.isDeleted))]
        }
        return members
    }

    /// Returns the records and fields of a schema that have one of the wanted tags; all for `*`.
    private func tags(
        _ wanted: UTF8Set, of schema: RegisteredSchema, _ budget: SchemaBudget
    ) throws(RegistryError) -> JSONValue {
        let parsed = try parse(schema.content, of: schema.subject, budget: budget)
        let all: [SchemaTags]
        do throws(DataError) { all = try parsed.tags() } catch {
            throw .invalidSchema(error.description)
        }
        let found = all.filter { wanted.contains("*") || $0.tags.contains { wanted.contains($0) } }
        return .array(
            found.map { entity in
                let name: JSONValue = [
                    "entityPath": .string(entity.path), "entityType": .string(entity.kind.rawValue),
                ]
                return ["schemaEntity": name, "tags": .strings(entity.tags)]
            })
    }
}
