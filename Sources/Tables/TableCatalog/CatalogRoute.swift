import Iceberg
import KafkaText

/// A route of Iceberg's REST API that the built-in catalog serves.
package struct CatalogRoute: Sendable {
    package enum Operation: Sendable {
        case config, token, listNamespaces, createNamespace, loadNamespace, dropNamespace
        case setProperties, listTables, createTable, register, loadTable, tableExists, commit
        case dropTable, rename, metrics
    }

    private static let namespacePath = "namespaces/{namespace}"
    private static let tablePath = namespacePath + "/tables/{table}"
    private static let all: [(method: String, path: String, operation: Operation)] = [
        ("GET", "config", .config), ("POST", "oauth/tokens", .token),
        ("GET", "namespaces", .listNamespaces), ("POST", "namespaces", .createNamespace),
        ("GET", namespacePath, .loadNamespace), ("HEAD", namespacePath, .loadNamespace),
        ("DELETE", namespacePath, .dropNamespace),
        ("POST", namespacePath + "/properties", .setProperties),
        ("GET", namespacePath + "/tables", .listTables),
        ("POST", namespacePath + "/tables", .createTable),
        ("POST", namespacePath + "/register", .register), ("GET", tablePath, .loadTable),
        ("HEAD", tablePath, .tableExists), ("POST", tablePath, .commit),
        ("DELETE", tablePath, .dropTable),
        ("POST", "tables/rename", .rename), ("POST", tablePath + "/metrics", .metrics),
    ]

    /// The value of `endpoints` in the response to `/v1/config`.
    static var endpoints: [String] {
        all.dropFirst(2).map { "\($0.method) /v1/{prefix}/\($0.path)" }
    }

    package let operation: Operation
    let isHead: Bool
    /// The namespace and table in the path; empty if it has none.
    let table: TableIdentifier

    /// - Parameter path: the percent-encoded path after `/iceberg`.
    /// - Throws: 404 or 405 if there is no such route.
    package init(_ method: String, _ path: Substring) throws(CatalogResponse) {
        // Iceberg's Java client encodes the parts of a path as those of a form.
        let parts = path.split(separator: "/").map {
            PercentEncoding.decodeLeniently($0, plusIsSpace: true)
        }
        let matches = Self.all.filter { route in
            let pattern: [Substring] = ["v1"] + route.path.split(separator: "/")
            return pattern.elementsEqual(parts) { $0.first == "{" || $0 == $1 }
        }
        guard let match = matches.first(where: { $0.method == method }) else {
            throw CatalogResponse(
                status: matches.isEmpty ? 404 : 405,
                "the catalog does not serve \(method) \(path); GET /iceberg/v1/config lists its endpoints"
            )
        }
        operation = match.operation
        isHead = method == "HEAD"
        table = TableIdentifier(
            namespace: match.path.hasPrefix(Self.namespacePath) ? Self.levels(parts[2]) : [],
            name: match.path.hasPrefix(Self.tablePath) ? parts[4] : "")
    }

    /// Splits a namespace as it is written in a URL.
    static func levels(_ text: String) -> [String] {
        text.utf8.split(separator: 0x1F).map { String(Substring($0)) }
    }

    /// Whether the route may change the catalog. That requires ALTER on the cluster.
    package var changes: Bool {
        switch operation {
        case .config, .token, .listNamespaces, .loadNamespace, .listTables, .loadTable,
            .tableExists, .metrics:
            false
        case .createNamespace, .dropNamespace, .setProperties, .createTable, .register, .commit,
            .dropTable, .rename:
            true
        }
    }
}

/// A response of the REST API. An error response is also thrown.
package struct CatalogResponse: Error {
    private static let types = [
        401: "NotAuthorizedException", 403: "ForbiddenException", 404: "NotFoundException",
        409: "AlreadyExistsException", 422: "UnprocessableEntityException",
        503: "ServiceUnavailableException",
    ]

    static let done = CatalogResponse(status: 204, body: [])

    package let status: Int
    /// JSON, or empty.
    package let body: [UInt8]

    package init(status: Int = 200, body: [UInt8]) {
        self.status = status
        self.body = body
    }

    /// Creates an error response.
    ///
    /// - Parameter type: the name of Iceberg's exception; by default the usual one for the status.
    package init(status: Int, type: String? = nil, _ message: String) {
        let type = type ?? Self.types[status] ?? "BadRequestException"
        self.init(
            status: status, body: IcebergErrorBody(message: message, type: type, code: status).bytes
        )
    }

    package init(_ error: CatalogError) {
        let body = IcebergErrorBody(error)
        self.init(status: body.code, body: body.bytes)
    }

    init(_ members: KeyValuePairs<String, JSONValue?>) {
        self.init(body: JSONValue.members(members).bytes)
    }
}
