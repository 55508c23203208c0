import ConnectWorkerCore
import Foundation
import Hummingbird
import KafkaText
import NIOCore

/// Decides which requests of one listener reach the REST API, before any body is read.
struct RESTGuard: HTTPResponder {
    /// The endpoints that a listener serves.
    enum Scope {
        case all, regular, admin
    }

    /// Handles the requests that pass.
    let api: APIResponder
    /// The endpoints of this listener.
    let scope: Scope
    /// Nil if the API needs no authentication.
    let authenticator: BasicAuthenticator?
    /// Whether `api` verifies the signatures of internal requests, which then need no password.
    let verifiesSignatures: Bool
    /// Applied to every response.
    let headerRules: [ResponseHeaderRule]

    func respond(to request: Request, context: BasicRequestContext) async throws -> Response {
        var response = await response(to: request)
        for rule in headerRules {
            guard let name = HTTPFields.Element.Name(rule.name) else {
                preconditionFailure("\(rule.name) passed validation but is not a header name")
            }
            if rule.replaces { response.headers[name] = nil }
            response.headers.append(.init(name: name, value: rule.value))
        }
        return response
    }

    /// As in Kafka, an unknown path or method gets 404 or 405 even without credentials.
    private func response(to request: Request) async -> Response {
        let path = request.uri.path.split(separator: "/").map { part in
            part.percentDecoded ?? String(part)
        }
        let route: APIRoute
        do throws(APIError) {
            route = try APIRoute(request.method.rawValue, path, request.connectQuery)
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
        return await api.response(to: request, route)
    }
}

extension Request {
    /// The parameters of the URL.
    var connectQuery: APIRoute.Query {
        APIRoute.Query(uri.queryParameters.map { (String($0.key), String($0.value)) })
    }
}
