import KafkaText
import Testing

@testable import RESTCore

@Suite struct RouteTests {
    /// Returns the route's path with sample values for its parameters.
    private static func path(of route: Route) -> [String] {
        route.path.split(separator: "/").map { part in
            guard part.first == "{" else { return String(part) }
            return part.contains("_id}") && !part.contains("cluster") && !part.contains("consumer")
                || part == "{partition}" ? "1" : "somebody"
        }
    }

    /// Each route accepts its documented example.
    @Test(arguments: Route.all.indices)
    func acceptsExampleBodies(_ index: Int) throws {
        let route = Route.all[index]
        var request = try RESTRequest(route.method, Self.path(of: route), [])
        #expect(request.route.path == route.path)
        #expect(request.route.operation == route.operation)
        if let body = route.body { try request.read(body.example.bytes) }
        #expect(!route.summary.isEmpty && !route.summary.hasSuffix("."))
    }

    @Test func routesAreUnique() {
        let names = Route.all.map { "\($0.method) \($0.path)" }
        #expect(Set(names).count == names.count)
    }

    @Test(arguments: [
        ("GET", ["nothing"], 404), ("POST", ["openapi.json"], 405), ("PUT", ["topics"], 405),
        ("GET", ["topics", "birds", "partitions", "x"], 404),
        ("GET", ["topics", "birds", "partitions", "-1"], 404),
        ("GET", ["v3", "clusters", "c", "brokers", "99999999999"], 404),
    ])
    func rejectsUnknownPathsAndMethods(_ method: String, _ path: [String], _ status: Int) {
        let error = #expect(throws: RESTError.self) { try RESTRequest(method, path, []) }
        #expect(error?.status == status)
    }

    @Test func rejectsInvalidQueryParameters() {
        let path = ["consumers", "g", "instances", "i", "records"]
        let error = #expect(throws: RESTError.self) {
            try RESTRequest("GET", path, [("timeout", "soon")])
        }
        #expect(
            error?.message == "timeout must be an integer between -1 and 600000, got \"soon\"")
    }

    @Test func headMatchesGetRoute() throws {
        #expect(try RESTRequest("HEAD", ["topics"], []).route.operation == .proxy(.topics))
        #expect(Route.methods(of: ["topics", "birds"]) == ["GET", "POST"])
    }

    // MARK: Bodies

    private static let create = ["v3", "clusters", "c", "topics"]

    @Test(arguments: [
        (#"{"topic_name":"a","partitions_count":"x"}"#, 400, "partitions_count must be an integer"),
        (#"{"partitions_count":1}"#, 422, "topic_name is missing: expected a string"),
        (#"{"topic_name":"a","partition_count":1}"#, 422, "Unrecognized field partition_count"),
        (#"{"topic_name":"a","configs":[{"value":"b"}]}"#, 422, "configs[0].name is missing"),
        (#"{"topic_name":["a"]}"#, 400, #"topic_name must be a string, got ["a"]"#),
        ("[]", 400, "The request body must be an object, got []"),
        ("{", 400, "The request body is not valid JSON"),
        ("", 422, "Payload error. Request body is empty"),
    ])
    func rejectsInvalidBodies(_ body: String, _ status: Int, _ message: String) throws {
        var request = try RESTRequest("POST", Self.create, [])
        let error = #expect(throws: RESTError.self) { try request.read(Array(body.utf8)) }
        #expect(error?.status == status)
        #expect(error?.message.contains(message) == true, "\(error?.message ?? "")")
    }

    @Test func coercesBetweenNumbersAndStrings() throws {
        var request = try RESTRequest("POST", Self.create, [])
        let body = """
            {"topic_name":7,"partitions_count":"3","configs":[{"name":"retention.ms","value":1000}],
             "validate_only":"true","replicas_assignments":null}
            """
        try request.read(Array(body.utf8))
        #expect(request.body.text("topic_name") == "7")
        #expect(request.body.id("partitions_count") == 3)
        #expect(request.body.objects("configs").first?.text("value") == "1000")
        #expect(request.body.flag("validate_only") == true)
        #expect(!request.body.has("replicas_assignments"))
    }

    // MARK: Page

    @Test func openAPIListsAllRoutes() throws {
        let page = try #require(OpenAPI.page(base: "http://localhost:8082", version: "1").object)
        let paths = try #require(page["paths"]?.object)
        for route in Route.all {
            let operation = paths[route.path]?.object?[route.method.lowercased()]?.object
            #expect(operation?["summary"]?.string == route.summary)
            #expect(operation?["responses"]?.object?["default"] != nil)
        }
        let ids = paths.members.flatMap { $0.value.object?.members ?? [] }
            .compactMap { $0.value.object?["operationId"]?.string }
        #expect(Set(ids).count == Route.all.count)
    }
}
