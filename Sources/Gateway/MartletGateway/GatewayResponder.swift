import Hummingbird
import Logging
import RESTCore

/// The first that sees a request: keeps web pages of other sites out, and finds the part that
/// answers.
final class GatewayResponder: HTTPResponder {
    private let rules: OriginRules
    private let parts: [GatewayPart]
    private let api: RESTService
    private let log: Logger

    init(_ settings: GatewaySettings, _ parts: [GatewayPart], _ api: RESTService, _ log: Logger) {
        rules = OriginRules(allowed: settings.allowedOrigins, isLocal: settings.address.isLocal)
        self.parts = parts
        self.api = api
        self.log = log
    }

    func respond(to request: Request, context: BasicRequestContext) async throws -> Response {
        let origin = request.headers[.origin]
        var response: Response
        do throws(RESTError) {
            try rules.check(request.method.rawValue, host: request.head.authority, origin: origin)
            if request.method == .options {
                response = try preflight(request)
            } else if let part = parts.first(where: { $0.owns(request.uri.path) }) {
                response = try await ask(part, request, context)
            } else {
                response = await api.respond(to: request)
            }
        } catch { response = Answer(error).response }
        // A record's value is never taken for a page or a script, whatever it looks like.
        response.headers[.xContentTypeOptions] = "nosniff"
        if let origin, rules.allows(origin) {
            response.headers[.accessControlAllowOrigin] = origin
            response.headers[.vary] = "Origin"
        }
        return response
    }

    private func ask(
        _ part: GatewayPart, _ request: Request, _ context: BasicRequestContext
    ) async throws(RESTError) -> Response {
        do {
            let login = part.isShared ? nil : try request.login()
            if let login {
                try await api.users.acting(for: login) {
                    try await part.admit($0, request.uri.path)
                }
            } else {
                try api.access.check(nil)
            }
            return try await part.responder(for: login).respond(to: request, context: context)
        } catch {
            let refusal = RESTService.refusal(error)
            if refusal.status >= 500 {
                log.error("\(request.method) \(request.uri.path) failed: \(error)")
            }
            throw refusal
        }
    }

    /// What a browser asks before it lets a page of another site send a request.
    private func preflight(_ request: Request) throws(RESTError) -> Response {
        let path = try request.pathParts()
        let isOwned = parts.contains { $0.owns(request.uri.path) }
        let methods = isOwned ? ["GET", "POST", "PUT", "DELETE"] : Route.methods(of: path)
        guard !methods.isEmpty else { throw .noRoute }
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
