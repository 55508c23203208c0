import KafkaTLS
import NIOSSL

/// Formats a certificate's subject as Java does (RFC 2253), which is the form that ACLs use:
/// `CN=alice,OU=People,O=Birds`.
enum CertificateSubject {
    /// - Throws: an error if the certificate cannot be parsed.
    static func name(of certificate: NIOSSLCertificate) throws -> String {
        try certificate.parsed().subject.text
    }
}
