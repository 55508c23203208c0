import ConnectCore

/// One row of the API: what is asked for by method and path, what the request has to look like, and
/// an example of the reply. Requests are taken apart by the rows, and the OpenAPI page is made of
/// them.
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

    /// What the body has to be.
    public struct Body: Sendable {
        let shape: Shape
        let example: ConnectValue
        var contentTypes = ["application/json"]
        var isRequired = true
        /// Whether it is read while it comes, by a reader of its own.
        public var isStreamed = false

        init(_ shape: Shape, _ example: ConnectValue) {
            self.shape = shape
            self.example = example
        }
    }

    /// What comes back when all goes well.
    struct Reply: Sendable {
        let status: Int
        /// Nil for no body.
        let example: ConnectValue?
        var contentType: String

        init(_ status: Int, _ example: ConnectValue?, _ contentType: String = "application/json") {
            self.status = status
            self.example = example
            self.contentType = contentType
        }
        static let none = Reply(204, nil)
    }

    public let method: String
    /// `/v3/clusters/{cluster_id}`
    public let path: String
    public let operation: Operation
    let summary: String
    let query: [Parameter]
    public let body: Body?
    let reply: Reply
    /// The parameters of the path.
    let pathParameters: [Parameter]
    /// Nil where a parameter stands.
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

    /// Whether it belongs to v2, whose replies have a media type of their own.
    public var isProxy: Bool {
        switch operation {
        case .proxy, .consumer, .records(.produce): true
        default: false
        }
    }

    /// All of them. Where two match a path, the first counts.
    public static let all: [Route] =
        [page] + clusters + configs + acls + topics + partitions + groups + records + proxy
        + consumers

    private static let page = Route(
        "GET", "/openapi.json", .page, "Describe all routes",
        Reply(200, .map(["openapi": "3.0.3"])))

    // MARK: Matching

    /// What a request asks for, with the names in its path.
    ///
    /// - Parameter path: its parts, decoded.
    /// - Throws: 404 for another path, 405 for another method.
    public static func find(
        _ method: String, _ path: [String]
    ) throws(RESTError) -> (route: Route, names: [String: String]) {
        let method = method == "HEAD" ? "GET" : method
        if let index = all.indices.first(where: { all[$0].fits(path) && all[$0].method == method })
        {
            return (all[index], all[index].names(in: path))
        }
        let methods = methods(of: path)
        guard !methods.isEmpty else { throw .noRoute }
        throw RESTError(
            405, "HTTP 405 Method Not Allowed: there is \(methods.joined(separator: ", "))")
    }

    /// The methods that a path has; none for one that there is not.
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
        case "cluster_id": Parameter(name, .text, "The cluster's id: GET /v3/clusters tells it")
        case "broker_id": Parameter(name, .id, "The broker's number")
        case "topic_name", "topic": Parameter(name, .text, "The topic's name")
        case "partition_id", "partition": Parameter(name, .id, "The partition's number")
        case "name": Parameter(name, .text, "The config's name")
        case "consumer_group_id", "group": Parameter(name, .text, "The group's id")
        case "consumer_id": Parameter(name, .text, "The member's id")
        default: Parameter(name, .text, "The name of the consumer instance")
        }
    }
}
