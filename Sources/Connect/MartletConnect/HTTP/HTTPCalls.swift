import AsyncHTTPClient
import NIOCore
import NIOHTTP1
import NIOSSL

/// An HTTP client with persistent connections.
///
/// Call `close` before releasing the last reference.
public final class HTTPCalls: Sendable {
    /// An HTTP response.
    public struct Answer: Sendable {
        public let status: Int
        public let body: [UInt8]
        private let headers: HTTPHeaders

        init(status: Int, headers: HTTPHeaders, body: [UInt8]) {
            self.status = status
            self.headers = headers
            self.body = body
        }

        /// Returns the first value of a header. The name is case-insensitive.
        public func header(_ name: String) -> String? { headers.first(name: name) }

        /// The body as a string, truncated for use in error messages.
        public var text: String {
            let text = String(decoding: body.prefix(1000), as: UTF8.self)
            return body.count > 1000 ? text + "…" : text
        }
    }

    /// Maximum size of a response body in bytes. No response that connectors need is this large.
    private static let longestAnswer = 64 << 20

    private let client: HTTPClient
    private let readTimeout: TimeAmount

    /// Creates a client without connecting.
    ///
    /// - Throws: `RunFailure` if a key or certificate cannot be read.
    public init(_ options: HTTPOptions) throws {
        var configuration = HTTPClient.Configuration(
            tlsConfiguration: try options.tls?.configuration(),
            redirectConfiguration: .disallow,
            timeout: .init(
                connect: .milliseconds(options.connectTimeout),
                read: .milliseconds(options.readTimeout)),
            proxy: options.proxy?.server)
        configuration.httpVersion = .http1Only
        configuration.connectionPool.idleTimeout = .milliseconds(options.idleTimeout)
        // The caller decides whether to retry.
        configuration.connectionPool.retryConnectionEstablishment = false
        readTimeout = .milliseconds(options.readTimeout)
        client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    }

    /// Sends a request and returns the complete response, regardless of its status.
    ///
    /// - Throws: `RetriableError` if no response arrives; `RunFailure` if the server's certificate
    ///   is not trusted.
    public func send(
        _ method: String, _ url: String, headers: [(String, String)] = [], body: [UInt8] = []
    ) async throws -> Answer {
        var request = HTTPClientRequest(url: url)
        request.method = HTTPMethod(rawValue: method)
        request.headers = HTTPHeaders(headers)
        if !body.isEmpty { request.body = .bytes(ByteBuffer(bytes: body)) }
        do {
            // This timeout also covers waiting for a connection and sending the body.
            let response = try await client.execute(request, timeout: readTimeout * 10)
            let body = try await response.body.collect(upTo: Self.longestAnswer)
            return Answer(
                status: Int(response.status.code), headers: response.headers,
                body: Array(body.readableBytesView))
        } catch {
            try Task.checkCancellation()
            throw Self.failure(error, url)
        }
    }

    /// Closes all connections.
    public func close() async {
        // This fails only if the client is already shut down.
        try? await client.shutdown()
    }

    private static func failure(_ error: any Error, _ url: String) -> any Error {
        let place = url.prefix { $0 != "?" }
        let text = "\(error)"
        let isUntrusted =
            text.contains("CERTIFICATE_VERIFY_FAILED") || text.contains("failedToValidateHostname")
        if isUntrusted {
            return RunFailure(
                "the certificate of \(place) is not trusted, or is of another host: \(text)")
        }
        if let error = error as? HTTPClientError, error.isOfRequest {
            return RunFailure("\(place) cannot be asked: \(error.shortDescription)")
        }
        return RetriableError("no answer from \(place): \(text)")
    }
}

extension HTTPClientError {
    /// Whether the request itself is at fault, so that a retry would fail too.
    fileprivate var isOfRequest: Bool {
        switch self {
        case .invalidURL, .emptyHost, .emptyScheme, .proxyAuthenticationRequired: true
        default: false
        }
    }
}
