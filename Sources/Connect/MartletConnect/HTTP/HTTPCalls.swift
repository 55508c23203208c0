import MartletHTTPClient
import NIOCore

/// An HTTP client with persistent connections, whose errors tell the worker whether to retry.
///
/// Call `close` before releasing the last reference.
public final class HTTPCalls: Sendable {
    /// An HTTP response.
    public typealias Reply = HTTPReply

    private let pool: HTTPPool

    /// Creates a client without connecting.
    ///
    /// - Throws: `RunFailure` if a key or certificate cannot be read.
    public init(_ options: HTTPOptions) throws {
        pool = HTTPPool(
            connectTimeout: .milliseconds(options.connectTimeout),
            readTimeout: .milliseconds(options.readTimeout),
            idleTimeout: .milliseconds(options.idleTimeout), tls: try options.tls?.context(),
            proxy: options.proxy?.server)
    }

    /// Sends a request and returns the complete response, regardless of its status.
    ///
    /// - Throws: `RetriableError` if no response arrives; `RunFailure` if the request is invalid or
    ///   the server's certificate is not trusted.
    public func send(
        _ method: String, _ url: String, headers: [(String, String)] = [], body: [UInt8] = []
    ) async throws -> Reply {
        do throws(HTTPFailure) {
            return try await pool.send(method, url, headers: headers, body: body)
        } catch {
            try Task.checkCancellation()
            let resource = url.prefix { $0 != "?" }
            switch error.kind {
            case .untrustedCertificate, .invalidRequest:
                throw RunFailure("cannot send a request to \(resource): \(error)")
            default: throw RetriableError("no response from \(resource): \(error)")
            }
        }
    }

    /// Closes all connections.
    public func close() async { pool.close() }
}
