import Hummingbird
import KafkaSASL
import KafkaTLS
import KafkaText
import Logging
import MartletHTTPServer
import NIOCore
import StreamsCore

/// The target of a request from another instance.
enum QueryPath {
    /// `/states/NAME/TASK`
    case state(String, TaskID)
    /// `/checkpoints/TASK`
    case checkpoint(TaskID)

    init?(_ path: String) {
        let parts = path.split(separator: "/").map { $0.percentDecoded ?? String($0) }
        let numbers = parts.last?.split(separator: "_") ?? []
        guard numbers.count == 2, let part = Int(numbers[0]), let partition = Int32(numbers[1])
        else { return nil }
        let task = TaskID(part: part, partition: partition)
        switch (parts[0], parts.count) {
        case ("states", 3): self = .state(parts[1], task)
        case ("checkpoints", 2): self = .checkpoint(task)
        default: return nil
        }
    }
}

/// Serves other instances' queries on the local state stores.
struct QueryResponder: HTTPResponder {
    let registry: TaskRegistry
    let secret: Secret?

    private static let maxQueryBytes = 1 << 20

    func respond(to request: Request, context: BasicRequestContext) async throws -> Response {
        if let secret {
            let given = request.headers[.authorization] ?? ""
            guard given.isSame(as: "Bearer \(secret.text)") else {
                return Self.errorResponse(
                    .unauthorized, "the bearer token does not match this instance's secret")
            }
        }
        guard request.method == .post, let path = QueryPath(request.uri.path) else {
            return Self.errorResponse(
                .notFound,
                "unknown route; expected POST /states/NAME/TASK or POST /checkpoints/TASK")
        }
        do {
            let body = Array(
                try await request.body.collect(upTo: Self.maxQueryBytes).readableBytesView)
            switch path {
            case .checkpoint(let id): return try checkpointPage(of: id, from: body)
            case .state(let name, let id):
                let staleness = request.uri.queryParameters["behind"].flatMap { Double($0) }
                    .map { $0 >= 0 ? min($0, 1e9) : 0 }
                return try answer(StateQuery(body), in: name, of: id, behind: staleness)
            }
        } catch let error as FormatError {
            return Self.errorResponse(.badRequest, error.description)
        } catch let error as StateStorageError {
            return Self.errorResponse(.notFound, error.description)
        } catch is NIOTooManyBytesError {
            return Self.errorResponse(
                .contentTooLarge,
                "the request body exceeds the limit of \(Self.maxQueryBytes) bytes"
            )
        }
    }

    private func answer(
        _ query: StateQuery, in state: String, of id: TaskID, behind staleness: Double?
    ) throws -> Response {
        guard let task = registry.task(id), task.isFresh(enough: staleness.map { .seconds($0) })
        else {
            let wanted =
                staleness.map { "a replica of task \(id) that is at most \($0) s behind" }
                ?? "task \(id)"
            return Self.errorResponse(.misdirectedRequest, "this instance does not host \(wanted)")
        }
        return Self.response(try task.ask { try $0.answer(query, in: state) }.bytes)
    }

    private func checkpointPage(of id: TaskID, from key: [UInt8]) throws -> Response {
        guard let task = registry.task(id),
            let page = try task.use({ try $0.checkpointPage(from: key) })
        else {
            return Self.errorResponse(
                .misdirectedRequest, "this instance has no on-disk state for task \(id)")
        }
        return Self.response(task.incarnation + page)
    }

    private static func response(_ bytes: [UInt8]) -> Response {
        Response(
            status: .ok, headers: [.contentType: "application/octet-stream"],
            body: .init(byteBuffer: ByteBuffer(bytes: bytes)))
    }

    private static func errorResponse(_ status: HTTPResponse.Status, _ reason: String) -> Response {
        Response(status: status, body: .init(byteBuffer: ByteBuffer(string: reason)))
    }
}

extension String {
    /// Compares in constant time for strings of equal length.
    fileprivate func isSame(as other: String) -> Bool {
        guard utf8.count == other.utf8.count else { return false }
        return zip(utf8, other.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}

extension StreamsApplication {
    /// Starts the query listener, if one is configured.
    ///
    /// - Throws: `invalidSetting` if the port cannot be bound.
    func listen() throws -> HTTPListener? {
        guard let server = settings.server else { return nil }
        let listener: HTTPListener
        do {
            let log = log
            listener = try HTTPListener(
                host: server.interface ?? server.address.host, port: Int(server.address.port),
                QueryResponder(registry: registry, secret: server.secret), logger: log
            ) { request, error in log.error("\(request) failed: \(error.reason)") }
        } catch {
            throw ClientError.invalidSetting(
                key: "application.server", value: "\(server.address)", reason: error.reason)
        }
        peers.own = BrokerAddress(
            host: server.address.host, port: UInt16(clamping: listener.port))
        return listener
    }

    func close(_ listener: HTTPListener?) {
        do { try listener?.close() } catch {
            log.warning("cannot close the query listener: \(error.reason)")
        }
    }
}
