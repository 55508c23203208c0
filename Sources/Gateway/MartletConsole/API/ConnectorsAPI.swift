import ConnectCore
import Foundation
import Hummingbird

/// Routes for connectors and their tasks. They require a configured Connect worker.
extension ConsoleAPI {
    func addConnectorRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "connectors") { try await connectors($0) }
        api.json(.get, "connectors/:name") { call in
            let path = Self.path(call)
            var answer = try await worker().call(.GET, path + "/status").map ?? [:]
            answer["config"] = try await worker().call(.GET, path + "/config")
            return .map(answer)
        }
        api.json(.post, "connectors/:name/config") { call in
            let config = try call.body.properties("config").sorted { $0.key < $1.key }
            let entries = config.map { ConnectMap.Entry(.string($0.key), .string($0.value)) }
            return try await worker().call(
                .PUT, Self.path(call) + "/config", .map(ConnectMap(uniqueEntries: entries)))
        }
        api.json(.post, "connectors/:name/:action") { try await control($0) }
        api.json(.delete, "connectors/:name") { call in
            _ = try await worker().call(.DELETE, Self.path(call))
            return .map(["done": .boolean(true)])
        }
    }

    private func worker() throws(ConsoleError) -> ConnectClient {
        guard let connect else {
            throw ConsoleError(
                501, "the console knows no Connect worker",
                remedy: "Name one when the console is started.")
        }
        return connect
    }

    private static func path(_ call: ConsoleCall) -> String {
        let letters = CharacterSet.alphanumerics.union(CharacterSet(charactersIn: "-._~"))
        let name = call.name("name").addingPercentEncoding(withAllowedCharacters: letters) ?? ""
        return "/connectors/\(name)"
    }

    private func connectors(_ call: ConsoleCall) async throws -> ConnectValue {
        let page = try ListPage(call.query, sort: "name")
        let all = try await worker().call(.GET, "/connectors?expand=status&expand=info").map ?? [:]
        let found = all.entries.compactMap { entry -> (name: String, parts: ConnectMap)? in
            guard let name = entry.key.string, page.finds(name), let parts = entry.value.map else {
                return nil
            }
            return (name, parts)
        }
        let rows = try page.cut(found, ["name": { $0.name < $1.name }])
        return .map(
            page.answer(rows, of: found.count) { name, parts in
                let status = parts["status"]?.map
                let tasks = status?["tasks"]?.array?.compactMap(\.map) ?? []
                return .map([
                    "name": .string(name), "type": status?["type"] ?? .null,
                    "state": status?["connector"]?.map?["state"] ?? .null,
                    "class": parts["info"]?.map?["config"]?.map?["connector.class"] ?? .null,
                    "tasks": .number(tasks.count),
                    "failed": .number(tasks.count { $0["state"]?.string == "FAILED" }),
                ])
            })
    }

    private func control(_ call: ConsoleCall) async throws -> ConnectValue {
        let path = Self.path(call)
        switch call.name("action") {
        case "pause", "resume", "stop":
            _ = try await worker().call(.PUT, "\(path)/\(call.name("action"))")
        case "restart":
            _ = try await worker().call(.POST, path + "/restart?includeTasks=true")
        case let other:
            throw ConsoleError(404, "'\(other)': give pause, resume, stop or restart")
        }
        return .map(["done": .boolean(true)])
    }
}
