import AsyncHTTPClient
import MartletHTTPClient
import NIOCore
import NIOHTTP1
import NIOSSL

/// An HTTP/1.1 client with a connection pool and proxy support. It follows no redirects and does
/// not retry.
///
/// Call `close` before releasing the last reference.
package final class HTTPPool: Sendable {
    /// An HTTP proxy and its credentials.
    package struct Proxy: Sendable {
        fileprivate let server: HTTPClient.Configuration.Proxy

        /// - Parameter user: `nil` or empty for a proxy without authentication.
        package init(host: String, port: Int, user: String?, password: String?) {
            let credentials = user.flatMap {
                $0.isEmpty
                    ? nil : HTTPClient.Authorization.basic(username: $0, password: password ?? "")
            }
            server = .server(host: host, port: port, authorization: credentials)
        }
    }

    /// The maximum size of a response body; a larger response fails the request.
    private static let maxResponseBytes = 64 << 20

    private let client: HTTPClient
    private let readTimeout: TimeAmount

    /// Creates a client without connecting.
    ///
    /// - Parameters:
    ///   - readTimeout: the maximum time between two parts of a response.
    ///   - tls: `nil` trusts the system's certificate authorities.
    package init(
        connectTimeout: TimeAmount, readTimeout: TimeAmount, idleTimeout: TimeAmount,
        tls: TLSConfiguration?, proxy: Proxy?
    ) {
        var configuration = HTTPClient.Configuration(
            tlsConfiguration: tls, redirectConfiguration: .disallow,
            timeout: .init(connect: connectTimeout, read: readTimeout), proxy: proxy?.server)
        configuration.httpVersion = .http1Only
        configuration.connectionPool.idleTimeout = idleTimeout
        configuration.connectionPool.retryConnectionEstablishment = false
        self.readTimeout = readTimeout
        client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    }

    /// Sends a request and returns the complete response, whatever its status.
    package func send(
        _ method: String, _ url: String, headers: [(String, String)] = [], body: [UInt8] = []
    ) async throws(HTTPFailure) -> HTTPReply {
        var request = HTTPClientRequest(url: url)
        request.method = HTTPMethod(rawValue: method)
        request.headers = HTTPHeaders(headers)
        if !body.isEmpty { request.body = .bytes(ByteBuffer(bytes: body)) }
        do {
            // This timeout also covers waiting for a connection and sending the body.
            let response = try await client.execute(request, timeout: readTimeout * 10)
            let body = try await response.body.collect(upTo: Self.maxResponseBytes)
            return HTTPReply(
                status: response.status, headers: response.headers,
                body: Array(body.readableBytesView))
        } catch { throw Self.failure(error) }
    }

    /// Closes all connections.
    package func close() async {
        // This fails only if the client is already shut down.
        try? await client.shutdown()
    }

    private static func failure(_ error: any Error) -> HTTPFailure {
        if error is NIOTooManyBytesError { return .tooLarge(limit: maxResponseBytes) }
        guard let error = error as? HTTPClientError else { return HTTPFailure(error) }
        return switch error {
        case .invalidURL, .emptyHost, .emptyScheme: .invalidURL
        case .proxyAuthenticationRequired:
            HTTPFailure(.invalidRequest, "the proxy requires a valid user name and password")
        case .remoteConnectionClosed: .closed
        case .connectTimeout, .tlsHandshakeTimeout, .httpProxyHandshakeTimeout,
            .getConnectionFromPoolTimeout:
            HTTPFailure(.timeout, "the connection attempt timed out")
        case .readTimeout, .writeTimeout, .deadlineExceeded:
            HTTPFailure(.timeout, "the request timed out")
        case .cancelled: HTTPFailure(CancellationError())
        default: HTTPFailure(.connection, error.shortDescription)
        }
    }
}
