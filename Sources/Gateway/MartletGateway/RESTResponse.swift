import Foundation
import Hummingbird
import KafkaText
import NIOCore
import RESTCore

/// The response to a REST request.
struct RESTResponse: Sendable {
    enum Body: Sendable {
        case none
        case value(JSONValue)
        case bytes([UInt8])
        case stream(ResponseBody)
    }
    var status = 200
    var body = Body.none
    /// Nil for the default content type of the API version.
    var contentType: String?

    /// A response without a body.
    static let done = RESTResponse(status: 204)

    init(status: Int = 200, body: Body = .none, contentType: String? = nil) {
        self.status = status
        self.body = body
        self.contentType = contentType
    }

    init(_ value: JSONValue, status: Int = 200) {
        self.init(status: status, body: .value(value))
    }

    init(_ error: RESTError) { self.init(error.body, status: error.status) }

    var response: Response {
        var headers: HTTPFields = [:]
        let content: ResponseBody
        switch body {
        case .none: return Response(status: .init(code: status))
        case .value(let value):
            content = ResponseBody(byteBuffer: ByteBuffer(bytes: value.bytes))
        case .bytes(let bytes): content = ResponseBody(byteBuffer: ByteBuffer(bytes: bytes))
        case .stream(let stream): content = stream
        }
        headers[.contentType] = contentType ?? "application/json"
        if status == 401 { headers[.wwwAuthenticate] = "Basic realm=\"Kafka\"" }
        if contentType == "text/event-stream" { headers[.cacheControl] = "no-store" }
        return Response(status: .init(code: status), headers: headers, body: content)
    }
}

extension Request {
    /// Returns the request's credentials, if any.
    ///
    /// - Throws: 401 if they are not valid Basic credentials.
    func login() throws(RESTError) -> BasicCredentials? {
        try headers[.authorization].map { header throws(RESTError) in
            try BasicCredentials(header: header)
        }
    }

    /// Returns the percent-decoded path segments.
    ///
    /// - Throws: 400 if a segment cannot be decoded.
    func pathParts() throws(RESTError) -> [String] {
        var parts: [String] = []
        for part in uri.path.split(separator: "/") {
            guard let text = part.percentDecoded else {
                throw RESTError(
                    400, "The path segment '\(part)' is not valid percent-encoded UTF-8")
            }
            parts.append(text)
        }
        return parts
    }
}
