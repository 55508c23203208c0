import KafkaText
import SchemaLanguages

/// Evaluates requests against the registry's state.
package struct RegistryRoutes: Sendable {
    /// The version of Confluent's registry whose API is implemented. Tools choose their requests by
    /// it.
    static let version = "8.0.0"

    /// Returns whether a path other than `/` belongs to the registry.
    package static func owns(_ path: [String]) -> Bool {
        switch path.first {
        case "subjects"?, "schemas"?, "compatibility"?, "config"?, "mode"?, "contexts"?: true
        case "v1"?: path.dropFirst().first == "metadata"
        default: false
        }
    }

    /// `cluster.id` of the Kafka cluster.
    package var clusterID: String

    package init(clusterID: String = "") { self.clusterID = clusterID }

    /// Evaluates a request. Only the registry that is the current writer may append the resulting
    /// records.
    ///
    /// - Throws: `RegistryError` with the status and code that clients expect.
    package func decide(
        _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        switch request.path.first {
        case nil: return RegistryDecision(.object(JSONObject()))
        case "subjects"?: return try subjects(request, state)
        case "schemas"?: return try schemas(request, state)
        case "compatibility"?: return try compatibility(request, state)
        case "config"?: return try config(request, state)
        case "mode"?: return try mode(request, state)
        case "contexts"?: return try contexts(request, state)
        case "v1"?: return try metadata(request)
        default: throw Self.routeNotFound(request)
        }
    }

    static func routeNotFound(_ request: RegistryRequest) -> RegistryError {
        RegistryError(404, "HTTP 404 Not Found: /\(request.path.joined(separator: "/"))")
    }

    /// Returns the error for a known path with an unsupported method.
    static func methodNotAllowed(_ request: RegistryRequest) -> RegistryError {
        RegistryError(
            405,
            "HTTP 405 Method Not Allowed: \(request.method) /\(request.path.joined(separator: "/"))"
        )
    }

    private func metadata(_ request: RegistryRequest) throws(RegistryError) -> RegistryDecision {
        guard request.path.count == 3, request.path[1] == "metadata" else {
            throw Self.routeNotFound(request)
        }
        switch request.path[2] {
        case "id":
            let clusters = JSONValue.members([
                "kafka-cluster": .string(clusterID),
                "schema-registry-cluster": .string("schema-registry"),
            ])
            return RegistryDecision(
                .members([
                    "id": .string(""),
                    "scope": .members(["path": .array([]), "clusters": clusters]),
                ]))
        case "deployment": return RegistryDecision(.members(["attributes": .array([])]))
        case "version":
            return RegistryDecision(
                .members(["version": .string(Self.version), "commitId": .string("")]))
        default: throw Self.routeNotFound(request)
        }
    }

    private func contexts(
        _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        switch (request.method, request.path.count) {
        case ("GET", 1):
            let prefix = request.text("contextPrefix") ?? ""
            let names = [SubjectName.defaultContext] + state.contexts.sortedByBytes()
            let page = request.page(names.filter { $0.hasBytePrefix(prefix) })
            return RegistryDecision(.strings(page))
        case ("DELETE", 2):
            return try state.delete(
                context: SubjectName(":\(request.path[1].normalizedContext):").context)
        case (_, 1...2): throw Self.methodNotAllowed(request)
        default: throw Self.routeNotFound(request)
        }
    }

    private func config(
        _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        guard request.path.count <= 2 else { throw Self.routeNotFound(request) }
        let scope = request.scope(request.path.dropFirst().first)
        try Self.check(scope)
        switch request.method {
        case "PUT": return try state.configure(scope, try request.json())
        case "DELETE": return try state.deleteConfig(of: scope)
        case "GET":
            if request.flag("defaultToGlobal") {
                return RegistryDecision(state.settings(of: scope ?? SubjectName("")).json)
            }
            let own = state.configs[scope?.key]
            if let scope, own == nil {
                throw RegistryError(
                    40408,
                    "Subject '\(scope)' does not have subject-level compatibility configured")
            }
            return RegistryDecision(state.settings(own).json)
        default: throw Self.methodNotAllowed(request)
        }
    }

    private func mode(
        _ request: RegistryRequest, _ state: RegistryState
    ) throws(RegistryError) -> RegistryDecision {
        guard request.path.count <= 2 else { throw Self.routeNotFound(request) }
        let scope = request.scope(request.path.dropFirst().first)
        try Self.check(scope)
        switch request.method {
        case "PUT":
            return try state.setMode(of: scope, try request.json(), force: request.flag("force"))
        case "DELETE":
            return try state.deleteMode(of: scope, isRecursive: request.flag("recursive"))
        case "GET":
            let own = state.modes[scope?.key]
            guard scope == nil || own != nil || request.flag("defaultToGlobal") else {
                throw RegistryError(
                    40409,
                    "Subject '\(scope?.text ?? "")' does not have subject-level mode configured")
            }
            let mode = own ?? state.mode(of: scope ?? SubjectName(""))
            return RegistryDecision(.members(["mode": .string(mode.rawValue)]))
        default: throw Self.methodNotAllowed(request)
        }
    }

    private static func check(_ scope: SubjectName?) throws(RegistryError) {
        if let scope, !scope.isValid(isSetting: true) { throw invalid(scope) }
    }

    static func invalid(_ subject: SubjectName) -> RegistryError {
        RegistryError(
            42208,
            "The specified subject '\(subject)' is not valid: it must not contain control "
                + "characters or be a reserved name")
    }
}

extension String {
    /// The context name with a leading dot and without colons.
    var normalizedContext: String {
        let name = drop { $0 == ":" || $0 == "." }.prefix { $0 != ":" }
        return ".\(name)"
    }
}
