import KafkaTLS
import NIOHTTP1

/// A complete HTTP response.
public struct HTTPReply: Sendable {
    public let status: Int
    public let body: [UInt8]
    private let headers: HTTPHeaders

    package init(status: HTTPResponseStatus, headers: HTTPHeaders, body: [UInt8]) {
        self.status = Int(status.code)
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

    /// Returns the body of a 2xx response.
    ///
    /// - Throws: `HTTPFailure` for any other status.
    package func successfulBody() throws(HTTPFailure) -> [UInt8] {
        guard (200..<300).contains(status) else {
            throw HTTPFailure(
                .status, "the server responded with \(HTTPResponseStatus(statusCode: status))")
        }
        return body
    }
}

/// The reason why an HTTP request failed. The description does not name the URL.
package struct HTTPFailure: Error, Equatable, CustomStringConvertible {
    package enum Kind {
        /// The request cannot be sent as it is, so a retry would fail too.
        case invalidRequest
        /// The server's certificate is not trusted or does not match its host name.
        case untrustedCertificate
        /// The connection failed or closed before the response was complete.
        case connection
        case timeout
        /// The response is not HTTP, or exceeds the size limit.
        case invalidResponse
        /// The status is not 2xx. Only `HTTPReply.successfulBody` reports this.
        case status
        case cancelled
    }

    package let kind: Kind
    package let description: String

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }

    /// Classifies and describes an error of NIO or NIOSSL.
    package init(_ error: any Error) {
        switch error {
        case let error as HTTPFailure: self = error
        case let error as HTTPConnection.ClosedEarly: self = error.failure
        case is CancellationError: self.init(.cancelled, "the request was cancelled")
        case HTTPParserError.invalidEOFState: self = .closed
        case HTTPParserError.invalidHeaderToken:
            self.init(.invalidResponse, "the URL or a header contains an invalid character")
        case is HTTPParserError, is NIOHTTPDecoderError:
            self.init(.invalidResponse, "the response is not valid HTTP")
        default:
            let isUntrusted = TLSFailure.isUntrustedCertificate(error)
            self.init(isUntrusted ? .untrustedCertificate : .connection, error.reason)
        }
    }

    /// The server closed the connection early.
    package static let closed = HTTPFailure(
        .connection, "the server closed the connection before its response was complete")

    /// The URL cannot be parsed.
    package static let invalidURL = HTTPFailure(
        .invalidRequest,
        "the URL must have the form http://host:port/path or https://host:port/path")

    /// Returns the failure for a response body that exceeds `limit` bytes.
    package static func tooLarge(limit: Int) -> HTTPFailure {
        HTTPFailure(.invalidResponse, "the response is larger than the limit of \(limit) bytes")
    }
}
