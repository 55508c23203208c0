import ClientCore
import ConnectWorkerCore
import KafkaTLS
import KafkaText
import MartletClient
import MartletHTTPClient
import NIOCore

/// An HTTP request from one worker to another, sent over a new connection.
struct WorkerRequest: Sendable {
    static let signatureHeader = "X-Connect-Authorization"
    static let algorithmHeader = "X-Connect-Request-Signature-Algorithm"
    static let algorithm = "HmacSHA256"
    /// The headers that a forwarded request keeps.
    static let credentialHeaders = ["Authorization", signatureHeader, algorithmHeader]
    private static let timeout = TimeAmount.seconds(90)
    private static let maxResponseBytes = 16 << 20

    var method: String
    /// `http://HOST:PORT/PATH`, or with `https`.
    var url: String
    var body: [UInt8] = []
    /// The body's signature with the group's session key (KIP-507).
    var signature: [UInt8]?
    /// The credential headers of the request that this one forwards.
    var credentials: [(String, String)] = []

    /// Sends the request and returns the response, regardless of its status.
    ///
    /// - Parameter tls: the trust store and client identity for `https` URLs.
    /// - Throws: the error that prevented a response.
    func send(_ tls: TLSSettings) async throws -> HTTPReply {
        var headers = [("Accept", "application/json")] + credentials
        if !body.isEmpty { headers.append(("Content-Type", "application/json")) }
        if let signature {
            headers.append((Self.signatureHeader, Base64.encode(signature)))
            headers.append((Self.algorithmHeader, Self.algorithm))
        }
        // Parse and reformat the URL's host and port, because workers of earlier releases advertise
        // IPv6 addresses without brackets.
        let start = url.firstRange(of: "://")?.upperBound ?? url.startIndex
        let path = url[start...].drop { $0 != "/" }
        let address = try HTTPListenerAddress(String(url[..<path.startIndex]), of: "listeners")
        var call = try HTTPCall(method, url: address.url + path, headers: headers, body: body)
        call.timeout = Self.timeout
        call.maxResponseBytes = Self.maxResponseBytes
        // Create a TLS context for each request: these requests are rare, and certificate files can
        // change.
        call.tls = try address.isEncrypted ? tls.makeContext() : nil
        do throws(HTTPFailure) { return try await call.send() } catch {
            throw RunFailure("the request to \(url) failed: \(error)")
        }
    }
}
