/// Authenticates webhook requests (`auth.*`).
struct WebhookAuthenticator {
    /// The accepted `Authorization` and `X-API-Key` values, one of which must match. If empty, all
    /// requests are allowed.
    private let allowed: [(header: String, value: [UInt8])]

    init(_ settings: WebhookSettings) {
        var allowed: [(header: String, value: [UInt8])] = []
        if !settings.token.text.isEmpty {
            allowed.append(("authorization", Array("Bearer \(settings.token.text)".utf8)))
            allowed.append(("x-api-key", Array(settings.token.text.utf8)))
        }
        if !settings.user.isEmpty {
            let login = String.basic(settings.user, settings.password.text)
            allowed.append(("authorization", Array(login.utf8)))
        }
        self.allowed = allowed
    }

    /// Returns whether a request carries valid credentials, or none are required.
    ///
    /// - Parameter header: returns a header's value, given its lowercase name.
    func allows(_ header: (String) -> String?) -> Bool {
        if allowed.isEmpty { return true }
        return allowed.contains { name, value in
            guard let given = header(name) else { return false }
            return Self.isSame(Array(given.utf8), value)
        }
    }

    /// Compares in constant time, so that timing does not leak the secret.
    private static func isSame(_ given: [UInt8], _ secret: [UInt8]) -> Bool {
        guard given.count == secret.count else { return false }
        return zip(given, secret).reduce(0) { $0 | $1.0 ^ $1.1 } == 0
    }
}
