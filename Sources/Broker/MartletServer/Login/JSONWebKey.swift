import Crypto
import CryptoExtras
import Foundation
import KafkaSecurity
import KafkaText

/// A key of a JSON Web Key Set that verifies signatures (RFC 7517, RFC 7518, RFC 8037).
struct JSONWebKey: @unchecked Sendable {
    // Sendable: immutable, and the libraries' keys may be used concurrently.
    private enum Material {
        case rsa(_RSA.Signing.PublicKey)
        case p256(P256.Signing.PublicKey)
        case p384(P384.Signing.PublicKey)
        case p521(P521.Signing.PublicKey)
        case ed25519(Curve25519.Signing.PublicKey)
        case secret(SymmetricKey)
    }

    private let material: Material
    private let members: JSONObject

    /// Returns `nil` for an encryption key, a key of an unsupported type, and an RSA key below
    /// 2,048 bits. Providers publish such keys in the same set (RFC 7517, section 5).
    init?(_ value: JSONValue) {
        guard let members = value.object, members["use"]?.string ?? "sig" == "sig",
            members["key_ops"]?.array?.contains(.string("verify")) ?? true,
            let material = try? Self.material(members)
        else { return nil }
        self.members = members
        self.material = material
    }

    private static func material(_ members: JSONObject) throws -> Material? {
        func bytes(_ name: String) throws -> [UInt8] {
            guard let text = members[name]?.string, let bytes = Base64.decodeAnyVariant(text) else {
                throw DataError("the key has no valid \(name)")
            }
            return bytes
        }
        // Some providers drop leading zeros of a coordinate, or add one as a sign.
        func point(_ size: Int) throws -> [UInt8] {
            try ["x", "y"].flatMap { name -> [UInt8] in
                let digits = try bytes(name).drop { $0 == 0 }
                return [UInt8](repeating: 0, count: max(0, size - digits.count)) + digits
            }
        }
        switch (members["kty"]?.string, members["crv"]?.string) {
        case ("RSA", _):
            let key = try _RSA.Signing.PublicKey(n: bytes("n"), e: bytes("e"))
            return key.keySizeInBits >= 2048 ? .rsa(key) : nil
        case ("EC", "P-256"): return .p256(try .init(rawRepresentation: point(32)))
        case ("EC", "P-384"): return .p384(try .init(rawRepresentation: point(48)))
        case ("EC", "P-521"): return .p521(try .init(rawRepresentation: point(66)))
        case ("OKP", "Ed25519"): return .ed25519(try .init(rawRepresentation: bytes("x")))
        case ("oct", _): return .secret(SymmetricKey(data: try bytes("k")))
        default: return nil
        }
    }

    /// Returns whether the token's header may refer to this key: its `kid` must be the key's, and
    /// a certificate thumbprint must not contradict the key's.
    func isNamed(by header: JSONObject) -> Bool {
        if let id = header["kid"], id != .null, id != members["kid"] { return false }
        return ["x5t", "x5t#S256"].allSatisfy { name in
            guard let wanted = header[name]?.string, let own = members[name]?.string else {
                return true
            }
            return wanted.hasSameBytes(as: own)
        }
    }

    /// Returns whether this key has signed the token, with any algorithm for its type.
    func verifies(_ token: JSONWebToken) -> Bool {
        let message = token.signedBytes
        let signature = token.signature
        switch (material, token.header["alg"]?.string ?? "") {
        case (.rsa(let key), let algorithm): return Self.verifies(token, key, algorithm)
        case (.p256(let key), "ES256"):
            return (try? P256.Signing.ECDSASignature(rawRepresentation: signature))
                .map { key.isValidSignature($0, for: message) } ?? false
        case (.p384(let key), "ES384"):
            return (try? P384.Signing.ECDSASignature(rawRepresentation: signature))
                .map { key.isValidSignature($0, for: message) } ?? false
        case (.p521(let key), "ES512"):
            return (try? P521.Signing.ECDSASignature(rawRepresentation: signature))
                .map { key.isValidSignature($0, for: message) } ?? false
        case (.ed25519(let key), "EdDSA"): return key.isValidSignature(signature, for: message)
        case (.secret(let key), "HS256"): return Self.verifies(token, key, SHA256.self)
        case (.secret(let key), "HS384"): return Self.verifies(token, key, SHA384.self)
        case (.secret(let key), "HS512"): return Self.verifies(token, key, SHA512.self)
        default: return false
        }
    }

    private static func verifies(
        _ token: JSONWebToken, _ key: _RSA.Signing.PublicKey, _ algorithm: String
    ) -> Bool {
        func verifies<Hash: HashFunction>(_: Hash.Type) -> Bool {
            key.isValidSignature(
                .init(rawRepresentation: token.signature), for: Hash.hash(data: token.signedBytes),
                padding: algorithm.hasPrefix("P") ? .PSS : .insecurePKCS1v1_5)
        }
        return switch algorithm {
        case "RS256", "PS256": verifies(SHA256.self)
        case "RS384", "PS384": verifies(SHA384.self)
        case "RS512", "PS512": verifies(SHA512.self)
        default: false
        }
    }

    private static func verifies<Hash: HashFunction>(
        _ token: JSONWebToken, _ key: SymmetricKey, _: Hash.Type
    ) -> Bool {
        key.bitCount >= 8 * Hash.Digest.byteCount
            && HMAC<Hash>.isValidAuthenticationCode(
                token.signature, authenticating: token.signedBytes, using: key)
    }
}

/// The signing keys of one load of a JSON Web Key Set.
final class JSONWebKeySet: Sendable {
    /// The maximum number of keys with which one token is tried.
    static let attemptLimit = 16

    let keys: [JSONWebKey]

    /// - Throws: `DataError` if the document is not a key set.
    init(parsing document: [UInt8]) throws(DataError) {
        guard let entries = (try? JSONValue(parsing: document))?["keys"]?.array else {
            throw DataError("the document is not a JSON Web Key Set")
        }
        keys = entries.compactMap { JSONWebKey($0) }
    }

    /// Returns whether one of the keys that the token names has signed it.
    func verifies(_ token: JSONWebToken) -> Bool {
        keys.filter { $0.isNamed(by: token.header) }.prefix(Self.attemptLimit)
            .contains { $0.verifies(token) }
    }
}
