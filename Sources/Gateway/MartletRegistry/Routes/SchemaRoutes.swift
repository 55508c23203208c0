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
            let schema = try state.schema(
                id: id, near: request.subject(request.text("subject") ?? ""))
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
        var subjects = state.filter(state.subjects.keys, by: request, defaultPrefix: "")
        var aliases: [SubjectName: [String]] = [:]
        if request.flag("aliases") {
            let configured = state.configs.keys.compactMap { $0.map { SubjectName($0.string) } }
            for name in state.filter(configured, by: request, defaultPrefix: "")
            where state.alias(of: name) != name {
                aliases[state.alias(of: name), default: []].append(name.text)
            }
            subjects = Set(subjects).union(aliases.keys).sorted()
        }
        var schemas = subjects.flatMap { subject in
            let versions = (state.subjects[subject] ?? []).filter {
                request.flag("deleted") || !$0.isDeleted
            }
            return request.flag("latestOnly") ? versions.suffix(1) : versions[...]
        }
        if let type = request.text("ruleType"), !type.isEmpty {
            schemas.removeAll { schema in
                !RuleSet.rules(of: schema.content.ruleSet).contains { $0["type"] == .string(type) }
            }
        }
        var elements: [JSONValue] = []
        let budget = SchemaBudget()
        for schema in request.page(schemas) {
            var json = try state.json(schema, request, budget: budget).object ?? JSONObject()
            json["aliases"] = aliases[schema.subject].map { .strings($0) }
            elements.append(.object(json))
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
