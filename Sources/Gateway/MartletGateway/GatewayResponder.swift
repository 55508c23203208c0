import Hummingbird
import KafkaText
import Logging
import MartletConsole
import NIOCore
import RESTCore

/// The entry point for all requests. It rejects disallowed origins and dispatches the rest.
final class GatewayResponder: HTTPResponder {
    private let rules: OriginRules
    private let prefix: PathPrefix
    private let parts: [GatewayPart]
    private let catalog: CatalogService
    private let api: RESTService
    private let readiness: Readiness
    private let log: Logger

    init(
        _ settings: GatewaySettings, _ prefix: PathPrefix, _ parts: [GatewayPart],
        _ catalog: CatalogService, _ api: RESTService, _ log: Logger
    ) throws {
        readiness = try Readiness(api)
        self.prefix = prefix
        rules = OriginRules(
            allowed: settings.allowedOrigins, isLocal: settings.address.address.isLoopback)
        self.parts = parts
        self.catalog = catalog
        self.api = api
        self.log = log
    }

    func respond(to request: Request, context: BasicRequestContext) async throws -> Response {
        var request = request
        if let target = request.head.path.flatMap(prefix.removed) {
            var head = request.head
            head.path = target
            request = Request(head: head, body: request.body)
        }
        let unread = UnreadBody(of: &request)
        let origin = request.headers[.origin]
        var response: Response
        do throws(RESTError) {
            try rules.check(request.method.rawValue, host: request.head.authority, origin: origin)
            if CatalogService.owns(request.uri.path), request.method != .options {
                response = await catalog.respond(to: request)
            } else if let rejection = readOnlyRejection(of: request) {
                response = rejection
            } else if request.method == .options {
                response = try preflight(request)
            } else if request.method == .get, request.uri.path == Readiness.path {
                response = try await readiness.respond().response
            } else if let part = part(for: request) {
                response = try await forward(part, request, context)
            } else {
                response = await api.respond(to: request)
            }
        } catch { response = RESTResponse(error).response }
        // Browsers must never interpret a record's value as a page or script.
        response.headers[.xContentTypeOptions] = "nosniff"
        if let origin, rules.allows(origin) {
            response.headers[.accessControlAllowOrigin] = origin
            response.headers[.vary] = "Origin"
        }
        if let unread { response.body = unread.discard(after: response.body) }
        return response
    }

    /// Returns the response to a request that a read-only gateway does not serve.
    private func readOnlyRejection(of request: Request) -> Response? {
        guard api.settings.isReadOnly else { return nil }
        do throws(RESTError) {
            try ReadOnlyRules.check(request.method.rawValue, request.uri.path)
            return nil
        } catch {
            guard ConsoleResponder.owns(request.uri.path) else {
                return RESTResponse(error).response
            }
            return ConsoleResponder.errorResponse(status: error.status, error.message)
        }
    }

    /// Returns the registry or the console if it serves a request; nil for the REST API.
    private func part(for request: Request) -> GatewayPart? {
        // Browsers are redirected from `/` to the console. Other clients use it as a health check.
        let acceptsHTML = request.headers[.accept]?.lowercased().contains("text/html") ?? false
        guard request.uri.path != "/" || acceptsHTML else { return nil }
        return parts.first { $0.owns(request.uri.path) }
    }

    /// Authenticates and authorizes a request to the registry or the console, then serves it.
    private func forward(
        _ part: GatewayPart, _ request: Request, _ context: BasicRequestContext
    ) async throws(RESTError) -> Response {
        let login = part.isShared ? nil : try request.login()
        do {
            if part.isShared {
                return try await serve(request, context, part.responder(for: nil), nil)
            }
            return try await api.users.acting(for: login) { user in
                try await part.admit(user, request.uri.path)
                let responder = try part.responder(for: login)
                return try await serve(request, context, responder, user.authentication)
            }
        } catch {
            let failure = RESTService.restError(error)
            if failure.status == 401, let login {
                for part in parts { part.closeResponder(for: login) }
            }
            if failure.status >= 500 {
                log.error("\(request.method) \(request.uri.path) failed: \(failure.message)")
            }
            throw failure
        }
    }

    /// Reads the body within the memory budget, and passes the request to the registry or the
    /// console.
    ///
    /// - Parameter authentication: nil if the request runs as the gateway, without user
    ///   credentials.
    private func serve(
        _ request: Request, _ context: BasicRequestContext, _ responder: any PartResponder,
        _ authentication: Authentication?
    ) async throws -> Response {
        var request = request
        let memory = api.budget.reservation()
        do throws(RESTError) {
            if request.method != .get, request.method != .head {
                let bytes = try await request.readBody(responder.bodyLimits, reserving: memory)
                request.body = RequestBody(buffer: ByteBuffer(bytes: bytes))
            }
            let working = responder.workingMemory(for: request.uri.path)
            try await memory.grow(to: memory.bytes + working)
        } catch { return responder.response(rejecting: error) }
        // Verify the credentials again: they may have been revoked while a slow client sent its
        // body.
        try await authentication?.verify()
        var response = try await responder.respond(to: request, context: context)
        response.retain(memory)
        if let authentication, response.headers[.contentType] == "text/event-stream" {
            response.body = response.body.ending(whenRejected: authentication) {
                ConsoleResponder.failureEvent(status: $0.status, $0.message)
            }
        }
        return response
    }

    /// Responds to a CORS preflight request.
    private func preflight(_ request: Request) throws(RESTError) -> Response {
        let path = try request.pathParts()
        let isOwned =
            CatalogService.owns(request.uri.path) || parts.contains { $0.owns(request.uri.path) }
        let methods = isOwned ? ["GET", "POST", "PUT", "DELETE"] : Route.methods(of: path)
        guard !methods.isEmpty else { throw .routeNotFound }
        var headers: HTTPFields = [.allow: methods.joined(separator: ", ")]
        if let origin = request.headers[.origin], rules.allows(origin) {
            headers[.accessControlAllowMethods] = methods.joined(separator: ", ")
            headers[.accessControlAllowHeaders] =
                "Authorization, Content-Type, Accept, Last-Event-ID"
            headers[.accessControlMaxAge] = "600"
        }
        return Response(status: .noContent, headers: headers)
    }
}
