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
        let loaded = try NIOSSLCertificate.all(parsed, in: source.name)
        certificates = try zip(loaded, parsed).map { certificate, fields throws(StoreError) in
            guard fields.isAuthority, fields.subject != fields.issuer else { return certificate }
            return try Self.markedAsTrusted(fields, in: source.name)
        }
        nameListSize = parsed.reduce(0) { $0 + 2 + $1.subject.encodedSize }
    }

    /// Loads an intermediate CA in the format of `openssl x509 -addtrust serverAuth`.
    ///
    /// NIOSSL's own verification otherwise ends only at a root.
    private static func markedAsTrusted(
        _ certificate: X509Certificate, in name: String
    ) throws(StoreError) -> NIOSSLCertificate {
        let mark: [UInt8] = [0x30, 12, 0x30, 10, 6, 8, 0x2B, 6, 1, 5, 5, 7, 3, 1]
        let pem = PEM(label: "TRUSTED CERTIFICATE", certificate.encoded + mark, name: name)
        guard let marked = try? NIOSSLCertificate.fromPEMBytes(Array(pem.text.utf8)).first else {
            throw StoreError("a certificate in \(name) cannot be marked as trusted")
        }
        return marked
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
