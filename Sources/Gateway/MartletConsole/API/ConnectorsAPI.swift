import Hummingbird
import KafkaText
import RESTCore

/// Routes for connectors and their tasks. They require a configured Connect worker.
extension ConsoleAPI {
    func addConnectorRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "connectors") { try await connectors($0) }
        api.json(.get, "connectors/:name") { shown(try await connector($0)) }
        api.json(.post, "connectors") { call in
            let name = JSONValue.string(try call.body.text("name"))
            return try await worker().call(
                "POST", "/connectors", ["name": name, "config": try Self.config(call)])
        }
        api.json(.post, "connectors/:name/config") { call in
            try await worker().call("PUT", Self.path(call) + "/config", try Self.config(call))
        }
        api.json(.get, "connector-plugins") { _ in
            ["rows": try await worker().call("GET", "/connector-plugins")]
        }
        api.json(.post, "connector-plugins/:plugin/validate") { call in
            let plugin = PercentEncoding.encode(call.name("plugin"))
            return try await worker().call(
                "PUT", "/connector-plugins/\(plugin)/config/validate", try Self.config(call))
        }
        api.json(.post, "connectors/:name/:action") { try await control($0) }
        api.json(.delete, "connectors/:name") { call in
            _ = try await worker().call("DELETE", Self.path(call))
            return .object(["done": .boolean(true)])
        }
    }

    private func worker() throws(ConsoleError) -> ConnectClient {
        guard let connect else {
            throw ConsoleError(
                501, "no Connect worker is configured for the console",
                remedy:
                    "Set `martlet.connect.enabled=true` on the node, or start `martlet gateway` "
                    + "with `--connect URL`.")
        }
        return connect
    }

    private static func config(_ call: ConsoleCall) throws(ConsoleError) -> JSONValue {
        let config = try call.body.properties("config").sorted { $0.key < $1.key }
        return .object(JSONObject(config.map { ($0.key, .string($0.value)) }))
    }

    private static func path(_ call: ConsoleCall) -> String {
        "/connectors/\(PercentEncoding.encode(call.name("name")))"
    }

    /// Returns a connector's status and config.
    private func connector(_ call: ConsoleCall) async throws -> JSONValue {
        let path = Self.path(call)
        var connector = try await worker().call("GET", path + "/status").object ?? [:]
        let config = try await worker().call("GET", path + "/config")
        let showsValues = isReadOnly ? try await worker().hidesPasswords() : true
        connector["config"] = showsValues ? config : ConnectSecrets.hidden(config: config)
        return .object(connector)
    }

    private func connectors(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "name")
        let all =
            try await worker().call("GET", "/connectors?expand=status&expand=info").object ?? [:]
        let found = all.members.filter { page.finds($0.name) && $0.value.object != nil }
        let rows = try page.cut(found, ["name": { $0.name < $1.name }])
        var body =
            page.responseBody(rows, of: found.count) { connector in
                let status = connector.value["status"]
                let tasks = status?["tasks"]?.array?.compactMap(\.object) ?? []
                return .object([
                    "name": .string(connector.name), "type": status?["type"] ?? .null,
                    "state": status?["connector"]?["state"] ?? .null,
                    "class": connector.value["info"]?["config"]?["connector.class"] ?? .null,
                    "tasks": .integer(tasks.count),
                    "failed": .integer(tasks.count { $0["state"]?.string == "FAILED" }),
                ])
            }
        body["failing"] = .integer(
            found.count { connector in
                let status = connector.value["status"]
                let parts = (status?["tasks"]?.array ?? []) + [status?["connector"] ?? .null]
                return parts.contains { $0["state"] == "FAILED" }
            })
        return .object(body)
    }

    private func control(_ call: ConsoleCall) async throws -> JSONValue {
        let path = Self.path(call)
        switch call.name("action") {
        case "pause", "resume", "stop":
            _ = try await worker().call("PUT", "\(path)/\(call.name("action"))")
        case "restart":
            _ = try await worker().call("POST", path + "/restart?includeTasks=true")
        case let other:
            throw ConsoleError(
                404, "unknown connector action '\(other)'; expected pause, resume, stop or restart")
        }
        return .object(["done": .boolean(true)])
    }
}
