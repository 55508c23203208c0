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
    ///
    /// BoringSSL has a function for this that NIOSSL does not wrap, so the `SSL_CTX` is found by
    /// reflection. A NIOSSL version that stores it differently causes an error, never a weaker
    /// configuration.
    func restrictTLS13(to suites: [TLS13CipherSuite]) throws(StoreError) {
        let ids = suites.map(\.id)
        guard let handle = Mirror(reflecting: self).descendant("sslContext") as? OpaquePointer,
            setTLS13Ciphers(handle, ids, nil, ids.count) == 1
        else {
            throw StoreError(
                "ssl.cipher.suites cannot restrict TLS 1.3 in this build: remove the key, or set "
                    + "ssl.enabled.protocols=TLSv1.2")
        }
    }
}

// NIOSSL does not export its BoringSSL module. Swift and C pass these four word-sized arguments
// and the result in the same registers on x86-64 and AArch64.
@_silgen_name("CNIOBoringSSL_SSL_CTX_set1_tls13_ciphers")
private func setTLS13Ciphers(
    _ context: OpaquePointer, _ ids: UnsafePointer<UInt16>, _ flags: UnsafePointer<UInt32>?,
    _ count: Int
) -> Int32
