/// The reason why a peer's certificate is rejected.
package enum CertificateFault: UInt32, Error, Sendable {
    case untrusted = 1
    case expired, notYetValid, wrongUsage, weakAlgorithm, issuerNotAuthority, invalidPath
    case malformed, chainTooLong, wrongHostName, nameNotPermitted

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
        }
    }

    /// The file name under which a server's context stores a fault in BoringSSL's error queue, with
    /// the raw value as the line number. NIOSSL passes on nothing else about a failed handshake.
    package static let marker: StaticString = "CertificateFault"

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
