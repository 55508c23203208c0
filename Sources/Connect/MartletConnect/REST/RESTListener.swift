import ConnectCore
import ConnectWorkerCore
import Foundation
import Hummingbird
import KafkaText
import Logging
import MartletHTTPServer
import NIOCore
import Synchronization

/// Dispatches HTTP requests to a worker's `ConnectAPI`. Responds with 503 until the worker has
/// started.
final class APIResponder: Sendable {
    /// Maximum size of a request body in bytes.
    static let bodyLimit = 4 << 20

    private let api = Mutex<ConnectAPI?>(nil)
    private let isReady = Mutex(false)
    private let log: Logger
    private let mirror: MirrorHealth?

    /// - Parameter mirror: the endpoints of `connect-mirror-maker`, which replace a worker's.
    init(_ log: Logger, mirror: MirrorHealth? = nil) {
        self.log = log
        self.mirror = mirror
    }

    func serve(_ api: ConnectAPI) { self.api.withLock { $0 = api } }

    /// Records that the connectors given on the command line have started.
    func setReady() { isReady.withLock { $0 = true } }

    /// Handles a request that `RESTGuard` has routed and authenticated.
    func response(to request: Request, _ route: APIRoute) async -> Response {
        do {
            return Self.response(try await reply(request, route), isHead: request.method == .head)
        } catch {
            return response(to: request, failing: error as? APIError ?? APIError(500, "\(error)"))
        }
    }

    /// Handles `GET /metrics`.
    func metrics(_ request: Request) async -> Response {
        let found =
            if let mirror { await mirror.metrics() } else { await api.withLock { $0 }?.metrics() }
        guard let found else {
            return response(to: request, failing: APIError(503, "The worker is still starting."))
        }
        let text = ByteBuffer(string: found)
        return Response(
            status: .ok, headers: [.contentType: "text/plain; version=0.0.4; charset=utf-8"],
            body: request.method == .head ? .init() : .init(byteBuffer: text))
    }

    /// Returns the response for an error, and logs a server error.
    func response(to request: Request, failing error: APIError) -> Response {
        if error.status >= 500 {
            log.error("\(request.method) \(request.uri.path) failed: \(error.message)")
        }
        return Self.response(
            ConnectAPI.Reply(status: error.status, body: APIBody.error(error)),
            isHead: request.method == .head)
    }

    private func reply(_ request: Request, _ route: APIRoute) async throws -> ConnectAPI.Reply {
        if let mirror { return try await mirror.reply(route) }
        guard let api = api.withLock({ $0 }), route != .health || isReady.withLock({ $0 }) else {
            guard route == .health else { throw APIError(503, "The worker is still starting.") }
            return ConnectAPI.Reply(
                status: 503,
                body: .map(["status": "starting", "message": "The worker is still starting."]))
        }
        let bytes = try await Self.bytes(request, route)
        if let cluster = api.cluster {
            if route.isInternal {
                try cluster.checkSignature(
                    Self.header(WorkerRequest.signatureHeader, request),
                    Self.header(WorkerRequest.algorithmHeader, request), bytes)
            }
            // Limit a request to two hops between workers. As in Kafka, the query parameter
            // `forward` is absent at first, `true` after one hop and `false` after two.
            let hops = request.connectQuery["forward"].map { $0 == "true" ? 1 : 0 } ?? 2
            if let url = try await cluster.target(of: route, hops: hops) {
                let credentials = WorkerRequest.credentialHeaders.compactMap { name in
                    Self.header(name, request).map { (name, $0) }
                }
                return try await cluster.forward(
                    request.method.rawValue, request.uri.path,
                    request.uri.queryParameters.map { (String($0.key), String($0.value)) }, bytes,
                    credentials: credentials, to: url, hops: hops)
            }
        }
        return try await api.reply(route, try Self.body(bytes, route))
    }

    private static func header(_ name: String, _ request: Request) -> String? {
        request.headers.first { $0.name.canonicalName == name.lowercased() }?.value
    }

    private static func bytes(_ request: Request, _ route: APIRoute) async throws -> [UInt8] {
        guard route.hasBody else { return [] }
        let type = request.headers[.contentType] ?? "application/json"
        guard type.lowercased().hasPrefix("application/json") else {
            throw APIError(415, "HTTP 415 Unsupported Media Type: send application/json")
        }
        do { return Array(try await request.body.collect(upTo: bodyLimit).readableBytesView) } catch
        {
            throw APIError(
                413, "The request body exceeds the limit of \(bodyLimit) bytes, or is incomplete")
        }
    }

    private static func body(
        _ bytes: [UInt8], _ route: APIRoute
    ) throws(APIError) -> ConnectValue? {
        guard route.hasBody else { return nil }
        do throws(DataError) { return try PlainJSON.parse(bytes) } catch {
            throw APIError(400, "The request body is not valid JSON: \(error)")
        }
    }

    private static func response(_ reply: ConnectAPI.Reply, isHead: Bool) -> Response {
        var headers: HTTPFields = [:]
        if let location = reply.location {
            headers[.location] = PercentEncoding.encode(
                location, keeping: PercentEncoding.pathCharacters)
        }
        guard let body = reply.body else {
            return Response(status: .init(code: reply.status), headers: headers)
        }
        headers[.contentType] = "application/json"
        let bytes = ByteBuffer(bytes: PlainJSON.bytes(body))
        return Response(
            status: .init(code: reply.status), headers: headers,
            body: isHead ? .init() : .init(byteBuffer: bytes))
    }
}
