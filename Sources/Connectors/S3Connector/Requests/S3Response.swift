import MartletConnect

/// The XML body of an S3 response.
struct S3Response {
    private let text: String

    init(_ body: [UInt8]) { text = String(decoding: body, as: UTF8.self) }

    private init(text: String) { self.text = text }

    /// Returns the content of every element with the given name.
    func elements(_ name: String) -> [S3Response] {
        var found: [S3Response] = []
        var rest = text[...]
        while let start = rest.firstRange(of: "<\(name)>"),
            let end = rest[start.upperBound...].firstRange(of: "</\(name)>")
        {
            found.append(S3Response(text: String(rest[start.upperBound..<end.lowerBound])))
            rest = rest[end.upperBound...]
        }
        return found
    }

    /// Returns the text of the first element with the given name.
    func element(_ name: String) -> String? {
        elements(name).first.map { Self.unescaped($0.text[...]) }
    }

    private static let entities: [Substring: Unicode.Scalar] = [
        "quot": "\"", "apos": "'", "lt": "<", "gt": ">", "amp": "&",
    ]

    /// Decodes XML escapes. Amazon writes named entities; stores written in Go, such as MinIO and
    /// SeaweedFS, write numeric references such as `&#34;`.
    private static func unescaped(_ text: Substring) -> String {
        guard text.utf8.contains(UInt8(ascii: "&")) else { return String(text) }
        return String(text).replacing(/&(#x|#)?([0-9A-Za-z]+);/.matchingSemantics(.unicodeScalar)) {
            match in
            let (whole, prefix, name) = match.output
            let scalar =
                if let prefix {
                    UInt32(name, radix: prefix == "#" ? 10 : 16).flatMap { Unicode.Scalar($0) }
                } else { entities[name] }
            return scalar.map { String($0) } ?? String(whole)
        }
    }

    /// The error code, which may be present even with status 200.
    var errorCode: String? { text.contains("<Error>") ? element("Code") : nil }

    /// Maps a failed response to a retriable or fatal task error.
    ///
    /// - Parameter what: describes the request in the error message.
    static func failure(_ response: HTTPCalls.Reply, _ what: String) -> any Error {
        let found = S3Response(response.body)
        let code = found.errorCode ?? ""
        let reason = "\(what): \(response.status) \(code) \(found.element("Message") ?? "")"
        let passes = [
            "InternalError", "SlowDown", "ServiceUnavailable", "RequestTimeout",
            "OperationAborted", "ExpiredToken", "TokenRefreshRequired", "ThrottlingException",
        ]
        if response.status >= 500 || response.status == 429 || passes.contains(code) {
            return RetriableError(reason)
        }
        switch code {
        case "NoSuchBucket": return RunFailure("\(reason); check s3.bucket.name")
        case "AuthorizationHeaderMalformed", "PermanentRedirect":
            let region =
                found.element("Region") ?? response.header("x-amz-bucket-region") ?? "another"
            return RunFailure("\(reason); the bucket's s3.region is \(region)")
        default: return RunFailure(reason)
        }
    }
}
