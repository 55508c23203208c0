import KafkaText

/// One endpoint of the API: its method, path and operation, the shape of its request, and an
/// example response. Routes drive both request parsing and the OpenAPI document.
public struct Route: Sendable {
    /// A parameter in the path or the query.
    struct Parameter: Sendable {
        let name: String
        let shape: Shape
        let help: String

        init(_ name: String, _ shape: Shape, _ help: String) {
            self.name = name
            self.shape = shape
            self.help = help
        }
    }

    /// The expected request body.
    public struct Body: Sendable {
        let shape: Shape
        let example: JSONValue
        var contentTypes = ["application/json"]
        var isRequired = true
        /// Whether the route's handler reads and parses the body itself, as for produced records,
        /// instead of receiving it validated against `shape`.
        public var isStreamed = false

        init(_ shape: Shape, _ example: JSONValue) {
            self.shape = shape
            self.example = example
        }
    }

    /// The response on success.
    struct Reply: Sendable {
        let status: Int
        /// An example body for the OpenAPI document; nil if the response has no body.
        let example: JSONValue?
        var contentType: String

        init(_ status: Int, _ example: JSONValue?, _ contentType: String = "application/json") {
            self.status = status
            self.example = example
            self.contentType = contentType
        }
        static let none = Reply(204, nil)
    }

    public let method: String
    /// The path template, such as `/v3/clusters/{cluster_id}`.
    public let path: String
    public let operation: Operation
    let summary: String
    let query: [Parameter]
    public let body: Body?
    let reply: Reply
    let pathParameters: [Parameter]
    /// The literal path segments, with nil for each parameter.
    private let parts: [String?]

    init(
        _ method: String, _ path: String, _ operation: Operation, _ summary: String,
        query: [Parameter] = [], body: Body? = nil, _ reply: Reply
    ) {
        self.method = method
        self.path = path
        self.operation = operation
        self.summary = summary
        self.query = query
        self.body = body
        self.reply = reply
        let all = path.split(separator: "/")
        parts = all.map { $0.first == "{" ? nil : String($0) }
        pathParameters = all.filter { $0.first == "{" }
            .map { Self.parameter(String($0.dropFirst().dropLast())) }
    }

    /// Whether the route belongs to v2, whose responses have their own media type.
    public var isProxy: Bool {
        switch operation {
        case .proxy, .consumer, .records(.produce): true
        default: false
        }
    }

    /// All routes. If two match a path, the first wins.
    public static let all: [Route] =
        [page] + clusters + configs + acls + topics + partitions + groups + records + proxy
        + consumers

    private static let page = Route(
        "GET", "/openapi.json", .page, "Get this OpenAPI document",
        Reply(200, .object(["openapi": "3.0.3"])))

    // MARK: Matching

    /// Returns the route of a request and its path parameters.
    ///
    /// - Parameter path: the decoded path segments.
    /// - Throws: 404 for an unknown path; 405 for an unsupported method.
    public static func find(
        _ method: String, _ path: [String]
    ) throws(RESTError) -> (route: Route, names: [String: String]) {
        let method = method == "HEAD" ? "GET" : method
        if let index = all.indices.first(where: { all[$0].fits(path) && all[$0].method == method })
        {
            return (all[index], all[index].names(in: path))
        }
        let methods = methods(of: path)
        guard !methods.isEmpty else { throw .routeNotFound }
        throw RESTError(
            405,
            "HTTP 405 Method Not Allowed: this path supports "
                + "\(methods.joined(separator: ", "))")
    }

    /// Returns the methods that a path supports; empty for an unknown path.
    public static func methods(of path: [String]) -> [String] {
        all.filter { $0.fits(path) }.map(\.method)
    }

    private func fits(_ path: [String]) -> Bool {
        path.count == parts.count && zip(path, parts).allSatisfy { $1 == nil || $0 == $1 }
    }

    private func names(in path: [String]) -> [String: String] {
        let values = zip(path, parts).filter { $1 == nil }.map(\.0)
        return Dictionary(zip(pathParameters.map(\.name), values), uniquingKeysWith: { $1 })
    }

    static func parameter(_ name: String) -> Parameter {
        switch name {
        case "cluster_id": Parameter(name, .text, "The cluster ID, from GET /v3/clusters")
        case "broker_id": Parameter(name, .id, "The broker ID")
        case "topic_name", "topic": Parameter(name, .text, "The topic name")
        case "partition_id", "partition": Parameter(name, .id, "The partition number")
        case "name": Parameter(name, .text, "The config name")
        case "consumer_group_id", "group": Parameter(name, .text, "The consumer group ID")
        case "consumer_id": Parameter(name, .text, "The member ID")
        default: Parameter(name, .text, "The name of the consumer instance")
        }
    }
}
