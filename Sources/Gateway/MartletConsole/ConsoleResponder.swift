import ConnectCore
import ConnectWorker
import Hummingbird
import Logging
import MartletClient
import NIOCore

/// The web console: its page, and the API that the page asks, under `/console`.
///
/// Whoever listens sends it the requests whose paths it `owns`. What is asked and done here is done
/// as the user of the settings, and the cluster decides what that user may.
package final class ConsoleResponder: HTTPResponder {
    /// The maximum size of a request body in bytes.
    package static let maxBodyBytes = ConsoleCall.bodyLimit
    /// The maximum number of JSON values in a request body, which the server has to enforce. It
    /// allows a rebalance plan of 140,000 partitions with three replicas.
    package static let maxBodyValues = 1_000_000

    private let clients: ClusterClients
    private let rebalance: RebalanceRun
    private let guardian: RequestGuard
    private let pages: PageFiles
    private let api: RouterResponder<BasicRequestContext>
    private let log: Logger

    /// - Parameters:
    ///   - settings: how the cluster is reached, and as whom.
    ///   - connect: `http://host:port` of a Connect worker; without one there are no connectors.
    ///   - schemas: what reads data that have schemas; without it they are shown as bytes.
    ///   - hosts: names under which the page may be opened, beside `localhost` and addresses; nil
    ///     for any. A listener that only this machine reaches wants them: another site can have
    ///     its own name lead here (DNS rebinding), and its page be taken for the console's.
    ///   - isAuthenticated: returns false once Kafka rejects the credentials of `settings`.
    /// - Throws: `invalidSetting`. A cluster that cannot be reached is told on the page.
    package init(
        _ settings: NetworkSettings, connect: String? = nil, schemas: SchemaSource? = nil,
        hosts: Set<String>? = nil, isAuthenticated: @escaping @Sendable () async -> Bool = { true },
        logger: Logger
    ) throws(ClientError) {
        var worker: ConnectClient?
        if let connect { worker = try ConnectClient(connect) }
        clients = try ClusterClients(settings, log: logger)
        guardian = RequestGuard(hosts: hosts)
        pages = PageFiles(token: guardian.token)
        log = logger
        let api = ConsoleAPI(
            clients, connect: worker, schemas: schemas, isAuthenticated: isAuthenticated)
        rebalance = api.rebalance
        let router = Router()
        api.addRoutes(to: router.group("console/api"))
        self.api = router.buildResponder()
    }

    /// Whether a path is the console's: all under `/console`, and `/`, which leads there.
    package static func owns(_ path: String) -> Bool {
        path == "/" || path == "/console" || path.hasPrefix("/console/")
    }

    /// Whether a path reaches the Connect worker, which knows no users.
    package static func isForConnectors(_ path: String) -> Bool {
        path.split(separator: "/").dropFirst(2).first?.hasPrefix("connector") == true
            && path.hasPrefix("/console/api/")
    }

    /// Returns the bytes that serving `path` needs in addition to those of the request body: the
    /// fetch buffer of a search or of a record's lookup.
    package func workingMemory(for path: String) -> Int {
        let parts = path.split(separator: "/").dropFirst(2)
        guard parts.first == "topics", let action = parts.dropFirst(2).first else { return 0 }
        let readsRecords = action == "search" || action == "records" && parts.count > 3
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

    /// Ends the connections to the cluster.
    package func close() async {
        await rebalance.stop()
        await clients.close()
    }

    package func respond(
        to request: Request, context: BasicRequestContext
    ) async throws -> Response {
        var response: Response
        do { response = try await answer(request, context) } catch {
            let refusal = ConsoleError(error)
            if refusal.status >= 500 {
                log.warning(
                    "console request failed",
                    metadata: [
                        "request": "\(request.method) \(request.uri.path)",
                        "error": "\(refusal.message)",
                    ])
            }
            response = Response(refusal.body, status: refusal.status)
        }
        for (name, value) in RequestGuard.headers { response.headers[name] = value }
        if request.method == .head { response.body = .init() }
        return response
    }

    private func answer(
        _ request: Request, _ context: BasicRequestContext
    ) async throws -> Response {
        try guardian.checkHost(request.head.authority)
        let path = request.uri.path
        guard path != "/" else {
            return Response(status: .found, headers: [.location: "/console/topics"])
        }
        guard path.hasPrefix("/console/api/") else {
            guard request.method == .get || request.method == .head else {
                throw ConsoleError(405, "pages are read with GET")
            }
            return try pages.response(path)
        }
        try guardian.check(request)
        return try await api.respond(to: request, context: context)
    }
}

extension Response {
    /// A value as JSON.
    init(_ value: ConnectValue, status: Int = 200) {
        self.init(
            status: .init(code: status),
            headers: [.contentType: "application/json", .cacheControl: "no-store"],
            body: .init(byteBuffer: ByteBuffer(bytes: PlainJSON.bytes(value))))
    }
}
