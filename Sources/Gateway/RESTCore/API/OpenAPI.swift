public import KafkaText

/// The OpenAPI 3.0 description of the API, generated from its routes.
public enum OpenAPI {
    /// - Parameters:
    ///   - base: the gateway's base URL.
    ///   - version: the program's version.
    public static func page(base: String, version: String) -> JSONValue {
        var paths = JSONObject()
        for route in Route.all {
            var operations = paths[route.path]?.object ?? [:]
            operations[route.method.lowercased()] = .object(operation(route))
            paths[route.path] = .object(operations)
        }
        let error = Shape.object([
            .init("error_code", .integer(0...99_999), isRequired: true),
            .init("message", .text, isRequired: true),
        ])
        return .object([
            "openapi": "3.0.3",
            "info": .object(["title": "Martlet gateway", "version": .string(version)]),
            "servers": .array([.object(["url": .string(base)])]), "paths": .object(paths),
            "components": .object([
                "schemas": .object(["Error": error.schema]),
                "securitySchemes": .object([
                    "basic": .object(["type": "http", "scheme": "basic"])
                ]),
            ]), "security": .array([.object([:]), .object(["basic": .array([])])]),
        ])
    }

    private static func operation(_ route: Route) -> JSONObject {
        var operation: JSONObject = [
            "operationId": .string(id(of: route)), "summary": .string(route.summary),
            "tags": .array([.string(tag(of: route))]),
        ]
        let parameters =
            route.pathParameters.map { parameter($0, "path") }
            + route.query.map { parameter($0, "query") }
        if !parameters.isEmpty { operation["parameters"] = .array(parameters) }
        // OpenAPI does not allow a body for GET.
        if let body = route.body, route.method != "GET" {
            let media: JSONValue = .object(["schema": body.shape.schema, "example": body.example])
            operation["requestBody"] = .object([
                "required": .boolean(body.isRequired),
                "content": .object(content(body.contentTypes, media)),
            ])
        }
        var reply: JSONObject = ["description": "Success"]
        if let example = route.reply.example {
            reply["content"] = .object(
                content([route.reply.contentType], .object(["example": example])))
        }
        let error: JSONValue = .object(["schema": .object(["$ref": "#/components/schemas/Error"])])
        let types = ["application/json", "application/vnd.kafka.v2+json"]
        operation["responses"] = .object([
            "\(route.reply.status)": .object(reply),
            "default": .object([
                "description": "An error, with its cause and remedy in the message",
                "content": .object(content(types, error)),
            ]),
        ])
        return operation
    }

    private static func content(_ types: [String], _ media: JSONValue) -> JSONObject {
        JSONObject(types.map { ($0, media) })
    }

    private static func parameter(_ parameter: Route.Parameter, _ location: String) -> JSONValue {
        .object([
            "name": .string(parameter.name), "in": .string(location),
            "required": .boolean(location == "path"), "description": .string(parameter.help),
            "schema": parameter.shape.schema,
        ])
    }

    /// Returns an operation ID such as `get_v3_clusters_cluster_id`.
    private static func id(of route: Route) -> String {
        let words = "\(route.method.lowercased())\(route.path)".split {
            !$0.isLetter && !$0.isNumber
        }
        return words.joined(separator: "_")
    }

    private static func tag(of route: Route) -> String {
        switch route.operation {
        case .cluster, .page: "Cluster"
        case .config: "Configs"
        case .acl: "ACLs"
        case .topic: "Topics"
        case .group: "Consumer groups"
        case .records: "Records"
        case .proxy: "Topics (v2)"
        case .consumer: "Consumer instances (v2)"
        }
    }
}
