import KafkaText

/// The path under which a reverse proxy exposes the gateway, such as `/kafka`.
package struct PathPrefix: Sendable {
    /// The first segments of the gateway's own routes.
    private static let reserved: Set<Substring> = [
        "brokers", "compatibility", "config", "console", "consumers", "contexts", "mode",
        "openapi.json", "schemas", "subjects", "topics", "v1", "v3",
    ]

    /// The prefix with a leading slash and without a trailing one; empty for none.
    package let text: String

    /// - Throws: a `RESTError` that describes the expected format.
    package init(_ given: String) throws(RESTError) {
        let parts = given.javaTrimmed.split(separator: "/")
        let isValid = parts.allSatisfy { part in
            part != "." && part != ".."
                && part.allSatisfy {
                    $0.isASCII && ($0.isLetter || $0.isNumber || "-._~".contains($0))
                }
        }
        guard isValid else {
            throw RESTError(400, "expected a path such as /kafka, of letters, digits and -._~")
        }
        if let first = parts.first, Self.reserved.contains(first) {
            throw RESTError(400, "the gateway has routes under /\(first); choose another prefix")
        }
        text = parts.map { "/\($0)" }.joined()
    }

    /// Returns a request's path and query without the prefix, or nil if they do not start with it.
    package func removed(from target: String) -> String? {
        guard !text.isEmpty, let rest = target.droppingBytePrefix(text) else { return nil }
        switch rest.utf8.first {
        case nil, UInt8(ascii: "?"): return "/" + rest
        case UInt8(ascii: "/"): return String(rest)
        default: return nil
        }
    }
}
