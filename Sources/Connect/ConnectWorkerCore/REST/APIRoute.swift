/// An error response of the REST API.
public struct APIError: Error, Sendable, Equatable {
    /// The HTTP status, which is also the body's `error_code`.
    public let status: Int
    public let message: String

    public init(_ status: Int, _ message: String) {
        self.status = status
        self.message = message
    }

    /// Returns a 404 error.
    static func notFound(_ message: String) -> APIError { APIError(404, message) }
}

/// The operation of a REST request.
public enum APIRoute: Sendable, Equatable {
    case worker
    case health
    case connectors(expand: [String])
    case create
    case connector(String)
    case delete(String)
    case config(String)
    case setConfig(String)
    case patchConfig(String)
    case status(String)
    case topics(String)
    case resetTopics(String)
    case setTarget(String, TargetState)
    case restart(String, includesTasks: Bool, onlyFailed: Bool)
    case tasks(String)
    /// An internal request to write a connector's task configs.
    case setTasks(String)
    /// An internal request to fence the producers of a source's earlier tasks.
    case fence(String)
    case taskStatus(TaskID)
    case restartTask(TaskID)
    case offsets(String)
    case setOffsets(String)
    case deleteOffsets(String)
    case plugins(onlyConnectors: Bool)
    case pluginConfig(String)
    case validate(String)
    case loggers
    case logger(String)
    case setLogger(String, inCluster: Bool)

    /// Whether the route is under `/admin`, which `admin.listeners` may move or disable.
    public var isAdmin: Bool {
        switch self {
        case .loggers, .logger, .setLogger: true
        default: false
        }
    }

    /// Whether only other workers send the request, signed with the session key (KIP-507).
    public var isInternal: Bool {
        switch self {
        case .setTasks, .fence: true
        default: false
        }
    }

    /// Whether the request has a JSON body.
    public var hasBody: Bool {
        switch self {
        case .create, .setTasks, .setConfig, .patchConfig, .setOffsets, .validate, .setLogger: true
        default: false
        }
    }
}

extension APIRoute {
    /// The query parameters of a request.
    public struct Query: Sendable {
        let pairs: [(name: String, value: String)]

        public init(_ pairs: [(name: String, value: String)]) { self.pairs = pairs }

        /// The value of a parameter. If it is repeated, the last value wins.
        public subscript(name: String) -> String? { pairs.last { $0.name == name }?.value }
        func flag(_ name: String, default value: Bool = false) -> Bool {
            pairs.last { $0.name == name }.map { $0.value.lowercased() == "true" } ?? value
        }
        func all(_ name: String) -> [String] { pairs.filter { $0.name == name }.map(\.value) }
    }

    /// An entry of the routing table. Each `*` in the path captures a name, which is passed to
    /// `make`.
    private struct Row: Sendable {
        let method: String
        let path: [Substring]
        let make: @Sendable ([String], Query) throws(APIError) -> APIRoute

        init(
            _ method: String, _ path: String,
            _ make: @escaping @Sendable ([String], Query) throws(APIError) -> APIRoute
        ) {
            self.method = method
            self.path = path.split(separator: "/")
            self.make = make
        }

        /// Returns the captured names, or nil if the path does not match.
        func match(_ path: [String]) -> [String]? {
            guard path.count == self.path.count else { return nil }
            var names: [String] = []
            for (part, pattern) in zip(path, self.path) {
                if pattern == "*" { names.append(part) } else if part != pattern { return nil }
            }
            return names
        }
    }

    private static let rows: [Row] = [
        Row("GET", "/") { _, _ in .worker },
        Row("GET", "/health") { _, _ in .health },
        Row("GET", "/connectors") { _, query in .connectors(expand: query.all("expand")) },
        Row("POST", "/connectors") { _, _ in .create },
        Row("GET", "/connectors/*") { names, _ in .connector(names[0]) },
        Row("DELETE", "/connectors/*") { names, _ in .delete(names[0]) },
        Row("GET", "/connectors/*/config") { names, _ in .config(names[0]) },
        Row("PUT", "/connectors/*/config") { names, _ in .setConfig(names[0]) },
        Row("PATCH", "/connectors/*/config") { names, _ in .patchConfig(names[0]) },
        Row("GET", "/connectors/*/status") { names, _ in .status(names[0]) },
        Row("GET", "/connectors/*/topics") { names, _ in .topics(names[0]) },
        Row("PUT", "/connectors/*/topics/reset") { names, _ in .resetTopics(names[0]) },
        Row("PUT", "/connectors/*/pause") { names, _ in .setTarget(names[0], .paused) },
        Row("PUT", "/connectors/*/resume") { names, _ in .setTarget(names[0], .started) },
        Row("PUT", "/connectors/*/stop") { names, _ in .setTarget(names[0], .stopped) },
        Row("POST", "/connectors/*/restart") { names, query in
            .restart(
                names[0], includesTasks: query.flag("includeTasks"),
                onlyFailed: query.flag("onlyFailed"))
        },
        Row("GET", "/connectors/*/tasks") { names, _ in .tasks(names[0]) },
        Row("POST", "/connectors/*/tasks") { names, _ in .setTasks(names[0]) },
        Row("PUT", "/connectors/*/fence") { names, _ in .fence(names[0]) },
        Row("GET", "/connectors/*/tasks/*/status") { names, _ throws(APIError) in
            .taskStatus(try task(names))
        },
        Row("POST", "/connectors/*/tasks/*/restart") { names, _ throws(APIError) in
            .restartTask(try task(names))
        },
        Row("GET", "/connectors/*/offsets") { names, _ in .offsets(names[0]) },
        Row("PATCH", "/connectors/*/offsets") { names, _ in .setOffsets(names[0]) },
        Row("DELETE", "/connectors/*/offsets") { names, _ in .deleteOffsets(names[0]) },
        Row("GET", "/connector-plugins") { _, query in
            .plugins(onlyConnectors: query.flag("connectorsOnly", default: true))
        },
        Row("GET", "/connector-plugins/*/config") { names, _ in .pluginConfig(names[0]) },
        Row("PUT", "/connector-plugins/*/config/validate") { names, _ in .validate(names[0]) },
        Row("GET", "/admin/loggers") { _, _ in .loggers },
        Row("GET", "/admin/loggers/*") { names, _ in .logger(names[0]) },
        Row("PUT", "/admin/loggers/*") { names, query in
            .setLogger(names[0], inCluster: query.all("scope").last?.lowercased() == "cluster")
        },
    ]

    private static func task(_ names: [String]) throws(APIError) -> TaskID {
        guard let number = Int(names[1]) else { throw .notFound("HTTP 404 Not Found") }
        return TaskID(names[0], number)
    }

    /// Resolves a request to its route.
    ///
    /// - Parameters:
    ///   - path: the decoded path segments.
    /// - Throws: `APIError` 404 for an unknown path, 405 for an unsupported method.
    public init(_ method: String, _ path: [String], _ query: Query) throws(APIError) {
        let method = method == "HEAD" ? "GET" : method
        var isPath = false
        for row in Self.rows {
            guard let names = row.match(path) else { continue }
            isPath = true
            guard row.method == method else { continue }
            self = try row.make(names, query)
            return
        }
        throw isPath
            ? APIError(405, "HTTP 405 Method Not Allowed") : .notFound("HTTP 404 Not Found")
    }
}
