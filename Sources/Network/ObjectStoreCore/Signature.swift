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
        let payload =
            request.signsBody ? Hex.encode(SHA256.hash(data: request.body)) : "UNSIGNED-PAYLOAD"
        var headers = request.headers
        headers += [
            ("host", request.host), ("x-amz-content-sha256", payload), ("x-amz-date", time),
        ]
        if let token = credentials.sessionToken { headers.append(("x-amz-security-token", token)) }
        headers.sort { $0.name < $1.name }
        let names = headers.map(\.name).joined(separator: ";")
        let signature = signature(of: request, headers: headers, payload: payload, time: time)
        headers.append(
            (
                "authorization",
                "\(Self.algorithm) Credential=\(credentials.accessKey)/\(scope(time)), "
                    + "SignedHeaders=\(names), Signature=\(signature)"
            ))
        return headers
    }

    /// Returns the request with its signature in the query, as in a presigned URL. The signature
    /// covers the body, and no header but `host`.
    ///
    /// - Parameter now: milliseconds since 1970-01-01 UTC.
    package func presigned(_ request: AWSRequest, validSeconds: Int, now: Int64) -> AWSRequest {
        let time = Self.time(now)
        var signed = request
        signed.query += [
            ("X-Amz-Algorithm", Self.algorithm),
            ("X-Amz-Credential", "\(credentials.accessKey)/\(scope(time))"), ("X-Amz-Date", time),
            ("X-Amz-Expires", "\(validSeconds)"), ("X-Amz-SignedHeaders", "host"),
        ]
        if let token = credentials.sessionToken {
            signed.query.append(("X-Amz-Security-Token", token))
        }
        let payload = Hex.encode(SHA256.hash(data: request.body))
        let signature = signature(
            of: signed, headers: [("host", request.host)], payload: payload, time: time)
        signed.query.append(("X-Amz-Signature", signature))
        return signed
    }

    private static let algorithm = "AWS4-HMAC-SHA256"

    private func scope(_ time: String) -> String {
        "\(time.prefix(8))/\(region)/\(service)/aws4_request"
    }

    /// - Parameter headers: the signed headers, in order of name.
    private func signature(
        of request: AWSRequest, headers: [(name: String, value: String)], payload: String,
        time: String
    ) -> String {
        var canonical = [
            request.method, PercentEncoding.encode(request.path, keeping: "/"),
            request.encodedQuery,
        ]
        canonical += headers.map { "\($0.name):\($0.value)" }
        canonical += ["", headers.map(\.name).joined(separator: ";"), payload]
        let text = [
            Self.algorithm, time, scope(time),
            Hex.encode(SHA256.hash(data: Array(canonical.joined(separator: "\n").utf8))),
        ].joined(separator: "\n")
        var key = SymmetricKey(data: Array("AWS4\(credentials.secretKey)".utf8))
        for part in [String(time.prefix(8)), region, service, "aws4_request"] {
            key = SymmetricKey(data: Self.code(part, key))
        }
        return Hex.encode(Self.code(text, key))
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
