import ConnectCore
import ConnectWorkerCore
import Testing

@Suite struct APIRouteTests {
    private static func find(
        _ method: String, _ path: String, _ query: [(name: String, value: String)] = []
    ) throws(APIError) -> APIRoute {
        try APIRoute(method, path.split(separator: "/").map(String.init), .init(query))
    }

    @Test func matchesRequestsToRoutes() throws {
        #expect(try Self.find("GET", "/") == .worker)
        #expect(try Self.find("HEAD", "/connectors/") == .connectors(expand: []))
        #expect(
            try Self.find("GET", "/connectors", [("expand", "info"), ("expand", "status")])
                == .connectors(expand: ["info", "status"]))
        #expect(try Self.find("PUT", "/connectors/a b/stop") == .setTarget("a b", .stopped))
        #expect(
            try Self.find("POST", "/connectors/c/restart", [("includeTasks", "TRUE")])
                == .restart("c", includesTasks: true, onlyFailed: false))
        #expect(try Self.find("GET", "/connectors/c/tasks/3/status") == .taskStatus(TaskID("c", 3)))
        #expect(
            try Self.find("GET", "/connector-plugins", [("connectorsOnly", "false")])
                == .plugins(onlyConnectors: false))
    }

    @Test(arguments: [
        ("GET", "/nothing", 404), ("GET", "/connectors/c/nothing", 404),
        ("POST", "/connectors/c", 405), ("PATCH", "/health", 405),
        ("GET", "/connectors/c/tasks/x/status", 404),
    ])
    func rejectsUnknownPathsAndMethods(_ method: String, _ path: String, _ status: Int) {
        let error = #expect(throws: APIError.self) { try Self.find(method, path) }
        #expect(error?.status == status)
    }
}
