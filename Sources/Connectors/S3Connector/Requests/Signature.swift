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
        let encoded = path.percentEncoded(keeping: "/")
        return query.isEmpty ? encoded : "\(encoded)?\(encodedQuery)"
    }

    fileprivate var encodedQuery: String {
        query.map { ($0.name.percentEncoded, $0.value.percentEncoded) }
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
        let payload = SHA256.hash(data: request.body).hexadecimal
        var headers = request.headers
        headers += [
            ("host", request.host), ("x-amz-content-sha256", payload), ("x-amz-date", time),
        ]
        if let token = credentials.sessionToken { headers.append(("x-amz-security-token", token)) }
        headers.sort { $0.name < $1.name }
        let names = headers.map(\.name).joined(separator: ";")
        let canonical =
            [request.method, request.path.percentEncoded(keeping: "/"), request.encodedQuery]
            + headers.map { "\($0.name):\($0.value)" } + ["", names, payload]
        let scope = "\(day)/\(region)/s3/aws4_request"
        let text = [
            "AWS4-HMAC-SHA256", time, scope,
            SHA256.hash(data: Array(canonical.joined(separator: "\n").utf8)).hexadecimal,
        ].joined(separator: "\n")
        var key = SymmetricKey(data: Array("AWS4\(credentials.secretKey)".utf8))
        for part in [String(day), region, "s3", "aws4_request"] {
            key = SymmetricKey(data: Self.code(part, key))
        }
        let signature = Self.code(text, key).hexadecimal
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
        let date = CalendarDate(milliseconds: now)
        func two(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
        return "\(date.year)\(two(date.month))\(two(date.day))T"
            + "\(two(date.hour))\(two(date.minute))\(two(date.second))Z"
    }
}

extension Sequence<UInt8> {
    /// The bytes in lowercase hexadecimal.
    fileprivate var hexadecimal: String {
        let digits = Array("0123456789abcdef")
        return String(flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] })
    }
}
