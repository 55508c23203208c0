import CMartletSuites
import NIOSSL

/// The TLS 1.3 cipher suites that BoringSSL implements (RFC 8446, B.4), by IANA name.
package enum TLS13CipherSuite: String, CaseIterable, Sendable {
    case aes128 = "TLS_AES_128_GCM_SHA256"
    case aes256 = "TLS_AES_256_GCM_SHA384"
    case chaCha20 = "TLS_CHACHA20_POLY1305_SHA256"

    /// The suite's number in the handshake.
    package var id: UInt16 {
        switch self {
        case .aes128: 0x1301
        case .aes256: 0x1302
        case .chaCha20: 0x1303
        }
    }
}

extension NIOSSLContext {
    /// Limits TLS 1.3 to `suites`, in order of preference. Call it before the first connection.
    ///
    /// This is the libraries' only use of NIOSSL's internals, for lack of a setting (ADR 30).
    package func restrictTLS13(to suites: [TLS13CipherSuite]) throws(StoreError) {
        guard let context = Mirror(reflecting: self).descendant("sslContext") as? OpaquePointer,
            ms_set_tls13_suites(UnsafeMutableRawPointer(context), suites.map(\.id), suites.count)
        else {
            throw StoreError(
                "ssl.cipher.suites cannot restrict TLS 1.3 in this build: remove the key, or set "
                    + "ssl.enabled.protocols=TLSv1.2")
        }
    }
}
