import Crypto
import Foundation
import KafkaText

/// An identity provider's ES256 key, which is generated on creation.
struct TokenSigner {
    private let key = P256.Signing.PrivateKey()

    /// Returns the public key as a JSON Web Key (RFC 7517).
    func webKey(id: String) -> String {
        let point = key.publicKey.rawRepresentation
        return """
            {"kty":"EC","crv":"P-256","alg":"ES256","use":"sig","kid":"\(id)",
            "x":"\(Self.encode(point.prefix(32)))","y":"\(Self.encode(point.suffix(32)))"}
            """
    }

    /// Returns a token that does not name its key.
    func sign(_ claims: some Encodable) throws -> String {
        try Self.token(claims, algorithm: "ES256") { try key.signature(for: $0).rawRepresentation }
    }

    /// Returns a token in compact form (RFC 7515).
    static func token(_ claims: some Encodable, algorithm: String, sign: (Data) throws -> Data)
        throws -> String
    {
        let header = try JSONEncoder().encode(["alg": algorithm, "typ": "JWT"])
        let signed = "\(encode(header)).\(encode(try JSONEncoder().encode(claims)))"
        return "\(signed).\(encode(try sign(Data(signed.utf8))))"
    }

    private static func encode(_ data: Data) -> String {
        Base64.encode(Array(data), as: .urlSafeUnpadded)
    }
}
