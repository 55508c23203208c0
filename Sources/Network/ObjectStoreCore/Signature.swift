import Crypto
import KafkaText

/// A request to an AWS service before it is signed.
package struct AWSRequest: Sendable {
    package let method: String
    /// The host and port, as in the `Host` header.
    let host: String
    /// The path, with a leading slash and without percent-encoding.
    let path: String
    package var query: [(name: String, value: String)] = []
    /// The headers, with lowercase names.
    package var headers: [(name: String, value: String)] = []
    package var body: [UInt8] = []
    /// Whether the signature covers `body`. S3 also accepts requests in which it does not.
    package var signsBody = true

    package init(method: String, host: String, path: String) {
        self.method = method
        self.host = host
        self.path = path
    }

    /// The percent-encoded path and query.
    package var target: String {
        let encoded = PercentEncoding.encode(path, keeping: "/")
        return query.isEmpty ? encoded : "\(encoded)?\(encodedQuery)"
    }

    fileprivate var encodedQuery: String {
        query.map { (PercentEncoding.encode($0.name), PercentEncoding.encode($0.value)) }
            .sorted { $0 < $1 }.map { "\($0)=\($1)" }.joined(separator: "&")
    }
}

/// Signs requests with AWS Signature Version 4.
package struct Signature: Sendable {
    private let credentials: AWSCredentials
    private let region: String
    private let service: String

    /// - Parameter service: the service's signing name, such as `s3` or `sts`.
    package init(credentials: AWSCredentials, region: String, service: String) {
        self.credentials = credentials
        self.region = region
        self.service = service
    }

    /// Returns all headers of the request, including the signature.
    ///
    /// - Parameter now: milliseconds since 1970-01-01 UTC.
    package func headers(_ request: AWSRequest, now: Int64) -> [(String, String)] {
        let time = Self.time(now)
        let day = time.prefix(8)
        let payload =
            request.signsBody ? Hex.encode(SHA256.hash(data: request.body)) : "UNSIGNED-PAYLOAD"
        var headers = request.headers
        headers += [
            ("host", request.host), ("x-amz-content-sha256", payload), ("x-amz-date", time),
        ]
        if let token = credentials.sessionToken { headers.append(("x-amz-security-token", token)) }
        headers.sort { $0.name < $1.name }
        let names = headers.map(\.name).joined(separator: ";")
        let canonical =
            [
                request.method, PercentEncoding.encode(request.path, keeping: "/"),
                request.encodedQuery,
            ]
            + headers.map { "\($0.name):\($0.value)" } + ["", names, payload]
        let scope = "\(day)/\(region)/\(service)/aws4_request"
        let text = [
            "AWS4-HMAC-SHA256", time, scope,
            Hex.encode(SHA256.hash(data: Array(canonical.joined(separator: "\n").utf8))),
        ].joined(separator: "\n")
        var key = SymmetricKey(data: Array("AWS4\(credentials.secretKey)".utf8))
        for part in [String(day), region, service, "aws4_request"] {
            key = SymmetricKey(data: Self.code(part, key))
        }
        let signature = Hex.encode(Self.code(text, key))
        headers.append(
            (
                "authorization",
                "AWS4-HMAC-SHA256 Credential=\(credentials.accessKey)/\(scope), "
                    + "SignedHeaders=\(names), Signature=\(signature)"
            ))
        return headers
    }

    private static func code(_ text: String, _ key: SymmetricKey) -> HMAC<SHA256>.MAC {
        HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: key)
    }

    /// Formats a time as in `20240229T123000Z`.
    private static func time(_ now: Int64) -> String {
        String(ISOInstant(milliseconds: now).text().prefix(19).filter { $0 != "-" && $0 != ":" })
            + "Z"
    }
}
