import MartletClient
import MartletHTTPClient

/// Queries a node's HTTP listener.
enum MetricsQuery {
    /// The largest response in bytes.
    private static let maxResponseBytes = 1 << 30

    /// Returns the response body of `http://host:port/path`.
    static func text(
        _ address: BrokerAddress, _ path: String
    ) async throws(QueryError) -> String {
        do throws(HTTPFailure) {
            var call = try HTTPCall("GET", url: "http://\(address)\(path)")
            call.maxResponseBytes = maxResponseBytes
            return String(decoding: try await call.send().successfulBody(), as: UTF8.self)
        } catch {
            throw QueryError(reason: "the HTTP request to \(address) failed: \(error)")
        }
    }
}

/// The reason why a query to a node failed.
struct QueryError: Error {
    let reason: String
}
