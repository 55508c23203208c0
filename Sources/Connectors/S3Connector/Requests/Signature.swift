import MartletConnect
import Crypto
import KafkaText

/// A request to S3 before it is signed.
struct S3Request {
    let method: String
    /// The host and port, as in the `Host` header.
    let host: String
    /// The path, with a leading slash and without percent-encoding.
    let path: String
    var query: [(name: String, value: String)] = []
    /// The headers, with lowercase names.
    var headers: [(name: String, value: String)] = []
    var body: [UInt8] = []

    /// The percent-encoded path and query.
    var target: String {
        let encoded = PercentEncoding.encode(path, keeping: "/")
        return query.isEmpty ? encoded : "\(encoded)?\(encodedQuery)"
    }

    fileprivate var encodedQuery: String {
        query.map { (PercentEncoding.encode($0.name), PercentEncoding.encode($0.value)) }
            .sorted { $0 < $1 }.map { "\($0)=\($1)" }.joined(separator: "&")
    }
}

/// Signs requests with AWS Signature Version 4.
struct Signature {
    let credentials: Credentials
    let region: String

    /// Returns all headers of the request, including the signature.
    ///
    /// - Parameter now: milliseconds since 1970-01-01 UTC.
    func headers(_ request: S3Request, now: Int64) -> [(String, String)] {
        let time = Self.time(now)
        let day = time.prefix(8)
        let payload = Hex.encode(SHA256.hash(data: request.body))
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
        let scope = "\(day)/\(region)/s3/aws4_request"
        let text = [
            "AWS4-HMAC-SHA256", time, scope,
            Hex.encode(SHA256.hash(data: Array(canonical.joined(separator: "\n").utf8))),
        ].joined(separator: "\n")
        var key = SymmetricKey(data: Array("AWS4\(credentials.secretKey)".utf8))
        for part in [String(day), region, "s3", "aws4_request"] {
            key = SymmetricKey(data: Self.code(part, key))
        }
        let signature = Hex.encode(Self.code(text, key))
        headers.append(
            (
                "authorization",
                "AWS4-HMAC-SHA256 Credential=\(credentials.accessKey)/\(scope),"
                    + "SignedHeaders=\(names),Signature=\(signature)"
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
