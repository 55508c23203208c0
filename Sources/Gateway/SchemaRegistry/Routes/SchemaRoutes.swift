import KafkaText
import SchemaLanguages

/// The schema registry's routes under `/schemas` and `/compatibility`.
extension RegistryRoutes {
    func schemas(
        _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        guard request.method == "GET" else { throw Self.methodNotAllowed(request) }
        switch (request.path.dropFirst().first, request.path.count) {
        case (nil, _): return try list(request, state)
        case ("types"?, 2):
            return RegistryDecision(
                .array(SchemaLanguage.allCases.map { .string($0.rawValue) }))
        case ("ids"?, 3...4):
            guard let id = Int(request.path[2]) else { throw Self.routeNotFound(request) }
            let schema = try state.schema(id, request)
            guard request.path.count == 4 else { return try response(schema, request, state) }
            return try part(request.path[3], of: schema, request, state)
        case ("guids"?, 3...4):
            let ids = state.ids(guid: request.path[2])
            if request.path.count == 4, request.path[3] == "ids" {
                return RegistryDecision(
                    .array(
                        ids.map {
                            .members(["context": .string($0.context), "id": .integer($0.id)])
                        }))
            }
            guard request.path.count == 3, let schema = ids.first.flatMap(state.schema) else {
                throw .schemaNotFound(request.path[2])
            }
            return RegistryDecision(
                .object(JSONObject(try state.contentJSON(schema, request))))
        default: throw Self.routeNotFound(request)
        }
    }

    private func list(
        _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        let schemas = state.subjects(withPrefix: request).flatMap { subject in
            let versions = (state.subjects[subject] ?? []).filter {
                request.flag("deleted") || !$0.isDeleted
            }
            return request.flag("latestOnly") ? versions.suffix(1) : versions[...]
        }
        var elements: [JSONValue] = []
        let budget = SchemaBudget()
        for schema in request.page(schemas) {
            elements.append(try state.json(schema, request, budget: budget))
        }
        return RegistryDecision(.array(elements))
    }

    private func response(
        _ schema: RegisteredSchema, _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        var json = JSONObject()
        if request.text("subject") != nil {
            json["subject"] = .string(schema.subject.text)
            json["version"] = .integer(schema.version)
        }
        for member in try state.contentJSON(schema, request) { json[member.0] = member.1 }
        if request.flag("fetchMaxId") {
            json["maxId"] = .integer(state.highestID(in: schema.subject.context))
        }
        return RegistryDecision(.object(json))
    }

    private func part(
        _ name: String, of schema: RegisteredSchema, _ request: RegistryRequest,
        _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        let id = RegistryState.ContextID(context: schema.subject.context, id: schema.id)
        let versions = (state.places[id] ?? []).compactMap(state.schema)
            .filter { request.flag("deleted") || !$0.isDeleted }
            .sorted { ($0.subject, $0.version) < ($1.subject, $1.version) }
        switch name {
        case "schema": return RegistryDecision(schemaText: try state.text(schema, request))
        case "subjects":
            var names: [String] = []
            for version in versions where names.last?.hasSameBytes(as: version.subject.text) != true
            {
                names.append(version.subject.text)
            }
            return RegistryDecision(.strings(request.page(names)))
        case "versions":
            return RegistryDecision(
                .array(
                    request.page(versions).map {
                        .members([
                            "subject": .string($0.subject.text), "version": .integer($0.version),
                        ])
                    }))
        default: throw Self.routeNotFound(request)
        }
    }

    // MARK: /compatibility/subjects/SUBJECT/versions[/VERSION]

    func compatibility(
        _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        let path = request.path
        guard (4...5).contains(path.count), path[1] == "subjects", path[3] == "versions" else {
            throw Self.routeNotFound(request)
        }
        guard request.method == "POST" else { throw Self.methodNotAllowed(request) }
        let subject = state.alias(of: request.subject(path[2]))
        let given = try SchemaRequest(try request.json())
        var versions = state.live(subject)
        if path.count == 5 {
            switch try VersionName(path[4]) {
            case .latest: versions = versions.suffix(1)
            case .number(let number):
                versions = versions.filter { $0.version == number }
                if versions.isEmpty { throw .versionNotFound("\(number)") }
            }
        }
        let isVerbose = request.flag("verbose")
        var messages: [String]
        do throws(RegistryError) {
            messages = try incompatibilities(given, subject, versions, request, state)
        } catch {
            guard isVerbose else { throw error }
            messages = [error.message]
        }
        return RegistryDecision(
            .members([
                "is_compatible": .boolean(messages.isEmpty),
                "messages": isVerbose ? .strings(messages) : nil,
            ]))
    }

    private func incompatibilities(
        _ given: SchemaRequest, _ subject: SubjectName, _ versions: [RegisteredSchema],
        _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> [String] {
        let settings = state.settings(of: subject)
        let (content, schema) = try state.canonical(
            given.content, of: subject,
            normalizes: request.flag("normalize") || settings.normalizes, checks: settings.checks)
        return try state.incompatibilities(content, schema, of: subject, with: versions, settings)
    }
}

extension RegistryState {
    /// Returns the schema with an ID in the context of the request or its `subject`. For a subject
    /// without a context, all contexts are searched.
    func schema(_ id: Int, _ request: RegistryRequest) throws(RegistryError) -> RegisteredSchema {
        let subject = request.subject(request.text("subject") ?? "")
        var contexts = [subject.context]
        if subject.context == SubjectName.defaultContext, !subject.name.isEmpty {
            contexts += self.contexts.sortedByBytes()
        }
        for context in contexts {
            let places = places[ContextID(context: context, id: id)] ?? []
            // In other contexts, the ID must be registered under the subject.
            let own = places.first { $0.subject.name.hasSameBytes(as: subject.name) }
            if let location = own
                ?? (context.hasSameBytes(as: subject.context) ? places.first : nil),
                let schema = schema(location)
            {
                return schema
            }
        }
        throw .schemaNotFound("\(id)")
    }
}
