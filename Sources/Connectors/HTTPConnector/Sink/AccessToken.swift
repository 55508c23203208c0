import KafkaText
import MartletConnect

/// Fetches an OAuth 2 access token with the client credentials grant and caches it until it
/// expires.
actor AccessToken {
    private let settings: HTTPSinkSettings
    private let headers: HeaderList
    private let calls: HTTPCalls
    private var known: (token: String, end: ContinuousClock.Instant)?

    init(_ settings: HTTPSinkSettings, _ headers: HeaderList, _ calls: HTTPCalls) {
        self.settings = settings
        self.headers = headers
        self.calls = calls
    }

    /// Discards the cached token, so that the next request fetches a new one.
    func forget() { known = nil }

    /// Returns the cached access token, or fetches a new one if it has expired.
    ///
    /// - Throws: `RetriableError` if the server is unavailable or rejects the client, which
    ///   `max.retries` limits; `RunFailure` if its response has no token.
    func value() async throws -> String {
        if let known, known.end > .now { return known.token }
        var fields = [("grant_type", "client_credentials"), ("scope", settings.scope)]
        var headers = headers.headers.filter { $0.0.lowercased() != "content-type" }
        headers.append(("Content-Type", "application/x-www-form-urlencoded"))
        if settings.clientMode.lowercased() == "url" {
            fields += [
                ("client_id", settings.clientID), ("client_secret", settings.clientSecret.text),
            ]
        } else {
            headers.append(
                ("Authorization", .basic(settings.clientID, settings.clientSecret.text)))
        }
        let body = fields.map { "\($0)=\(PercentEncoding.encode($1))" }.joined(separator: "&")
        let response = try await calls.send(
            "POST", settings.tokenURL, headers: headers, body: Array(body.utf8))
        let reason =
            "oauth2.token.url=\(settings.tokenURL) responded with status \(response.status)"
        if response.status >= 500 || response.status == 429 { throw RetriableError(reason) }
        guard response.status == 200 else {
            throw RetriableError(
                "\(reason): \(response.text); check oauth2.client.id and oauth2.client.secret")
        }
        let members = PlainJSON.value(response.body)?.map
        guard let token = members?[settings.tokenProperty]?.string else {
            throw RunFailure(
                "the response from oauth2.token.url has no field \(settings.tokenProperty); check "
                    + "oauth2.token.property"
            )
        }
        // Refresh 30 seconds early, so that no request starts with a token that is about to expire.
        let seconds = members?["expires_in"]?.integer ?? 3600
        known = (token, .now + .seconds(max(30, seconds) - 30))
        return token
    }
}

extension String {
    /// Returns the `Authorization` value for basic authentication.
    static func basic(_ user: String, _ password: String) -> String {
        "Basic " + Base64.encode(Array("\(user):\(password)".utf8))
    }
}
