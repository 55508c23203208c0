import NIOSSL

/// Classifies and describes TLS errors.
package enum TLSFailure {
    /// Returns why TLS failed between a client and a listener, with the listener's config keys, or
    /// `nil` if the connection simply closed.
    package static func reason(ofClient error: any Error) -> String? {
        guard !error.isConnectionReset else { return nil }
        if let fault = CertificateFault(error) {
            return "the client's certificate " + fault.text(trustStore: "ssl.truststore")
        }
        let name = name(of: error)
        return clientFaults.first { name.contains($0.name) }?.text ?? error.reason
    }

    /// Returns whether the peer's certificate is not trusted or does not match its host name.
    package static func isUntrustedCertificate(_ error: any Error) -> Bool {
        error as? NIOSSLExtraError == .failedToValidateHostname || error is CertificateFault
            || name(of: error) == "CERTIFICATE_VERIFY_FAILED"
    }

    /// Returns BoringSSL's name for the error, which appears between the library name and a source
    /// location, or the whole description if there is none.
    package static func name(of error: any Error) -> String {
        let text = "\(error)"
        guard let library = text.firstRange(of: "OPENSSL_internal:") else { return text }
        return String(
            text[library.upperBound...].prefix { $0.isLetter || $0.isNumber || $0 == "_" })
    }

    /// Describes an error of NIOSSL, on either side of a connection. Returns `nil` for others.
    static func describe(_ error: any Error) -> String? {
        switch error {
        case let error as NIOSSLExtraError:
            return error == .failedToValidateHostname
                ? "the peer's certificate does not match its host name"
                : "the host name or the private key cannot be used with TLS"
        case NIOSSLError.uncleanShutdown: return "the peer closed the connection"
        case NIOSSLError.noSuchFilesystemObject: return "a key or certificate file does not exist"
        case NIOSSLError.failedToLoadCertificate: return "a certificate cannot be loaded"
        case NIOSSLError.failedToLoadPrivateKey:
            return "the private key cannot be loaded, or does not match the certificate"
        case is NIOSSLError, is BoringSSLError, is CertificateFault: break
        default: return nil
        }
        if let fault = CertificateFault(error) {
            return "the peer's certificate " + fault.text(trustStore: "the trust store")
        }
        let name = name(of: error)
        if name.contains("EOF during handshake") {
            return "the peer closed the connection during the TLS handshake"
        }
        guard name != "\(error)" else { return "the TLS session failed" }
        return faults.first { name.contains($0.name) }.map { "\($0.text) (\(name))" }
            ?? "TLS failed with \(name)"
    }

    /// BoringSSL's error names, or substrings of them, with their explanations.
    private static let faults: [(name: String, text: String)] = [
        ("CERTIFICATE_VERIFY_FAILED", "the peer's certificate is expired or not trusted"),
        ("DID_NOT_RETURN_A_CERTIFICATE", "the peer sent no certificate"),
        ("WRONG_VERSION_NUMBER", "the peer does not use TLS"),
        ("UNSUPPORTED_PROTOCOL", "the two sides have no TLS version in common"),
        ("ALERT_PROTOCOL_VERSION", "the two sides have no TLS version in common"),
        ("NO_SHARED_CIPHER", "the two sides have no cipher suite in common"),
        ("HANDSHAKE_FAILURE", "the peer rejected the TLS handshake"),
        (
            "CERTIFICATE_REQUIRED",
            "the peer requires a client certificate from an authority that it trusts"
        ),
        ("ALERT_UNKNOWN_CA", "the peer does not trust the certificate sent to it"),
        ("ALERT_CERTIFICATE", "the peer rejected the certificate sent to it"),
        ("ALERT_BAD_CERTIFICATE", "the peer rejected the certificate sent to it"),
        ("KEY_VALUES_MISMATCH", "the private key does not match the certificate"),
    ]

    /// Explanations of BoringSSL's errors for a failed connection from a client to a listener.
    private static let clientFaults: [(name: String, text: String)] = [
        (
            "PEER_DID_NOT_RETURN_A_CERTIFICATE",
            "the client sent no certificate, but the listener has ssl.client.auth=required. "
                + "Clients withhold a certificate that is not signed by an authority in "
                + "ssl.truststore, and one with an RSASSA-PSS, Ed448 or DSA key, which NIOSSL does "
                + "not support: reissue that for an RSA, EC or Ed25519 key"
        ),
        (
            "WRONG_VERSION_NUMBER",
            "the client does not use TLS: it needs security.protocol=SSL or SASL_SSL"
        ),
        ("HTTP_REQUEST", "the client sent a plain HTTP request"),
        ("UNSUPPORTED_PROTOCOL", "the client supports no TLS version in ssl.enabled.protocols"),
        ("NO_SHARED_CIPHER", "the client supports no cipher suite in ssl.cipher.suites"),
        ("ALERT_UNKNOWN_CA", "the client does not trust this node's certificate"),
        ("ALERT_CERTIFICATE", "the client rejected this node's certificate"),
        ("ALERT_BAD_CERTIFICATE", "the client rejected this node's certificate"),
        ("EOF during handshake", "the client disconnected during the TLS handshake"),
    ]
}
