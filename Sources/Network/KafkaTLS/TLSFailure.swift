import NIOSSL

/// Describes TLS errors for the node's operator.
public enum TLSFailure {
    /// Returns why TLS failed between a client and a listener, or `nil` if the connection simply
    /// closed.
    public static func reason(ofClient error: any Error) -> String? {
        switch error {
        case NIOSSLError.uncleanShutdown: return nil
        case is NIOSSLError, is BoringSSLError: break
        default: return "\(error)"
        }
        let name = name(of: error)
        return clientFaults.first { name.contains($0.name) }?.words ?? name
    }

    /// BoringSSL's error names, or substrings of them, with their explanations.
    private static let clientFaults: [(name: String, words: String)] = [
        (
            "PEER_DID_NOT_RETURN_A_CERTIFICATE",
            "the client shows no certificate, which ssl.client.auth=required asks for"
        ),
        (
            "CERTIFICATE_VERIFY_FAILED",
            "the client's certificate has ended, or nobody in ssl.truststore vouches for it"
        ),
        ("WRONG_VERSION_NUMBER", "the client does not speak TLS: it needs security.protocol=SSL"),
        ("HTTP_REQUEST", "the client speaks HTTP"),
        ("UNSUPPORTED_PROTOCOL", "the client has no TLS version of ssl.enabled.protocols"),
        ("NO_SHARED_CIPHER", "the client has none of ssl.cipher.suites"),
        ("ALERT_UNKNOWN_CA", "the client does not trust this node's certificate"),
        ("ALERT_CERTIFICATE", "the client does not accept this node's certificate"),
        ("EOF during handshake", "the client left before TLS was set up"),
    ]

    /// Returns BoringSSL's name for the error, which appears between the library name and a source
    /// location, or the whole description if there is none.
    public static func name(of error: any Error) -> String {
        let text = "\(error)"
        guard let library = text.firstRange(of: "OPENSSL_internal:") else { return text }
        return String(
            text[library.upperBound...].prefix { $0.isLetter || $0.isNumber || $0 == "_" })
    }
}
