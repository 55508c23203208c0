import KafkaText
import NIOSSL
import SwiftASN1
import X509

/// Formats a certificate's subject as Java does (RFC 2253), which is the form that ACLs use:
/// `CN=alice,OU=People,O=Birds`.
enum CertificateSubject {
    /// - Throws: an error if the certificate cannot be parsed.
    static func name(of certificate: NIOSSLCertificate) throws -> String {
        try name(of: Certificate(derEncoded: certificate.toDERBytes()).subject)
    }

    static func name(of subject: DistinguishedName) throws -> String {
        try subject.reversed().map { part in
            try part.map(text).joined(separator: "+")
        }.joined(separator: ",")
    }

    private static let keywords: [ASN1ObjectIdentifier: String] = [
        .RDNAttributeType.commonName: "CN", .RDNAttributeType.countryName: "C",
        .RDNAttributeType.localityName: "L", .RDNAttributeType.stateOrProvinceName: "ST",
        .RDNAttributeType.organizationName: "O", .RDNAttributeType.organizationalUnitName: "OU",
        .RDNAttributeType.streetAddress: "STREET", .RDNAttributeType.domainComponent: "DC",
        [0, 9, 2342, 19_200_300, 100, 1, 1]: "UID",
    ]

    private static func text(_ attribute: RelativeDistinguishedName.Attribute) throws -> String {
        guard let keyword = keywords[attribute.type], let value = String(attribute.value) else {
            var value = DER.Serializer()
            try value.serialize(ASN1Any(attribute.value))
            let type = attribute.type.oidComponents.map { "\($0)" }.joined(separator: ".")
            return "\(type)=#\(Hex.encode(value.serializedBytes))"
        }
        return "\(keyword)=\(escaped(value))"
    }

    /// Escapes special characters, and leading and trailing spaces, with a backslash.
    private static func escaped(_ value: String) -> String {
        // Iterate over Unicode scalars, because a comma followed by a combining mark forms one
        // `Character`, and must still be escaped.
        let scalars = Array(value.unicodeScalars)
        let first = scalars.firstIndex { $0 != " " } ?? scalars.count
        let last = scalars.lastIndex { $0 != " " } ?? -1
        var text = String.UnicodeScalarView()
        for (index, scalar) in scalars.enumerated() {
            if index < first || index > last || ",=+<>#;\"\\".unicodeScalars.contains(scalar) {
                text.append("\\")
            }
            text.append(scalar)
        }
        return String(text)
    }
}
