/// The fields of a certificate that select keys, name principals and limit its use (RFC 5280).
///
/// Unlike swift-certificates, it accepts any key type, signature algorithm and string type. It
/// verifies no signature.
package struct X509Certificate: Sendable {
    /// The certificate in DER.
    package let encoded: [UInt8]
    /// The X.509 version, from 1 to 3.
    package let version: Int
    package let issuer: X500Name
    package let subject: X500Name
    package let keyType: KeyType
    /// The public key, without its algorithm.
    package let publicKey: [UInt8]
    /// The part of the certificate that `signature` covers.
    package let signedBytes: [UInt8]
    /// The `AlgorithmIdentifier` of `signature`.
    package let signatureAlgorithm: ASN1Value
    package let signature: [UInt8]

    /// Whether the basic constraints mark it as a certificate authority.
    package private(set) var isAuthority = false
    /// The first eight bits of the key usage; `nil` without that extension.
    private(set) var keyUsage: UInt8?
    /// The object identifiers of the extended key usage; `nil` without that extension.
    private(set) var extendedKeyUsage: [String]?
    /// The bits of the Netscape certificate type; `nil` without that extension.
    private(set) var netscapeType: UInt8?
    package private(set) var alternativeNames: [AlternativeName] = []
    /// The encoded name constraints; `nil` without that extension.
    private(set) var nameConstraints: [UInt8]?
    private(set) var subjectKeyID: [UInt8]?
    private(set) var authorityKeyID: [UInt8]?

    /// One subject alternative name.
    package struct AlternativeName: Hashable, Sendable, CustomStringConvertible {
        let tag: UInt8
        let value: [UInt8]

        static let dnsTag: UInt8 = 0x82
        static let addressTag: UInt8 = 0x87

        package var description: String {
            guard tag == Self.addressTag else { return String(decoding: value, as: UTF8.self) }
            return value.count == 4
                ? value.map { String($0) }.joined(separator: ".") : "an IPv6 address"
        }
    }

    /// - Throws: `FormatError`.
    package init(_ der: [UInt8]) throws {
        let root = try ASN1Value(der)
        let signed = try root.child(0)
        let hasVersion = try signed.child(0).tag == 0xA0
        let fields = Array(try signed.children().dropFirst(hasVersion ? 1 : 0))
        guard fields.count >= 6 else { throw FormatError.malformed }
        encoded = Array(root.encoded)
        version = hasVersion ? try signed.child(0, 0).integer() + 1 : 1
        issuer = try X500Name(fields[2])
        subject = try X500Name(fields[4])
        keyType = try KeyType(algorithm: fields[5].child(0))
        publicKey = try fields[5].child(1).bits()
        signedBytes = Array(signed.encoded)
        signatureAlgorithm = try root.child(1)
        signature = try root.child(2).bits()
        guard let extensions = fields[6...].first(where: { $0.tag == 0xA3 }) else { return }
        for item in try extensions.child(0).children() { try addExtension(item) }
    }

    private mutating func addExtension(_ item: ASN1Value) throws {
        let parts = try item.children()
        guard let type = parts.first, let last = parts.last else { throw FormatError.malformed }
        func value() throws -> ASN1Value { try ASN1Value(last.bytes()) }
        switch try type.objectID() {
        case "2.5.29.14": subjectKeyID = try value().bytes()
        case "2.5.29.15": keyUsage = try value().bits().first ?? 0
        case "2.5.29.17":
            alternativeNames = try value().children().map {
                AlternativeName(tag: $0.tag, value: Array($0.content))
            }
        case "2.5.29.19":
            isAuthority = try value().children().contains { $0.tag == 0x01 && $0.content != [0] }
        case "2.5.29.30": nameConstraints = try last.bytes()
        case "2.5.29.35": authorityKeyID = try value().children().first { $0.tag == 0x80 }?.bytes()
        case "2.5.29.37": extendedKeyUsage = try value().children().map { try $0.objectID() }
        case "2.16.840.1.113730.1.1": netscapeType = try value().bits().first ?? 0
        default: break
        }
    }
}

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
