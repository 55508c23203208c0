import Crypto
import KafkaText

/// A hash algorithm, for hashed columns and placeholders. Raw values are Java's names.
package enum MessageDigest: String, CaseIterable, Sendable {
    case md5 = "MD5"
    case sha1 = "SHA-1"
    case sha256 = "SHA-256"
    case sha384 = "SHA-384"
    case sha512 = "SHA-512"
    case sha3Bits256 = "SHA3-256"
    case sha3Bits384 = "SHA3-384"
    case sha3Bits512 = "SHA3-512"

    /// Looks up an algorithm as Java does: in any case, and with aliases such as `SHA256`.
    package init?(javaName: String) {
        let name = javaName.uppercased()
        let aliases: [String: Self] = [
            "SHA": .sha1, "SHA1": .sha1, "SHA256": .sha256, "SHA384": .sha384, "SHA512": .sha512,
        ]
        guard let digest = Self(rawValue: name) ?? aliases[name] else { return nil }
        self = digest
    }

    /// Returns the digest of `bytes`.
    package func digest(of bytes: [UInt8]) -> [UInt8] {
        switch self {
        case .md5: Array(Insecure.MD5.hash(data: bytes))
        case .sha1: Array(Insecure.SHA1.hash(data: bytes))
        case .sha256: Array(SHA256.hash(data: bytes))
        case .sha384: Array(SHA384.hash(data: bytes))
        case .sha512: Array(SHA512.hash(data: bytes))
        case .sha3Bits256: Array(SHA3_256.hash(data: bytes))
        case .sha3Bits384: Array(SHA3_384.hash(data: bytes))
        case .sha3Bits512: Array(SHA3_512.hash(data: bytes))
        }
    }

    /// Returns the digest of `bytes` as lowercase hexadecimal digits.
    package func hexDigits(of bytes: [UInt8]) -> [UInt8] {
        Array(Hex.encode(digest(of: bytes)).utf8)
    }
}
