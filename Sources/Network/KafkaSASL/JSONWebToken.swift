import KafkaText

/// A signed JSON Web Token in compact form (RFC 7515, RFC 7519). Parsing verifies nothing.
package struct JSONWebToken: Sendable {
    /// The maximum size of a token in bytes, which is that of a SASL message by default.
    package static let sizeLimit = 524_288
    /// The maximum nesting of arrays and objects in the header and the claims.
    package static let depthLimit = 64

    package let header: JSONObject
    package let claims: JSONObject
    /// The bytes that the signature covers.
    package let signedBytes: [UInt8]
    package let signature: [UInt8]

    /// Parses a token, or returns `nil` if it is malformed or exceeds a limit.
    package init?(_ text: String) {
        guard text.utf8.count <= Self.sizeLimit else { return nil }
        let parts = text.splitScalars(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, let header = Self.object(parts[0]),
            let claims = Self.object(parts[1]), let signature = Base64.decodeAnyVariant(parts[2])
        else { return nil }
        self.header = header
        self.claims = claims
        self.signature = signature
        signedBytes = Array(parts[0].utf8) + [UInt8(ascii: ".")] + Array(parts[1].utf8)
    }

    /// Returns a time claim in whole seconds since 1970; `nil` if it is absent, is not a number, or
    /// does not fit in 64 bits as milliseconds.
    package func seconds(_ claim: String) -> Int64? {
        guard let value = claims[claim]?.double, abs(value) < Double(Int64.max / 1000) else {
            return nil
        }
        return Int64(value)
    }

    /// Parses an object. A duplicate name is an error, because parsers disagree on its value.
    private static func object(_ part: Substring) -> JSONObject? {
        guard let bytes = Base64.decodeAnyVariant(part), let written = countMembers(in: bytes),
            let value = try? JSONValue(parsing: bytes), countMembers(of: value) == written
        else { return nil }
        return value.object
    }

    /// Counts the colons outside of strings. Returns `nil` beyond `depthLimit`.
    private static func countMembers(in bytes: [UInt8]) -> Int? {
        var count = 0
        var depth = 0
        var isInString = false
        var isEscaped = false
        for byte in bytes {
            switch Unicode.Scalar(byte) {
            case _ where isEscaped: isEscaped = false
            case "\\": isEscaped = true
            case "\"": isInString.toggle()
            case _ where isInString: break
            case ":": count += 1
            case "[", "{": depth += 1
            case "]", "}": depth -= 1
            default: break
            }
            if depth > depthLimit { return nil }
        }
        return count
    }

    private static func countMembers(of value: JSONValue) -> Int {
        switch value {
        case .array(let elements): elements.reduce(0) { $0 + countMembers(of: $1) }
        case .object(let object): object.members.reduce(0) { $0 + 1 + countMembers(of: $1.value) }
        default: 0
        }
    }
}
