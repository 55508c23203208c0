import MartletHTTPClient
import NIOCore
import ObjectStoreCore

/// Sends the HTTP requests of an object store client.
package protocol HTTPTransport: Sendable {
    /// Returns the complete response, whatever its status. Must not follow redirects.
    func send(
        _ method: String, _ url: String, headers: [(String, String)], body: [UInt8]
    ) async throws(HTTPFailure) -> HTTPReply
}

extension HTTPPool: HTTPTransport {}

extension HTTPTransport {
    /// Sends a request, and classifies the lack of a response.
    func response(
        _ method: String, _ url: String, headers: [(String, String)] = [], body: [UInt8] = []
    ) async throws(ObjectStoreError) -> HTTPReply {
        do throws(HTTPFailure) {
            return try await send(method, url, headers: headers, body: body)
        } catch { throw ObjectStoreError(error, url: url) }
    }
}

extension ObjectStoreError {
    /// Classifies the lack of a response.
    init(_ failure: HTTPFailure, url: String) {
        let resource = url.prefix { $0 != "?" }
        switch failure.kind {
        case .untrustedCertificate, .invalidRequest:
            self.init(.rejected, "cannot send a request to \(resource): \(failure)")
        default: self.init(.transient, "no response from \(resource): \(failure)")
        }
    }

    /// Classifies an error response. `request` describes the request in the message.
    package init(_ request: String, _ response: HTTPReply) {
        self.init(
            request, status: response.status, body: response.body,
            region: response.header("x-amz-bucket-region"))
    }
}

/// The transport for container and instance metadata endpoints. They are local to the machine, so
/// it uses no proxy, and a short connection timeout for machines that have none.
struct MetadataTransport: HTTPTransport {
    func send(
        _ method: String, _ url: String, headers: [(String, String)], body: [UInt8]
    ) async throws(HTTPFailure) -> HTTPReply {
        var call = try HTTPCall(method, url: url, headers: headers, body: body)
        call.connectTimeout = .seconds(2)
        return try await call.send()
    }
}
