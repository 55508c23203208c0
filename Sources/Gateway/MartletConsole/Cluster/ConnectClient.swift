import AsyncHTTPClient
import ConnectCore
import ConnectWorkerCore
import MartletClient
import NIOCore
import NIOHTTP1

/// A client for a Connect worker's REST API. It opens one connection per request.
struct ConnectClient: Sendable {
    private static let patience = TimeAmount.seconds(20)
    /// The maximum response size in bytes; larger responses are rejected.
    private static let mostBytes = 32 << 20

    private let worker: BrokerAddress

    /// The worker's URL, for the commands that the page displays.
    var url: String { "http://\(worker)" }

    /// - Parameter url: `http://host:port`.
    /// - Throws: `invalidSetting` for anything else.
    init(_ url: String) throws(ClientError) {
        let scheme = "http://"
        let rest = url.dropFirst(scheme.count)
        let address = rest.hasSuffix("/") ? rest.dropLast() : rest
        guard url.hasPrefix(scheme), !address.contains("/"), !address.contains(",") else {
            throw .invalidSetting(key: "connect", value: url, reason: "give http://host:port")
        }
        worker = try BrokerAddress.list(String(address), of: "connect")[0]
    }

    /// Sends a request and returns the response body, or null if it is empty.
    ///
    /// - Throws: `ConsoleError` with the worker's message; 503 if the worker does not respond.
    func call(
        _ method: HTTPMethod, _ path: String, _ body: ConnectValue? = nil
    ) async throws -> ConnectValue {
        let (status, bytes): (UInt, [UInt8])
        do { (status, bytes) = try await exchange(method, path, body) } catch {
            throw ConsoleError(
                503, "the Connect worker at \(worker) does not answer: \(error)",
                remedy: "See whether it runs, and whether its listener can be reached from here.")
        }
        // Avoid 401, which the page would treat as a rejection of its own user's credentials.
        guard status != 401 else {
            throw ConsoleError(
                503, "the Connect worker at \(worker) requires a user and password",
                remedy: "The console sends none. Call the worker's REST API directly: curl -u USER."
            )
        }
        let answer = PlainJSON.value(bytes) ?? .null
        guard (200..<300).contains(status) else {
            let reason = answer.map?["message"]?.string ?? "it answered \(status)"
            throw ConsoleError(
                status == 404 ? 404 : status < 500 ? 400 : 503, "the Connect worker says: \(reason)"
            )
        }
        return answer
    }

    private func exchange(
        _ method: HTTPMethod, _ path: String, _ body: ConnectValue?
    ) async throws -> (status: UInt, body: [UInt8]) {
        var request = HTTPClientRequest(url: url + path)
        request.method = method
        request.headers.add(name: "Content-Type", value: "application/json")
        request.body = body.map { .bytes(ByteBuffer(bytes: PlainJSON.bytes($0))) }
        var configuration = HTTPClient.Configuration(
            redirectConfiguration: .disallow, timeout: .init(read: Self.patience))
        // A user is waiting, so report an unreachable worker immediately.
        configuration.connectionPool.retryConnectionEstablishment = false
        return try await HTTPClient.withHTTPClient(configuration: configuration) { client in
            let answer = try await client.execute(request, timeout: Self.patience)
            let body = try await answer.body.collect(upTo: Self.mostBytes)
            return (answer.status.code, Array(body.readableBytesView))
        }
    }
}
