import KafkaTLS
import KafkaText
import MartletClient
import MartletHTTPClient
import NIOCore
import RESTCore

/// A client for a Connect worker's REST API. It opens one connection per request.
struct ConnectClient: Sendable {
    private static let timeout = TimeAmount.seconds(20)
    /// The maximum response size in bytes; larger responses are rejected.
    private static let maxResponseBytes = 32 << 20

    private let worker: BrokerAddress
    private let tls: TLSSettings?
    /// The worker's URL, for the commands that the page displays.
    let url: String

    /// - Parameters:
    ///   - url: `http://host:port` or `https://host:port`.
    ///   - tls: the stores for `https`; nil trusts the system's certificate authorities.
    /// - Throws: `invalidSetting` for any other URL, and for unreadable stores.
    init(_ url: String, tls: TLSSettings?) throws(ClientError) {
        let scheme = url.hasPrefix("https://") ? "https://" : "http://"
        let rest = url.dropFirst(scheme.count)
        let address = rest.hasSuffix("/") ? rest.dropLast() : rest
        guard url.hasPrefix(scheme), !address.contains(where: "/,@".contains) else {
            throw .invalidSetting(
                key: "connect", value: URLPasswords.hidden(in: url, of: "url"),
                reason: "expected http://host:port or https://host:port")
        }
        worker = try BrokerAddress.list(String(address), of: "connect")[0]
        self.url = "\(scheme)\(worker)"
        self.tls = scheme == "https://" ? tls : nil
        _ = try tlsContext()
    }

    /// Returns a context with the stores' current contents, so that a new authority takes effect.
    func tlsContext() throws(ClientError) -> ClientTLS? { try tls?.makeContext() }

    /// Returns whether the worker is Martlet's. Apache Kafka's returns all passwords.
    func hidesPasswords() async throws -> Bool {
        try await call("GET", "/")["commit"]?.string?.hasPrefix("martlet") == true
    }

    /// Sends a request and returns the response body, or null if it is empty.
    ///
    /// - Throws: `ConsoleError` with the worker's message; 503 if the worker does not respond.
    func call(
        _ method: String, _ path: String, _ body: JSONValue? = nil
    ) async throws -> JSONValue {
        let context = try tlsContext()
        let reply: HTTPReply
        do throws(HTTPFailure) {
            var call = try HTTPCall(
                method, url: url + path, headers: [("Content-Type", "application/json")],
                body: body?.bytes ?? [])
            call.tls = context
            call.timeout = Self.timeout
            call.maxResponseBytes = Self.maxResponseBytes
            reply = try await call.send()
        } catch {
            throw ConsoleError(
                503, "the Connect worker at \(worker) is not responding: \(error)",
                remedy: "Check that it is running and that the gateway can reach its listener."
                    + (url.hasPrefix("https:")
                        ? " Its authority must be in ssl.truststore.location of --command-config."
                        : ""))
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
