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
    /// The copy of `signatureAlgorithm` that is signed.
    private let signedAlgorithm: ASN1Value
    private let validityPeriod: ASN1Value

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
    /// The string that contains the value of each extension, by object identifier.
    private(set) var extensions: [String: ASN1Value] = [:]
    /// Whether an extension is repeated, or is critical and not one that verification processes.
    private(set) var hasUnusableExtension = false

    /// The key usages, the alternative names, and the basic, name and policy constraints.
    private static let processedExtensions = [15, 17, 19, 30, 32, 33, 36, 37, 54].map {
        "2.5.29.\($0)"
    }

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
        signedAlgorithm = fields[1]
        validityPeriod = fields[3]
        guard let extensions = fields[6...].first(where: { $0.tag == 0xA3 }) else { return }
        for item in try extensions.child(0).children() { try addExtension(item) }
    }

    /// Returns the first and the last second of the validity period, since 1970.
    ///
    /// - Throws: `FormatError`.
    package func validity() throws -> (start: Int64, end: Int64) {
        (try validityPeriod.child(0).time(), try validityPeriod.child(1).time())
    }

    /// Returns the algorithm of `signature`.
    ///
    /// - Throws: `FormatError`, also if the certificate names two different ones.
    package func signatureScheme() throws -> CertificateSignatureScheme {
        guard signedAlgorithm.encoded == signatureAlgorithm.encoded else {
            throw FormatError.malformed
        }
        return try CertificateSignatureScheme(algorithm: signatureAlgorithm)
    }

    private mutating func addExtension(_ item: ASN1Value) throws {
        let parts = try item.children()
        guard let type = parts.first, let last = parts.last else { throw FormatError.malformed }
        func value() throws -> ASN1Value { try ASN1Value(last.bytes()) }
        let id = try type.objectID()
        let isCritical = parts.contains { $0.tag == 0x01 && $0.content != [0] }
        if extensions.updateValue(last, forKey: id) != nil
            || (isCritical && !Self.processedExtensions.contains(id))
        {
            hasUnusableExtension = true
        }
        switch id {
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
