import KafkaText

/// The AWS credentials that sign requests.
package struct AWSCredentials: Sendable, Equatable, CustomStringConvertible {
    package let accessKey: String
    let secretKey: String
    /// Set only for temporary credentials.
    package let sessionToken: String?
    /// The expiration in milliseconds since 1970-01-01 UTC, or nil if it is unknown.
    package let expiration: Int64?

    package init(
        accessKey: String, secretKey: String, sessionToken: String? = nil, expiration: Int64? = nil
    ) {
        self.accessKey = accessKey
        self.secretKey = secretKey
        self.sessionToken = sessionToken
        self.expiration = expiration
    }

    /// Parses the JSON response of a container or instance metadata endpoint. Returns nil if it
    /// has no credentials.
    package init?(metadataResponse body: [UInt8]) {
        guard let json = try? JSONValue(parsing: body) else { return nil }
        self.init(tokenField: "Token") { json[$0]?.string }
    }

    /// Parses the XML response to AssumeRole or AssumeRoleWithWebIdentity. Returns nil if it has no
    /// credentials.
    package init?(stsResponse body: [UInt8]) {
        guard let content = XMLContent(body).elements("Credentials", atMost: 1).first else {
            return nil
        }
        self.init(tokenField: "SessionToken") { content.element($0)?.javaTrimmed }
    }

    private init?(tokenField: String, _ field: (String) -> String?) {
        guard let key = field("AccessKeyId"), let secret = field("SecretAccessKey"),
            !key.isEmpty, !secret.isEmpty
        else { return nil }
        var expiration: Int64?
        if let text = field("Expiration") {
            guard let instant = ISOInstant(text, .rfc3339) else { return nil }
            expiration = instant.milliseconds
        }
        self.init(
            accessKey: key, secretKey: secret, sessionToken: field(tokenField),
            expiration: expiration)
    }

    /// The access key ID, without the secrets.
    package var description: String { accessKey }
}
