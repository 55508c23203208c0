import ClientCore
import Hummingbird
import KafkaTLS
import KafkaText
import Logging
import MartletClient
import RESTCore
import RegistryService
import Synchronization

/// Serves the REST API with clients that act on behalf of the caller.
final class RESTService: Sendable {
    let settings: GatewaySettings
    let access: ClientAccess
    let log: Logger
    let users: Users
    /// The memory budget for requests in flight, which the registry and the console share.
    let budget = MemoryBudget()
    let commits: CommitBatcher
    let instances: IdleTable<ConsumerName, ConsumerInstance>
    private let registry: GatewayPart
    /// The Kafka cluster ID, cached after the first lookup.
    private let clusterID = Mutex<String?>(nil)

    init(
        _ settings: GatewaySettings, _ access: ClientAccess, _ registry: GatewayPart, log: Logger
    ) {
        self.registry = registry
        self.settings = settings
        self.access = access
        self.log = log
        users = Users(access, idleTimeout: settings.idleTimeout)
        commits = CommitBatcher(users, log: log)
        instances = IdleTable(timeout: settings.idleTimeout) { await $0.close() }
    }

    /// Returns the encoder and decoder for records with schemas.
    func schemas(_ user: UserClients) async throws -> SchemaRecords {
        if !registry.isShared { try await registry.admit(user, "") }
        return SchemaRecords(registry: try registry.registryResponder(for: user.login))
    }

    func stop() async {
        await instances.closeAll()
        await users.closeAll()
    }

    /// A request in flight.
    struct Call: Sendable {
        var request: RESTRequest
        let http: Request
        let clients: UserClients
        /// The gateway's base URL as the client sees it.
        let base: String
        let memory: MemoryBudget.Reservation

        func admin() throws(ClientError) -> Admin { try clients.admin() }

        /// Reads the body, then verifies the credentials again: they may have been revoked while a
        /// slow client sent it.
        func body(_ limits: BodyLimits) async throws(RESTError) -> [UInt8] {
            let bytes = try await http.readBody(limits, reserving: memory)
            try await clients.authentication.verify()
            return bytes
        }
    }

    func respond(to http: Request) async -> Response {
        var isProxy = false
        var result: RESTResponse
        let memory = budget.reservation()
        do {
            let query = http.uri.queryParameters.map { (String($0.key), String($0.value)) }
            let request = try RESTRequest(
                http.method.rawValue, try http.pathParts(), query.map { (name: $0.0, value: $0.1) })
            isProxy = request.route.isProxy
            result = try await self.handle(request, http, memory)
        } catch {
            let failure = Self.restError(error)
            if failure.status >= 500 {
                log.warning("\(http.method) \(http.uri.path) failed: \(failure.message)")
            }
            result = RESTResponse(failure)
        }
        if isProxy, result.contentType == nil {
            result.contentType = "application/vnd.kafka.v2+json"
        }
        if http.method == .head { result.body = .none }
        var response = result.response
        response.retain(memory)
        return response
    }

    static func restError(_ error: any Error) -> RESTError {
        if let error = error as? RESTError { return error }
        if let error = error as? ClientError { return RESTError(error) }
        return RESTError(500, "Internal error: \(error.reason)")
    }

    /// Authenticates the request before any of its body is read.
    private func handle(
        _ request: RESTRequest, _ http: Request, _ memory: MemoryBudget.Reservation
    ) async throws -> RESTResponse {
        let base =
            "\(settings.address.scheme)://\(http.head.authority ?? "localhost")"
            + settings.pathPrefix
        let operation = request.route.operation
        if operation == .page || operation == .proxy(.root) {
            // The OpenAPI document and `/` need no credentials, but wrong ones are rejected as on
            // every other route.
            if access.authenticatesUsers, let login = try http.login() {
                try await users.acting(for: login) { _ in }
            }
            return RESTResponse(
                operation == .page
                    ? OpenAPI.page(base: base, version: settings.version) : .object([:])
            )
        }
        return try await users.acting(for: try http.login()) { clients in
            var call = Call(
                request: request, http: http, clients: clients, base: base, memory: memory)
            if let body = request.route.body, !body.isStreamed {
                try Self.checkType(http)
                let bytes = try await call.body(BodyLimits(maxBytes: settings.bodyLimit))
                try call.request.read(bytes)
            }
            return try await self.handle(call)
        }
    }

    /// Throws 415 unless the body is JSON.
    static func checkType(_ http: Request) throws(RESTError) {
        guard let type = http.headers[.contentType]?.lowercased() else { return }
        guard type.hasPrefix("application/json") || type.hasPrefix("application/vnd.kafka.") else {
            throw RESTError(415, "HTTP 415 Unsupported Media Type: send application/json")
        }
    }

    private func handle(_ call: Call) async throws -> RESTResponse {
        switch call.request.route.operation {
        case .cluster(let operation): try await cluster(operation, call)
        case .config(let operation, let scope): try await config(operation, scope, call)
        case .acl(let operation): try await acl(operation, call)
        case .topic(let operation): try await topic(operation, call)
        case .group(let operation): try await group(operation, call)
        case .records(let operation): try await records(operation, call)
        case .proxy(let operation): try await proxy(operation, call)
        case .consumer(let operation): try await consumer(operation, call)
        case .page:
            preconditionFailure("the OpenAPI document is served earlier, without Kafka clients")
        }
    }

    // MARK: Cluster

    /// Returns the builder of v3 responses. Throws 404 if the path names a different cluster.
    func resources(_ call: Call) async throws -> Resources {
        let known = clusterID.withLock { $0 }
        let id: String
        if let known { id = known } else { id = try await call.admin().describeCluster().clusterID }
        clusterID.withLock { $0 = id }
        guard !call.request.has("cluster_id") || call.request.name("cluster_id") == id else {
            throw RESTError(
                404,
                "Cluster \(call.request.name("cluster_id")) cannot be found. This gateway serves "
                    + "cluster \(id)"
            )
        }
        return Resources(base: call.base, cluster: id)
    }
}
