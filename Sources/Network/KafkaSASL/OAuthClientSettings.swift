import KafkaText

/// The settings for obtaining tokens from an identity provider (KIP-768, KIP-1139).
package struct OAuthClientSettings: Sendable {
    /// How the client proves its identity to the provider.
    package enum Grant: Sendable {
        /// The token is read from the file that the URL names.
        case tokenFile
        /// `client_credentials` with HTTP Basic authentication.
        case clientSecret(id: String, secret: Secret, isURLEncoded: Bool)
        /// `client_credentials` with a JWT (RFC 7523, section 2.2).
        case clientAssertion(id: String?, Assertion)
        /// `jwt-bearer` (RFC 7523, section 2.1).
        case jwtBearer(Assertion)
    }

    /// The source of a JWT assertion.
    package enum Assertion: Sendable {
        case file(String)
        case signed(AssertionTemplate)
    }

    /// The key of the token endpoint's URL.
    package static let urlKey = "sasl.oauthbearer.token.endpoint.url"

    package let url: String
    package let grant: Grant
    package let scope: String?
    /// The login module's options, with `ssl.*` for the provider and `extension_*`.
    package let options: UTF8Dictionary<Secret>
    package let connectTimeoutMs: Int64
    package let readTimeoutMs: Int64
    /// The delay before the first retry of a token request. It doubles with each failure.
    package let retryBackoffMs: Int64
    /// The time after which a token request is no longer retried.
    package let retryBackoffMaxMs: Int64
    package let refresh: TokenRefreshPolicy

    /// - Throws: `SaslSettingError` for a missing or invalid setting.
    init(_ options: UTF8Dictionary<String>, _ values: SaslValues) throws(SaslSettingError) {
        guard let url = values[Self.urlKey] else {
            throw values.error(
                Self.urlKey,
                "OAUTHBEARER requires the identity provider's token endpoint, or a file: URL of a "
                    + "token. Unsecured tokens are not supported")
        }
        self.url = url
        self.options = options.mapValues { Secret($0) }
        grant = try Self.grant(url, options, values)
        scope = values["sasl.oauthbearer.scope"] ?? Self.option("scope", options)
        func milliseconds(_ name: String) throws(SaslSettingError) -> Int64? {
            try values.number("sasl.login.\(name).ms", in: 0...Int64(Int32.max))
        }
        // In Java, zero means no timeout.
        connectTimeoutMs = try milliseconds("connect.timeout").flatMap(Self.positive) ?? 10_000
        readTimeoutMs = try milliseconds("read.timeout").flatMap(Self.positive) ?? 30_000
        retryBackoffMs = try milliseconds("retry.backoff") ?? 100
        retryBackoffMaxMs = try milliseconds("retry.backoff.max") ?? 10_000
        refresh = try TokenRefreshPolicy(values)
    }

    /// The SASL extensions (KIP-342) from the options `extension_NAME`.
    package var extensions: [String: String] {
        var extensions: [String: String] = [:]
        for (name, value) in options.sortedByKey() {
            guard let name = name.droppingBytePrefix("extension_") else { continue }
            extensions[String(name)] = value.text
        }
        return extensions
    }

    private static func positive(_ number: Int64) -> Int64? { number > 0 ? number : nil }

    private static func option(_ name: String, _ options: UTF8Dictionary<String>) -> String? {
        options[name].map(\.javaTrimmed).flatMap { $0.isEmpty ? nil : $0 }
    }

    private static func grant(
        _ url: String, _ options: UTF8Dictionary<String>, _ values: SaslValues
    ) throws(SaslSettingError) -> Grant {
        let prefix = "sasl.oauthbearer."
        let retriever = prefix + "jwt.retriever.class"
        try values.requireBuiltIn(
            retriever,
            ["Default", "ClientCredentials", "JwtBearer", "File"].map {
                "oauthbearer.\($0)JwtRetriever"
            })
        try values.requireBuiltIn(
            prefix + "jwt.validator.class",
            ["Default", "Client", "Broker"].map { "oauthbearer.\($0)JwtValidator" })
        if url.lowercased().hasPrefix("file:") { return .tokenFile }
        func assertion() throws(SaslSettingError) -> Assertion {
            if let path = values[prefix + "assertion.file"] { return .file(path) }
            return .signed(try AssertionTemplate(values))
        }
        if values[retriever]?.hasSuffix(".FileJwtRetriever") == true {
            throw values.error(urlKey, "FileJwtRetriever requires a URL that starts with file:")
        }
        if values[retriever]?.hasSuffix(".JwtBearerJwtRetriever") == true {
            return .jwtBearer(try assertion())
        }
        let client = prefix + "client.credentials.client."
        let id = values[client + "id"] ?? option("clientId", options)
        if (values[prefix + "assertion.file"] ?? values[prefix + "assertion.claim.iss"]) != nil {
            return .clientAssertion(id: id, try assertion())
        }
        guard let id, let secret = values[client + "secret"] ?? option("clientSecret", options)
        else {
            throw values.error(
                client + "id",
                "the token endpoint requires this key and \(client)secret, or the JAAS options "
                    + "clientId and clientSecret")
        }
        return .clientSecret(
            id: id, secret: Secret(secret),
            isURLEncoded: try values.flag(prefix + "header.urlencode"))
    }
}

