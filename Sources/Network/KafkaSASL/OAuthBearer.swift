/// A bearer token issued by an identity provider.
public struct OAuthToken: Sendable, Equatable {
    /// Usually a JSON web token in its compact form.
    public var token: Secret
    /// SASL extensions that brokers may require (KIP-342), by name.
    public var extensions: [String: String]
    /// Whether `token` is the whole message of the mechanism AWS_MSK_IAM.
    package var isIAMMessage = false

    public init(_ token: String, extensions: [String: String] = [:]) {
        self.token = Secret(token)
        self.extensions = extensions
    }
}

/// The client side of OAUTHBEARER (RFC 7628). The first message carries the token. A server that
/// rejects it sends the reason and waits for the client's acknowledgement before it ends the
/// authentication.
struct OAuthBearerClient: Sendable {
    let token: OAuthToken
    private var rejection: String?

    init(_ token: OAuthToken) { self.token = token }

    func first() throws(SaslError) -> [UInt8] {
        guard !token.token.text.isEmpty, Self.isPrintable(token.token.text) else {
            throw .unusableCredentials(
                "the OAuth token is empty or contains characters other than printable ASCII")
        }
        var message = "n,,\u{1}auth=Bearer \(token.token.text)\u{1}"
        for (name, value) in token.extensions.sorted(by: { $0.key < $1.key }) {
            let isName = !name.isEmpty && name.utf8.allSatisfy { Self.isLetter($0) }
            guard isName, name != "auth", Self.isPrintable(value) else {
                throw .unusableCredentials(
                    "the SASL extension \(name) has an invalid name or value")
            }
            message += "\(name)=\(value)\u{1}"
        }
        return Array((message + "\u{1}").utf8)
    }

    mutating func take(_ challenge: [UInt8]) throws(SaslError) -> SaslClient.Step {
        if let rejection { throw .refused(rejection) }
        guard !challenge.isEmpty else { return .done }
        rejection = String(decoding: challenge.prefix(500), as: UTF8.self)
        return .send([1])
    }

    private static func isPrintable(_ text: String) -> Bool {
        text.utf8.allSatisfy { (0x20...0x7E).contains($0) }
    }
    private static func isLetter(_ character: UInt8) -> Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(character | 0x20)
    }
}
