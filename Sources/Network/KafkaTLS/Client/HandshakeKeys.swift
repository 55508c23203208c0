import CertificateFormats
import Crypto

/// Decrypts the server's records of a TLS 1.3 handshake (RFC 8446, 5.2 and 7.3).
struct HandshakeKeys {
    private let suite: TLS13CipherSuite
    private let key: SymmetricKey
    private let vector: [UInt8]

    /// - Parameter secret: the `server_handshake_traffic_secret`.
    init(_ suite: TLS13CipherSuite, secret: [UInt8]) {
        let digest: DigestAlgorithm = suite == .aes256 ? .sha384 : .sha256
        // One block of HKDF-Expand is enough for these sizes.
        func expand(_ label: String, _ size: UInt8) -> [UInt8] {
            let header: [UInt8] = [0, size, UInt8(label.utf8.count)]
            let block = digest.authenticationCode(of: header + label.utf8 + [0, 1], key: secret)
            return Array(block.prefix(Int(size)))
        }
        self.suite = suite
        key = SymmetricKey(data: expand("tls13 key", suite == .aes128 ? 16 : 32))
        vector = expand("tls13 iv", 12)
    }

    /// Returns the inner plaintext of a record, which includes its header.
    func decrypt(_ record: [UInt8], number: Int) throws -> [UInt8] {
        let counter: [UInt8] = [0, 0, 0, 0] + UInt64(number).bigEndianBytes
        let nonce: [UInt8] = zip(vector, counter).map { $0 ^ $1 }
        let header = Array(record.prefix(5))
        let box = nonce + Array(record.dropFirst(5))
        if suite == .chaCha20 {
            return Array(
                try ChaChaPoly.open(.init(combined: box), using: key, authenticating: header))
        }
        return Array(try AES.GCM.open(.init(combined: box), using: key, authenticating: header))
    }
}
