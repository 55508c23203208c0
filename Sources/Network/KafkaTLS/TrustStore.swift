internal import CNIOBoringSSL
import CertificateFormats
public import NIOSSL

/// Trusted certificates (`ssl.truststore.*`). As in Java, each is a trust anchor, whether it is a
/// root CA, an intermediate CA or a peer's own certificate.
public struct TrustStore: Sendable {
    public let certificates: [NIOSSLCertificate]
    /// The size of the list of their subjects in a certificate request, in bytes.
    let nameListSize: Int

    /// Loads a trust store. Of a private key's chain, only the key's own certificate is trusted.
    ///
    /// - Parameter password: the password of a PKCS12, JKS or JCEKS store
    ///   (`ssl.truststore.password`).
    public init(_ source: StoreSource, password: String?) throws(StoreError) {
        let parsed = try StoreContents(of: source, password: password).certificates()
        guard !parsed.isEmpty else {
            throw StoreError("there is no valid certificate in \(source.name)")
        }
        certificates = try NIOSSLCertificate.all(parsed, in: source.name)
        nameListSize = parsed.reduce(0) { $0 + 2 + $1.subject.encodedSize }
        // AsyncHTTPClient creates its own contexts, which have no `PeerVerifier`. This mark lets
        // BoringSSL's own verification end at an intermediate CA.
        for (certificate, fields) in zip(certificates, parsed)
        where fields.isAuthority && fields.subject != fields.issuer {
            guard
                X509_add1_trust_object(try certificate.handle(), OBJ_nid2obj(NID_server_auth)) == 1
            else { throw StoreError("a certificate in \(source.name) cannot be marked as trusted") }
        }
    }
}

extension NIOSSLCertificate {
    /// Returns the certificate's parsed fields.
    ///
    /// - Throws: `FormatError`.
    package func parsed() throws -> X509Certificate { try X509Certificate(toDERBytes()) }

    /// Loads the certificates of the store `name` into BoringSSL.
    static func all(
        _ certificates: [X509Certificate], in name: String
    ) throws(StoreError) -> [NIOSSLCertificate] {
        try certificates.map { fields throws(StoreError) in
            guard let loaded = try? NIOSSLCertificate(bytes: fields.encoded, format: .der) else {
                throw StoreError(
                    "the certificate of \(fields.subject.text) in \(name) is not valid DER, which "
                        + "Martlet's TLS library (NIOSSL) requires: remove or reissue it")
            }
            return loaded
        }
    }
}
