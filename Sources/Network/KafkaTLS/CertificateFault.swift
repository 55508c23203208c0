internal import CNIOBoringSSL

/// The reason why a peer's certificate is rejected.
package enum CertificateFault: UInt32, Error, Sendable {
    case untrusted = 1
    case expired, notYetValid, wrongUsage, weakAlgorithm, issuerNotAuthority, invalidPath
    case malformed, chainTooLong, wrongHostName, nameNotPermitted, notVerified

    /// Returns the predicate of a sentence whose subject is the certificate.
    ///
    /// - Parameter trustStore: what to call the trust store, such as its config key.
    package func text(trustStore: String) -> String {
        switch self {
        case .untrusted: "is not signed by an authority in \(trustStore)"
        case .expired: "has expired, or an intermediate certificate has"
        case .notYetValid: "is not valid yet, or an intermediate certificate is not"
        case .wrongUsage: "has a key usage or an extended key usage that does not allow this use"
        case .weakAlgorithm: "depends on MD5 or on an RSA key of fewer than 1024 bits"
        case .issuerNotAuthority: "is signed by a certificate that is not a CA certificate"
        case .invalidPath:
            "has a chain that violates a path length or policy constraint, or that has an "
                + "unknown critical extension"
        case .malformed: "cannot be parsed"
        case .chainTooLong: "has a chain of more than \(PeerVerifier.maxChainLength) certificates"
        case .wrongHostName: "does not match its host name"
        case .nameNotPermitted: "is for a name that the name constraints of its CA do not permit"
        case .notVerified:
            "was not verified, because NIOSSL skipped Martlet's checks: build on Linux with the "
                + "NIOSSL version that Martlet's Package.swift names"
        }
    }

    /// Classifies an `X509_V_ERR_*` code.
    init(verifyError code: Int32) {
        switch code {
        case X509_V_ERR_CERT_HAS_EXPIRED: self = .expired
        case X509_V_ERR_CERT_NOT_YET_VALID: self = .notYetValid
        case X509_V_ERR_INVALID_PURPOSE: self = .wrongUsage
        case X509_V_ERR_INVALID_CA: self = .issuerNotAuthority
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
            X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT, X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN,
            X509_V_ERR_CERT_SIGNATURE_FAILURE, X509_V_ERR_UNABLE_TO_DECODE_ISSUER_PUBLIC_KEY:
            self = .untrusted
        default: self = .invalidPath
        }
    }

    /// The `X509_V_ERR_*` code, from which BoringSSL selects the alert for the peer.
    var verifyError: Int32 {
        switch self {
        case .untrusted: X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY
        case .expired: X509_V_ERR_CERT_HAS_EXPIRED
        default: X509_V_ERR_CERT_REJECTED
        }
    }

    // NIOSSL passes on nothing about a failed handshake but BoringSSL's error queue. The fault is
    // stored there as the line number of an entry with this file name.
    private static let marker: StaticString = "CertificateFault"

    /// Replaces the errors of the current handshake with this fault.
    func report() {
        ERR_clear_error()
        let file = UnsafeRawPointer(Self.marker.utf8Start).assumingMemoryBound(to: CChar.self)
        ERR_put_error(Int32(ERR_LIB_SSL), 0, SSL_R_CERTIFICATE_VERIFY_FAILED, file, rawValue)
    }

    /// Returns the fault that made a handshake fail with `error`, or `nil` for another cause.
    package init?(_ error: any Error) {
        if let fault = error as? CertificateFault {
            self = fault
            return
        }
        let text = "\(error)"
        guard let marker = text.firstRange(of: " at \(Self.marker):"),
            let code = UInt32(text[marker.upperBound...].prefix(while: \.isNumber))
        else { return nil }
        self.init(rawValue: code)
    }
}