/// The settings of JWT assertions that the client signs itself (`sasl.oauthbearer.assertion.*`).
package struct AssertionTemplate: Sendable {
    /// The prefix of the keys.
    package static let prefix = "sasl.oauthbearer.assertion."

    /// `RS256` or `ES256`.
    package let algorithm: String
    package let keyFile: String
    package let passphrase: Secret?
    /// A JSON file whose `header` and `payload` override `claims`.
    package let templateFile: String?
    /// The claims `aud`, `iss` and `sub`, as far as they are set.
    package let claims: JSONObject
    package let lifetimeSeconds: Int64
    /// How long before its creation an assertion is valid.
    package let notBeforeSeconds: Int64
    /// Whether each assertion has a unique `jti` claim.
    package let includesID: Bool

    fileprivate init(_ values: SaslValues) throws(SaslSettingError) {
        let prefix = Self.prefix
        algorithm = values[prefix + "algorithm"]?.uppercased() ?? "RS256"
        guard ["RS256", "ES256"].contains(algorithm) else {
            throw values.error(prefix + "algorithm", "expected RS256 or ES256")
        }
        guard let keyFile = values[prefix + "private.key.file"] else {
            throw values.error(
                prefix + "private.key.file", "a JWT assertion requires this key or \(prefix)file")
        }
        self.keyFile = keyFile
        passphrase = values[prefix + "private.key.passphrase"].map { Secret($0) }
        templateFile = values[prefix + "template.file"]
        claims = JSONObject(
            ["aud", "iss", "sub"].compactMap { name in
                values[prefix + "claim." + name].map { (name, JSONValue.string($0)) }
            })
        lifetimeSeconds = try values.number(prefix + "claim.exp.seconds", in: 0...86_400) ?? 300
        notBeforeSeconds = try values.number(prefix + "claim.nbf.seconds", in: 0...3600) ?? 60
        includesID = try values.flag(prefix + "claim.jti.include")
    }
}

/// When a token is replaced before it expires (`sasl.login.refresh.*`).
package struct TokenRefreshPolicy: Sendable {
    private let factor: Double
    private let jitter: Double
    private let minPeriodMs: Int64
    private let bufferMs: Int64

    /// - Throws: `SaslSettingError` for a value that is out of range.
    package init(_ values: SaslValues) throws(SaslSettingError) {
        let prefix = "sasl.login.refresh."
        let seconds: ClosedRange<Int64> = 0...Int64(Int16.max)
        factor = try values.number(prefix + "window.factor", in: 0.0...1.0) ?? 0.8
        jitter = try values.number(prefix + "window.jitter", in: 0.0...1.0) ?? 0.05
        minPeriodMs = 1000 * (try values.number(prefix + "min.period.seconds", in: seconds) ?? 60)
        bufferMs = 1000 * (try values.number(prefix + "buffer.seconds", in: seconds) ?? 300)
    }

    /// Returns the time in ms after which a new token with the given lifetime is replaced.
    ///
    /// - Parameter random: a number from 0 to 1 that selects the jitter.
    package func delayMs(lifetimeMs: Int64, random: Double) -> Int64 {
        let proposed = Int64(Double(lifetimeMs) * min(1, factor + jitter * random))
        guard minPeriodMs + bufferMs <= lifetimeMs else { return proposed }
        return min(max(proposed, minPeriodMs), lifetimeMs - bufferMs)
    }
}
