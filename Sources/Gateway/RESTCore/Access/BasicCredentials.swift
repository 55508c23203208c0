public import KafkaSecurity
import KafkaText

/// A request's HTTP Basic credentials, with which the gateway authenticates to the cluster.
///
/// User names and passwords are compared by their UTF-8 bytes, as Kafka compares them.
public struct BasicCredentials: Sendable, Hashable {
    public let user: String
    public let password: Secret

    /// - Parameter header: the value of `Authorization`.
    /// - Throws: 401 if it does not contain valid Basic credentials.
    public init(header: String) throws(RESTError) {
        let parts = header.split(separator: " ", maxSplits: 1)
        guard parts.count == 2, parts[0].lowercased() == "basic",
            let bytes = Base64.decode(parts[1].filter { $0 != " " }),
            let colon = bytes.firstIndex(of: .colon),
            let user = String(validating: bytes[..<colon], as: UTF8.self),
            let password = String(validating: bytes[(colon + 1)...], as: UTF8.self)
        else {
            throw RESTError(
                401, 40101,
                "Authentication failed: the Authorization header must be Basic, followed by "
                    + "user:password in Base64"
            )
        }
        self.user = user
        self.password = Secret(password)
    }

    public static func == (a: BasicCredentials, b: BasicCredentials) -> Bool {
        a.user.hasSameBytes(as: b.user) && a.password.text.hasSameBytes(as: b.password.text)
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(UTF8Key(user))
        hasher.combine(UTF8Key(password.text))
    }
}
