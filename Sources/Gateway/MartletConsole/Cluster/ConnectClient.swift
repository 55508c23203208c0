import KafkaText
import MartletClient
import MartletHTTPClient
import NIOCore

/// A client for a Connect worker's REST API. It opens one connection per request.
struct ConnectClient: Sendable {
    private static let timeout = TimeAmount.seconds(20)
    /// The maximum response size in bytes; larger responses are rejected.
    private static let maxResponseBytes = 32 << 20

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
            throw .invalidSetting(key: "connect", value: url, reason: "expected http://host:port")
        }
        worker = try BrokerAddress.list(String(address), of: "connect")[0]
    }

    /// Sends a request and returns the response body, or null if it is empty.
    ///
    /// - Throws: `ConsoleError` with the worker's message; 503 if the worker does not respond.
    func call(
        _ method: String, _ path: String, _ body: JSONValue? = nil
    ) async throws -> JSONValue {
        let reply: HTTPReply
        do throws(HTTPFailure) {
            var call = try HTTPCall(
                method, url: url + path, headers: [("Content-Type", "application/json")],
                body: body?.bytes ?? [])
            call.timeout = Self.timeout
            call.maxResponseBytes = Self.maxResponseBytes
            reply = try await call.send()
        } catch {
            throw ConsoleError(
                503, "the Connect worker at \(worker) is not responding: \(error)",
                remedy: "Check that it is running and that the gateway can reach its listener.")
        }
        let status = reply.status
        // Avoid 401, which the page would treat as a rejection of its own user's credentials.
        guard status != 401 else {
            throw ConsoleError(
                503, "the Connect worker at \(worker) requires a user and password",
                remedy:
                    "The console sends no credentials. Call the worker's REST API directly: curl "
                    + "-u USER."
            )
        }
        // A proxy may respond with a body that is not JSON.
        let response = (try? JSONValue(parsing: reply.body)) ?? .null
        guard (200..<300).contains(status) else {
            let reason = response["message"]?.string ?? "HTTP status \(status)"
            throw ConsoleError(
                status == 404 ? 404 : status < 500 ? 400 : 503,
                "the Connect worker returned an error: \(reason)"
            )
        }
        return response
    }
}
