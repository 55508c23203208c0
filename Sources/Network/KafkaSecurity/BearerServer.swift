/// The server side of OAUTHBEARER (RFC 7628). The first message carries the token, which is
/// validated elsewhere.
struct BearerServer: Sendable {
    /// The reason why the token was rejected; set once the client has been sent the error.
    private let reason: String?

    /// The OAUTHBEARER error for a rejected token. It does not reveal the reason to the client.
    static let refusal = Array(#"{"status":"invalid_token"}"#.utf8)

    init(refusal reason: String? = nil) { self.reason = reason }

    func take(_ text: String) throws(SaslRejection) -> SaslServer.Step {
        if let reason { throw .evidence(reason) }
        // The format is `n,a=IDENTITY,` followed by `KEY=VALUE` pairs, each terminated by 0x01, and
        // a final 0x01.
        let parts = text.split(separator: "\u{1}", omittingEmptySubsequences: false)
        let header = parts[0].split(separator: ",", omittingEmptySubsequences: false)
        guard parts.count >= 4, parts.suffix(2).allSatisfy(\.isEmpty), header.count == 3,
            header[0] == "n", header[2].isEmpty, header[1].isEmpty || header[1].hasPrefix("a=")
        else { throw .malformed("it does not have the format of an OAUTHBEARER initial response") }
        let scheme = "auth=bearer "
        guard let pair = parts.first(where: { $0.lowercased().hasPrefix(scheme) }) else {
            throw .malformed("the OAUTHBEARER message has no bearer token")
        }
        let token = pair.dropFirst(scheme.count).drop { $0 == " " }
        guard !token.isEmpty else { throw .malformed("the bearer token is empty") }
        return .check(
            .bearerToken(Secret(String(token)), identity: String(header[1].dropFirst(2))))
    }
}
