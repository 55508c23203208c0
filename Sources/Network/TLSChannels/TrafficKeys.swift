internal import CNIOBoringSSL
import TLSRecords

/// The algorithms of a TLS 1.3 cipher suite.
struct CipherSuite {
    /// An `EVP_AEAD` and an `EVP_MD`, which are constants of BoringSSL.
    fileprivate let aead: OpaquePointer?
    fileprivate let hash: OpaquePointer?

    /// The size of the largest traffic secret in bytes.
    static let maxSecretBytes = 48

    /// Returns `nil` unless `id` is the number of a supported suite (RFC 8446, B.4).
    init?(id: UInt16) {
        switch id {
        case 0x1301: (aead, hash) = (EVP_aead_aes_128_gcm(), EVP_sha256())
        case 0x1302: (aead, hash) = (EVP_aead_aes_256_gcm(), EVP_sha384())
        case 0x1303: (aead, hash) = (EVP_aead_chacha20_poly1305(), EVP_sha256())
        default: return nil
        }
    }

    /// The size of the suite's traffic secrets in bytes.
    var secretBytes: Int { EVP_MD_size(hash) }
}

/// Key material at a fixed address. It is never copied implicitly, and is wiped when released.
final class SecretBytes {
    let start: UnsafeMutablePointer<UInt8>
    let count: Int

    init(count: Int) {
        self.count = count
        start = .allocate(capacity: count)
        start.initialize(repeating: 0, count: count)
    }

    deinit {
        OPENSSL_cleanse(start, count)
        start.deallocate()
    }
}

/// Protects the records of one direction of a TLS 1.3 connection (RFC 8446, sections 5.2, 5.3, 7.2
/// and 7.3). It owns the sequence number, so that no nonce is used twice with one key.
final class TrafficKeys {
    private static let nonceBytes = 12
    private let suite: CipherSuite
    private var secret: SecretBytes
    /// The initialization vector, followed by the nonce of the current record.
    private let nonces = SecretBytes(count: 2 * TrafficKeys.nonceBytes)
    private var cipher: UnsafeMutablePointer<EVP_AEAD_CTX>?
    /// The number of records protected with the current keys.
    private(set) var sequence: UInt64

    /// - Parameters:
    ///   - secret: a traffic secret of `suite.secretBytes` bytes.
    ///   - sequence: the number of records that have already been protected with it.
    init(suite: CipherSuite, secret: SecretBytes, sequence: UInt64) {
        self.suite = suite
        self.secret = secret
        self.sequence = sequence
        deriveKeys()
    }

    /// BoringSSL wipes the memory that it frees.
    deinit { EVP_AEAD_CTX_free(cipher) }

    /// Switches to the next generation of keys, and wipes the previous one.
    func update() {
        let next = SecretBytes(count: secret.count)
        withExtendedLifetime(next) { expand("traffic upd", to: next.start, count: next.count) }
        secret = next
        sequence = 0
        deriveKeys()
    }

    /// Turns the `count` bytes at `record + RecordFormat.headerBytes` into a record that starts at
    /// `record`, and returns its size, which is `RecordFormat.overheadBytes` larger.
    func seal(_ record: UnsafeMutablePointer<UInt8>, count: Int, type: ContentType) -> Int {
        precondition(count <= RecordFormat.maxContentBytes, "a TLS record is too large")
        let content = record + RecordFormat.headerBytes
        let length = count + 1 + RecordFormat.tagBytes
        record[0] = ContentType.applicationData.rawValue
        record[1] = RecordFormat.versionByte
        record[2] = RecordFormat.versionByte
        record[3] = UInt8(length >> 8)
        record[4] = UInt8(length & 0xFF)
        content[count] = type.rawValue
        var written = 0
        let result = EVP_AEAD_CTX_seal(
            cipher, content, &written, length, nextNonce(), Self.nonceBytes, content, count + 1,
            record, RecordFormat.headerBytes)
        precondition(result == 1 && written == length, "BoringSSL cannot encrypt a TLS record")
        return RecordFormat.headerBytes + length
    }

    /// Decrypts a whole record into `plaintext`, and returns the size of its content, type and
    /// padding. Returns `nil` and zeroes `plaintext` if the record is not authentic.
    func open(_ record: UnsafeRawBufferPointer, into plaintext: UnsafeMutableRawBufferPointer)
        -> Int?
    {
        // The sequence number must not wrap.
        guard sequence < .max, let header = record.baseAddress?.assumingMemoryBound(to: UInt8.self)
        else { return nil }
        var written = 0
        let result = EVP_AEAD_CTX_open(
            cipher, plaintext.baseAddress?.assumingMemoryBound(to: UInt8.self), &written,
            plaintext.count, nextNonce(), Self.nonceBytes, header + RecordFormat.headerBytes,
            record.count - RecordFormat.headerBytes, header, RecordFormat.headerBytes)
        guard result == 1 else {
            // The thread's error queue is shared with the connections that NIOSSL handles.
            ERR_clear_error()
            return nil
        }
        return written
    }

    private func nextNonce() -> UnsafeMutablePointer<UInt8> {
        let vector = nonces.start
        let nonce = vector + Self.nonceBytes
        nonce.update(from: vector, count: Self.nonceBytes)
        for index in 0..<8 {
            nonce[Self.nonceBytes - 1 - index] ^= UInt8(truncatingIfNeeded: sequence >> (8 * index))
        }
        sequence += 1
        return nonce
    }

    private func deriveKeys() {
        let key = SecretBytes(count: EVP_AEAD_key_length(suite.aead))
        withExtendedLifetime(key) {
            expand("key", to: key.start, count: key.count)
            EVP_AEAD_CTX_free(cipher)
            cipher = EVP_AEAD_CTX_new(suite.aead, key.start, key.count, RecordFormat.tagBytes)
        }
        precondition(cipher != nil, "BoringSSL is out of memory")
        expand("iv", to: nonces.start, count: Self.nonceBytes)
    }

    /// Computes HKDF-Expand-Label of the secret with an empty context (RFC 8446, section 7.1).
    private func expand(_ label: String, to output: UnsafeMutablePointer<UInt8>, count: Int) {
        let name = Array("tls13 \(label)".utf8)
        var info: [UInt8] = [0, UInt8(count), UInt8(name.count)]
        info += name
        info.append(0)
        let result = HKDF_expand(
            output, count, suite.hash, secret.start, secret.count, info, info.count)
        precondition(result == 1, "BoringSSL cannot derive a TLS key")
    }
}
