import Hummingbird
import KafkaText
import Logging
import MartletClient
import NIOCore

/// The web console: its page and its backend API, under `/console`.
///
/// The server forwards the requests whose paths it `owns`. All operations run as the user in the
/// settings, and the cluster authorizes them.
package final class ConsoleResponder: HTTPResponder {
    /// The maximum size of a request body in bytes.
    package static let maxBodyBytes = ConsoleCall.bodyLimit
    /// The maximum number of JSON values in a request body, which the server has to enforce. It
    /// allows a rebalance plan of 140,000 partitions with three replicas.
    package static let maxBodyValues = 1_000_000

    private let clients: ClusterClients
    private let rebalance: RebalanceRun
    private let sampler: TrafficSampler
    private let requestGuard: RequestGuard
    private let pages: PageFiles
    private let prefix: String
    private let api: RouterResponder<BasicRequestContext>
    private let log: Logger

    /// - Parameters:
    ///   - settings: the cluster's address and the user's credentials.
    ///   - connect: the URL of a Connect worker; nil disables connectors.
    ///   - connectTLS: the stores for an `https` worker; nil trusts the system's authorities.
    ///   - schemas: the schema registry; if nil, data with a schema is shown as bytes.
    ///   - hosts: the allowed host names besides `localhost` and IP addresses; nil allows any. Set
    ///     this for a loopback listener: another site could resolve its own name to it (DNS
    ///     rebinding), and its page would pass as the console's.
    ///   - prefix: the path before `/console` in links. The server removes it from requests.
    ///   - isReadOnly: whether the console hides secrets and offers no changes. The server has to
    ///     reject the changes.
    ///   - isAuthenticated: returns false once Kafka rejects the credentials of `settings`.
    /// - Throws: `invalidSetting`. An unreachable cluster is reported on the page instead.
    package init(
        _ settings: NetworkSettings, connect: String? = nil, connectTLS: TLSSettings? = nil,
        schemas: SchemaSource? = nil,
        hosts: Set<String>? = nil, prefix: String = "", isReadOnly: Bool = false,
        isAuthenticated: @escaping @Sendable () async -> Bool = { true },
        logger: Logger
    ) throws(ClientError) {
        var worker: ConnectClient?
        if let connect { worker = try ConnectClient(connect, tls: connectTLS) }
        clients = try ClusterClients(settings, log: logger)
        requestGuard = RequestGuard(hosts: hosts)
        pages = PageFiles(token: requestGuard.token, prefix: prefix, isReadOnly: isReadOnly)
        self.prefix = prefix
        log = logger
        let api = ConsoleAPI(
            clients, connect: worker, schemas: schemas, isReadOnly: isReadOnly,
            isAuthenticated: isAuthenticated,
            log: logger)
        rebalance = api.rebalance
        sampler = api.sampler
        let router = Router()
        api.addRoutes(to: router.group("console/api"))
        self.api = router.buildResponder()
    }

    /// Returns whether the console serves a path: everything under `/console`, and `/`, which
    /// redirects there.
    package static func owns(_ path: String) -> Bool {
        path == "/" || path == "/console" || path.hasPrefix("/console/")
    }

    /// Returns whether a path is forwarded to the Connect worker, which does not identify users.
    package static func isForConnectors(_ path: String) -> Bool {
        path.split(separator: "/").dropFirst(2).first?.hasPrefix("connector") == true
            && path.hasPrefix("/console/api/")
    }

    /// Returns the memory in bytes that a request to `path` needs besides its body: the consumer's
    /// fetch buffer for a record search or lookup, otherwise 0.
    package func workingMemory(for path: String) -> Int {
        let parts = path.split(separator: "/").dropFirst(2)
        guard parts.first == "topics", let action = parts.dropFirst(2).first else { return 0 }
        let readsRecords =
            action == "search" || action == "consumers" || action == "records" && parts.count > 3
        return readsRecords ? ConsoleAPI.readerBytes : 0
    }

    /// Returns an error response in the console's format.
    package static func errorResponse(status: Int, _ message: String) -> Response {
        var response = Response(ConsoleError(status, message).body, status: status)
        for (name, value) in RequestGuard.headers { response.headers[name] = value }
        return response
    }

    /// Returns the event that ends one of the console's event streams with an error.
    package static func failureEvent(status: Int, _ message: String) -> [UInt8] {
        let event = EventSource.lines(ConsoleError(status, message).body, named: "failed")
        return Array(event.readableBytesView)
    }

    /// Starts sampling for the charts now and until `close`, rather than from the first view of a
    /// chart until an hour after the last.
    package func startSampling() {
        Task { await sampler.start(untilUnused: false) }
    }

    /// Closes the connections to the cluster.
    package func close() async {
        await sampler.stop()
        await rebalance.stop()
        await clients.close()
    }

    package func respond(
        to request: Request, context: BasicRequestContext
    ) async throws -> Response {
        var response: Response
        do { response = try await handle(request, context) } catch {
            let rejection = ConsoleError(error)
            if rejection.status >= 500 {
                log.warning(
                    "Console request failed",
                    metadata: [
                        "request": "\(request.method) \(request.uri.path)",
                        "error": "\(rejection.message)",
                    ])
            }
            response = Response(rejection.body, status: rejection.status)
        }
        for (name, value) in RequestGuard.headers { response.headers[name] = value }
        if request.method == .head { response.body = .init() }
        return response
    }

    private func handle(
        _ request: Request, _ context: BasicRequestContext
    ) async throws -> Response {
        try requestGuard.checkHost(request.head.authority)
        let path = request.uri.path
        guard path != "/" else {
            return Response(status: .found, headers: [.location: "\(prefix)/console"])
        }
        guard path.hasPrefix("/console/api/") else {
            guard request.method == .get || request.method == .head else {
                throw ConsoleError(405, "console pages support only GET and HEAD")
            }
            return try pages.response(path)
        }
        try requestGuard.check(request)
        return try await api.respond(to: request, context: context)
    }
}

extension Response {
    /// Creates a JSON response.
    init(_ value: JSONValue, status: Int = 200) {
        self.init(
            status: .init(code: status),
            headers: [.contentType: "application/json", .cacheControl: "no-store"],
            body: .init(byteBuffer: ByteBuffer(bytes: value.bytes)))
    }
}
