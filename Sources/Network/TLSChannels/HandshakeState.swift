internal import CNIOBoringSSL
import Glibc
import NIOSSL

// NIOSSL keeps its BoringSSL objects private, so they are found by reflection (ADR 34). With a
// NIOSSL version that stores them differently, NIOSSL protects the records itself.

extension NIOSSLContext {
    /// Lets a `RecordHandover` obtain the traffic secrets of this context's connections. Call it
    /// before the first connection.
    package func enableRecordHandover() {
        let context = Mirror(reflecting: self).descendant("sslContext") as? OpaquePointer
        guard let context else { return }
        // BoringSSL's C interface exports the secrets only through this callback; none is logged.
        SSL_CTX_set_keylog_callback(context) { ssl, line in
            guard let line, let state = SSL_get_ex_data(ssl, HandshakeState.slot) else { return }
            Unmanaged<HandshakeState>.fromOpaque(state).takeUnretainedValue().capture(line)
        }
    }
}

extension NIOSSLHandler {
    /// The `SSL` of a client or server handler, which is valid as long as the handler.
    var connectionHandle: OpaquePointer? {
        Mirror(reflecting: self).superclassMirror?.descendant("connection", "ssl") as? OpaquePointer
    }
}

/// Observes the handshake that a NIOSSL handler performs, and exports the resulting keys.
final class HandshakeState {
    /// The slot of an `SSL` that points to its state, without retaining it.
    fileprivate static let slot = SSL_get_ex_new_index(0, nil, nil, nil, nil)

    /// The owner of `ssl`.
    let handler: NIOSSLHandler
    private let ssl: OpaquePointer
    private var clientSecret: SecretBytes?
    private var serverSecret: SecretBytes?

    /// Must be called before the handshake starts. Returns `nil` if the `SSL` cannot be found.
    init?(_ handler: NIOSSLHandler) {
        guard let ssl = handler.connectionHandle else { return nil }
        self.handler = handler
        self.ssl = ssl
        let result = SSL_set_ex_data(ssl, Self.slot, Unmanaged.passUnretained(self).toOpaque())
        precondition(result == 1, "BoringSSL is out of memory")
    }

    deinit { SSL_set_ex_data(ssl, Self.slot, nil) }

    var isClient: Bool { SSL_is_server(ssl) == 0 }
    var isComplete: Bool { SSL_in_init(ssl) == 0 }

    /// Whether the connection uses TLS 1.3, is open, and BoringSSL has read nothing beyond the
    /// handshake. In particular, it has then seen no KeyUpdate, so the secrets are current.
    var isExportable: Bool {
        isComplete && SSL_version(ssl) == TLS1_3_VERSION && SSL_get_shutdown(ssl) == 0
            && SSL_has_pending(ssl) == 0 && SSL_get_read_sequence(ssl) == 0
    }

    /// Passes the session tickets, which a server defers until its first write, to NIOSSL's output.
    /// Returns whether that succeeded.
    func releaseTickets() -> Bool {
        defer { ERR_clear_error() }
        return SSL_write(ssl, nil, 0) == 0
    }

    /// Returns the keys of both directions, at most once. BoringSSL must not write afterwards,
    /// because it would reuse a nonce.
    func exportKeys() -> (reading: TrafficKeys, writing: TrafficKeys)? {
        guard isExportable, let clientSecret, let serverSecret,
            let suite = CipherSuite(id: SSL_CIPHER_get_protocol_id(SSL_get_current_cipher(ssl))),
            clientSecret.count == suite.secretBytes, serverSecret.count == suite.secretBytes
        else { return nil }
        self.clientSecret = nil
        self.serverSecret = nil
        let reading = TrafficKeys(
            suite: suite, secret: isClient ? serverSecret : clientSecret, sequence: 0)
        let writing = TrafficKeys(
            suite: suite, secret: isClient ? clientSecret : serverSecret,
            sequence: SSL_get_write_sequence(ssl))
        return (reading, writing)
    }

    /// Keeps the secret of a line `LABEL CLIENT_RANDOM SECRET` if it is a traffic secret.
    fileprivate func capture(_ line: UnsafePointer<CChar>) {
        func has(_ label: String) -> Bool { strncmp(line, label, label.utf8.count) == 0 }
        if has("CLIENT_TRAFFIC_SECRET_0 ") { clientSecret = Self.secret(in: line) }
        if has("SERVER_TRAFFIC_SECRET_0 ") { serverSecret = Self.secret(in: line) }
    }

    /// Decodes the line's last word in place, because a `String` or `Array` could not be wiped.
    private static func secret(in line: UnsafePointer<CChar>) -> SecretBytes? {
        guard let space = strrchr(line, Int32(UInt8(ascii: " "))) else { return nil }
        let digits = space + 1
        let count = strlen(digits)
        guard count.isMultiple(of: 2), count <= 2 * CipherSuite.maxSecretBytes else { return nil }
        let secret = SecretBytes(count: count / 2)
        for index in 0..<count {
            var value: UInt8 = 0
            guard OPENSSL_fromxdigit(&value, Int32(digits[index])) == 1 else { return nil }
            secret.start[index / 2] = secret.start[index / 2] << 4 | value
        }
        return secret
    }
}
