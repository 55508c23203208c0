/// The algorithm of a key.
package enum KeyType: Hashable, Sendable {
    case rsa, ec, ed25519
    /// An RSA key that is restricted to PSS signatures (RFC 4055).
    case rsaPSS
    /// Any other algorithm or elliptic curve, with its name.
    case other(String)

    /// P-256, P-384 and P-521.
    private static let curves = ["1.2.840.10045.3.1.7", "1.3.132.0.34", "1.3.132.0.35"]

    /// Reads an `AlgorithmIdentifier`.
    ///
    /// - Throws: `FormatError`.
    init(algorithm: ASN1Value) throws {
        switch try algorithm.child(0).objectID() {
        case "1.2.840.113549.1.1.1": self = .rsa
        case "1.2.840.113549.1.1.10": self = .rsaPSS
        case "1.3.101.112": self = .ed25519
        case "1.3.101.113": self = .other("Ed448")
        case "1.2.840.10040.4.1": self = .other("DSA")
        case "1.2.840.10045.2.1":
            let parameters = try algorithm.child(1)
            let curve = parameters.isConstructed ? "explicit parameters" : try parameters.objectID()
            self = Self.curves.contains(curve) ? .ec : .other("EC with the curve \(curve)")
        case let type: self = .other(type)
        }
    }

    /// Returns the key type of a TLS signature scheme (RFC 8446, 4.2.3), or `nil` if BoringSSL
    /// cannot sign with that scheme.
    package init?(signatureScheme: UInt16) {
        switch signatureScheme {
        case 0x0203, 0x0403, 0x0503, 0x0603: self = .ec
        case 0x0201, 0x0401, 0x0501, 0x0601, 0x0804...0x0806: self = .rsa
        case 0x0807: self = .ed25519
        default: return nil
        }
    }

    /// The name of the algorithm if BoringSSL cannot use such a key in a handshake.
    package var unsupportedName: String? {
        switch self {
        case .rsa, .ec, .ed25519: nil
        case .rsaPSS: "RSASSA-PSS"
        case .other(let name): name
        }
    }
}

/// A hash function in the parameters of a signature or of password-based encryption.
package enum DigestAlgorithm: Sendable {
    case md5, sha1, sha224, sha256, sha384, sha512

    /// The size of a digest in bytes.
    package var size: Int {
        switch self {
        case .md5: 16
        case .sha1: 20
        case .sha224: 28
        case .sha256: 32
        case .sha384: 48
        case .sha512: 64
        }
    }

    /// Reads the `AlgorithmIdentifier` of a hash function or of its HMAC.
    ///
    /// - Throws: `FormatError`.
    init(algorithm: ASN1Value) throws {
        switch try algorithm.child(0).objectID() {
        case "1.3.14.3.2.26", "1.2.840.113549.2.7": self = .sha1
        case "2.16.840.1.101.3.4.2.4", "1.2.840.113549.2.8": self = .sha224
        case "2.16.840.1.101.3.4.2.1", "1.2.840.113549.2.9": self = .sha256
        case "2.16.840.1.101.3.4.2.2", "1.2.840.113549.2.10": self = .sha384
        case "2.16.840.1.101.3.4.2.3", "1.2.840.113549.2.11": self = .sha512
        case let type: throw FormatError.unsupported("the hash or MAC algorithm \(type)")
        }
    }
}

/// The parameters of an RSASSA-PSS signature (RFC 4055, 3.1).
package struct PSSParameters: Sendable {
    package private(set) var digest = DigestAlgorithm.sha1
    /// The hash function of MGF1.
    package private(set) var maskDigest = DigestAlgorithm.sha1
    package private(set) var saltLength = 20

    /// Returns `nil` for another signature algorithm.
    ///
    /// - Throws: `FormatError`.
    package init?(algorithm: ASN1Value) throws {
        guard try algorithm.child(0).objectID() == "1.2.840.113549.1.1.10" else { return nil }
        for field in try algorithm.child(1).children() {
            let value = try field.child(0)
            switch field.tag {
            case 0xA0: digest = try DigestAlgorithm(algorithm: value)
            case 0xA1 where try value.child(0).objectID() == "1.2.840.113549.1.1.8":
                maskDigest = try DigestAlgorithm(algorithm: value.child(1))
            case 0xA2: saltLength = try value.integer()
            case 0xA3 where try value.integer() == 1: break
            default: throw FormatError.malformed
            }
        }
    }
}

/// The algorithm of a certificate's signature.
package enum CertificateSignatureScheme: Sendable {
    case rsa(DigestAlgorithm)
    case pss(PSSParameters)
    case ecdsa(DigestAlgorithm)
    case ed25519

    private static let schemes: [String: Self] = [
        "1.2.840.113549.1.1.5": .rsa(.sha1), "1.3.14.3.2.29": .rsa(.sha1),
        "1.2.840.113549.1.1.14": .rsa(.sha224), "1.2.840.113549.1.1.11": .rsa(.sha256),
        "1.2.840.113549.1.1.12": .rsa(.sha384), "1.2.840.113549.1.1.13": .rsa(.sha512),
        "1.2.840.10045.4.1": .ecdsa(.sha1), "1.2.840.10045.4.3.1": .ecdsa(.sha224),
        "1.2.840.10045.4.3.2": .ecdsa(.sha256), "1.2.840.10045.4.3.3": .ecdsa(.sha384),
        "1.2.840.10045.4.3.4": .ecdsa(.sha512), "1.3.101.112": .ed25519,
    ]

    /// Reads an `AlgorithmIdentifier`.
    ///
    /// - Throws: `FormatError`.
    init(algorithm: ASN1Value) throws {
        let type = try algorithm.child(0).objectID()
        guard
            let scheme = try Self.schemes[type] ?? PSSParameters(algorithm: algorithm).map(Self.pss)
        else { throw FormatError.unsupported("the signature algorithm \(type)") }
        self = scheme
    }
}
