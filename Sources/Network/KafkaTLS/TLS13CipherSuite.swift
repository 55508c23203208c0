internal import CNIOBoringSSL
import NIOSSL

/// The TLS 1.3 cipher suites that BoringSSL implements (RFC 8446, B.4), by IANA name.
enum TLS13CipherSuite: String, CaseIterable, Sendable {
    case aes128 = "TLS_AES_128_GCM_SHA256"
    case aes256 = "TLS_AES_256_GCM_SHA384"
    case chaCha20 = "TLS_CHACHA20_POLY1305_SHA256"

    /// The suite's number in the handshake.
    var id: UInt16 {
        switch self {
        case .aes128: 0x1301
        case .aes256: 0x1302
        case .chaCha20: 0x1303
        }
    }
}

extension NIOSSLContext {
    /// Limits TLS 1.3 to `suites`, in order of preference. Call it before the first connection.
    func restrictTLS13(to suites: [TLS13CipherSuite]) throws(StoreError) {
        let ids = suites.map(\.id)
        guard SSL_CTX_set1_tls13_ciphers(try handle(), ids, nil, ids.count) == 1 else {
            throw StoreError(
                "ssl.cipher.suites cannot restrict TLS 1.3 in this build: remove the key, or set "
                    + "ssl.enabled.protocols=TLSv1.2")
        }
    }
}
