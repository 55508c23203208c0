import ConnectWorkerCore
import Foundation
import Hummingbird
import KafkaText
import NIOCore

/// Routes and authenticates the requests of one REST listener before their bodies are read, and
/// adds the configured response headers.
struct RESTGuard: HTTPResponder {
    /// The endpoints that a listener serves.
    enum Scope {
        case all, regular, admin
    }

    /// Handles the requests that have a valid route and credentials.
    let api: APIResponder
    /// The endpoints of this listener.
    let scope: Scope
    /// Nil if the API needs no authentication.
    let authenticator: BasicAuthenticator?
    /// Whether `api` verifies the signatures of internal requests, which then need no password.
    let verifiesSignatures: Bool
    /// The headers to set on every response, from `response.http.headers.config`.
    let headerRules: [ResponseHeaderRule]
    /// The web pages that may call the API.
    let crossOrigin: CrossOriginPolicy

    func respond(to request: Request, context: BasicRequestContext) async throws -> Response {
        let preflight =
            request.method == .options ? request.headers[.accessControlRequestMethod] : nil
        let granted =
            request.headers[.origin].map { crossOrigin.headers(origin: $0, preflight: preflight) }
            ?? []
        // A browser sends no credentials with a preflight request.
        var response =
            preflight != nil && !granted.isEmpty
            ? Response(status: .ok) : await response(to: request)
        for header in granted {
            if let name = HTTPFields.Element.Name(header.name) {
                response.headers[name] = header.value
            }
        }
        for rule in headerRules {
            guard let name = HTTPFields.Element.Name(rule.name) else {
                preconditionFailure("\(rule.name) passed validation but is not a header name")
            }
            if rule.replaces { response.headers[name] = nil }
            response.headers.append(.init(name: name, value: rule.value))
        }
        return response
    }

    /// Resolves the route, then checks the credentials. As in Kafka, an unknown path or method
    /// therefore gets 404 or 405 even without credentials.
    private func response(to request: Request) async -> Response {
        let path = request.uri.path.split(separator: "/").map { part in
            part.percentDecoded ?? String(part)
        }
        // The metrics are served and protected like the health check.
        let isMetrics = path == ["metrics"]
        let route: APIRoute
        do throws(APIError) {
            route = try APIRoute(
                request.method.rawValue, isMetrics ? ["health"] : path, request.connectQuery)
            guard scope == .all || route.isAdmin == (scope == .admin) else {
                throw APIError(404, "HTTP 404 Not Found")
            }
        } catch { return api.response(to: request, failing: error) }
        if let authenticator, !(route.isInternal && verifiesSignatures),
            !authenticator.accepts(request.headers[.authorization])
        {
            let text = ByteBuffer(string: "User cannot access the resource.")
            return Response(
                status: .unauthorized, headers: [.contentType: "text/plain"],
                body: request.method == .head ? .init() : .init(byteBuffer: text))
        }
        return isMetrics ? await api.metrics(request) : await api.response(to: request, route)
    }
}

extension Request {
    /// The query parameters of the request's URL.
    var connectQuery: APIRoute.Query {
        APIRoute.Query(uri.queryParameters.map { (String($0.key), String($0.value)) })
    }
}
