import Hummingbird
import Iceberg
import KafkaText
import Logging
import MartletClient
import NIOPosix
import RESTCore
import Synchronization
import TableCatalog

/// Serves the built-in table catalog under `/iceberg` (ADR 68).
///
/// Users are authenticated and authorized as themselves, but the catalog's topic is read and
/// written with the table writer's credentials. Nothing is started before the first request.
final class CatalogService: Sendable {
    private static let root = "/iceberg"
    /// The maximum size in bytes of a token request, which is read before authentication.
    private static let maxFormBytes = 16 << 10

    /// The catalog and the threads that wait for it. Loads never queue behind changes.
    private struct Resources {
        let catalog: BuiltInCatalog
        let readers = NIOThreadPool(numberOfThreads: 4)
        let writers = NIOThreadPool(numberOfThreads: 4)
    }

    private let api: RESTService
    private let tokens = BearerTokens()
    private let state = Mutex<(resources: Resources?, isClosed: Bool)>((nil, false))

    init(_ api: RESTService) { self.api = api }

    /// Returns whether a path, without the gateway's prefix, belongs to the catalog.
    static func owns(_ path: String) -> Bool { path == root || path.hasPrefix(root + "/") }

    func close() async {
        let resources = state.withLock { exchange(&$0, with: (nil, true)).resources }
        guard let resources else { return }
        await resources.catalog.close()
        for pool in [resources.readers, resources.writers] { pool.shutdownGracefully { _ in } }
    }

    func respond(to request: Request) async -> Response {
        let memory = api.budget.reservation()
        var result: CatalogResponse
        do { result = try await perform(request, memory) } catch let error as CatalogResponse {
            result = error
        } catch let error as CatalogError {
            result = CatalogResponse(error)
        } catch {
            // These failures precede any change, and a 500 would mean an unknown outcome.
            let failure = RESTService.restError(error)
            result = CatalogResponse(
                status: failure.status >= 500 ? 503 : failure.status, failure.message)
        }
        if result.status >= 500 {
            let text = String(decoding: result.body, as: UTF8.self)
            api.log.error("\(request.method) \(request.uri.path) failed: \(text)")
        }
        let isEmpty = result.body.isEmpty || request.method == .head
        var response = RESTResponse(
            status: result.status, body: isEmpty ? .none : .bytes(result.body)
        ).response
        response.headers[.cacheControl] = "no-store"
        response.retain(memory)
        return response
    }

    private func perform(_ request: Request, _ memory: MemoryBudget.Reservation) async throws
        -> CatalogResponse
    {
        let method = request.method.rawValue
        let path = request.uri.path
        let route = try CatalogRoute(method, path.dropFirst(Self.root.count))
        if route.changes, api.settings.isReadOnly { try ReadOnlyRules.check(method, path) }
        if route.operation == .token { return try await issueToken(request, memory) }
        return try await api.users.acting(for: try login(of: request)) { clients in
            let resources = try resources()
            var body: [UInt8] = []
            if request.method == .post {
                try RESTService.checkType(request)
                body = try await request.readBody(
                    BodyLimits(maxBytes: api.settings.bodyLimit), reserving: memory)
                // The credentials may have been revoked while a slow client sent its body.
                try await clients.authentication.verify()
            }
            let call = CatalogCall(
                route, query: BearerTokens.fields(request.uri.query ?? ""), body: body,
                user: clients,
                resources.catalog)
            return try await (route.changes ? resources.writers : resources.readers).runIfActive(
                call.respond)
        }
    }

    private func resources() throws -> Resources {
        guard let settings = api.settings.tables else {
            throw CatalogResponse(
                status: 404,
                "This gateway has no table catalog. Set martlet.table.warehouse on its node, or in "
                    + "the file of --table-config")
        }
        if let uri = settings.externalURI {
            throw CatalogResponse(
                status: 404,
                "The tables are in the external catalog \(uri) (martlet.table.catalog.uri). Connect to it"
            )
        }
        return try state.withLock { state in
            if let resources = state.resources { return resources }
            guard !state.isClosed else { throw RESTError(503, "The gateway is stopping") }
            var clients = AdminSettings(network: NetworkSettings(bootstrap: []))
            clients.network.clientID = "martlet-catalog"
            do { try clients.apply(api.settings.tableClientProperties) } catch {
                throw RESTError(
                    503, "The catalog cannot connect: \(error). Check martlet.table.client.*")
            }
            let resources = Resources(
                catalog: try settings.openBuiltIn(network: clients.network, log: api.log))
            for pool in [resources.readers, resources.writers] { pool.start() }
            state.resources = resources
            return resources
        }
    }

    // MARK: Authentication

    private func login(of request: Request) throws(RESTError) -> BasicCredentials? {
        guard let header = request.headers[.authorization], header.lowercased().hasPrefix("bearer")
        else { return try request.login() }
        // Some clients send a placeholder if they have no token.
        guard api.access.authenticatesUsers else { return nil }
        return try tokens.login(of: header.dropFirst("bearer ".count))
    }

    /// Responds to an OAuth 2 token request (RFC 6749), whose errors have a format of their own.
    private func issueToken(_ request: Request, _ memory: MemoryBudget.Reservation) async throws
        -> CatalogResponse
    {
        let form = try await request.readBody(
            BodyLimits(maxBytes: Self.maxFormBytes), reserving: memory)
        do {
            let login = try tokens.login(ofForm: form, header: request.headers[.authorization])
            let token = try await api.users.acting(for: login) { _ in try tokens.issue(for: login) }
            let body = JSONValue.members([
                "access_token": .string(token), "token_type": .string("bearer"),
                "expires_in": .integer(BearerTokens.lifetime),
                "issued_token_type": .string("urn:ietf:params:oauth:token-type:access_token"),
            ])
            return CatalogResponse(body: body.bytes)
        } catch let error as RESTError where error.status == 400 || error.status == 401 {
            let code = error.status == 401 ? "invalid_client" : "unsupported_grant_type"
            let body = JSONValue.members([
                "error": .string(code), "error_description": .string(error.message),
            ])
            return CatalogResponse(status: error.status, body: body.bytes)
        }
    }
}
