import CertificateFormats
import CryptoExtras

/// The error of a failed decryption or integrity check.
struct WrongPassword: Error {}

/// The password of a store or of a private key.
struct StorePassword {
    private let text: String

    init(_ text: String) { self.text = text }

    private var utf16: [UInt8] { text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] } }

    /// The encodings for PKCS12's key derivation. Programs encode an empty password in two ways.
    private var pkcs12Encodings: [[UInt8]] { text.isEmpty ? [[0, 0], []] : [utf16 + [0, 0]] }

    // MARK: Integrity

    /// Returns whether the digest at the end of a JKS or JCEKS store is valid.
    func verifies(javaStore bytes: [UInt8]) -> Bool {
        let input = utf16 + Array("Mighty Aphrodite".utf8) + bytes.dropLast(20)
        return DigestAlgorithm.sha1.hash(input).elementsEqual(bytes.suffix(20))
    }

    /// Returns whether the store's MAC is valid, or absent.
    func verifies(_ store: PKCS12Store) -> Bool {
        guard let mac = store.mac else { return true }
        return pkcs12Encodings.contains { password in
            let derivation = PKCS12Derivation(
                digest: mac.digest, password: password, salt: mac.salt, iterations: mac.iterations)
            let key = derivation.bytes(.macKey, count: mac.digest.size)
            return mac.digest.authenticationCode(of: store.contents, key: key) == mac.value
        }
    }

    // MARK: Decryption

    /// Returns a private key in PKCS #8 format.
    ///
    /// - Throws: `WrongPassword`.
    func decrypt(_ key: StoreEntry.Key) throws -> [UInt8] {
        switch key {
        case .plain(let bytes): bytes
        case .encrypted(let encrypted): try decrypt(encrypted)
        case .jks(let bytes): try decrypt(jksKey: bytes)
        }
    }

    /// JKS XORs the key with a stream of SHA-1 digests, each computed from the password and the
    /// previous digest, starting from a salt. A trailing digest verifies the result.
    private func decrypt(jksKey bytes: [UInt8]) throws -> [UInt8] {
        let size = 20
        let password = utf16
        var digest = Array(bytes.prefix(size))
        var plain = Array(bytes.dropFirst(size).dropLast(size))
        for index in plain.indices {
            if index % size == 0 { digest = DigestAlgorithm.sha1.hash(password + digest) }
            plain[index] ^= digest[index % size]
        }
        guard DigestAlgorithm.sha1.hash(password + plain).elementsEqual(bytes.suffix(size)) else {
            throw WrongPassword()
        }
        return plain
    }

    /// Returns the plaintext, which is one ASN.1 sequence.
    ///
    /// - Throws: `WrongPassword`.
    func decrypt(_ encrypted: PasswordEncrypted) throws -> [UInt8] {
        for secret in try secrets(for: encrypted) {
            // The padding alone accepts one wrong password in 256, and RC4 has none.
            if let plain = encrypted.cipher.decrypt(encrypted.data, secret: secret),
                let value = try? ASN1Value(plain), value.tag == 0x30,
                value.encoded.count == plain.count
            {
                return plain
            }
        }
        throw WrongPassword()
    }

    /// Returns the candidates for the key followed by the initialization vector.
    private func secrets(for encrypted: PasswordEncrypted) throws -> [[UInt8]] {
        let salt = encrypted.salt
        let iterations = encrypted.iterations
        let keySize = encrypted.cipher.keySize
        switch encrypted.derivation {
        case .pkcs12:
            let vectorSize = encrypted.cipher.vectorSize
            return pkcs12Encodings.map {
                let derivation = PKCS12Derivation(
                    digest: .sha1, password: $0, salt: salt, iterations: iterations)
                return derivation.bytes(.key, count: keySize)
                    + derivation.bytes(.vector, count: vectorSize)
            }
        case .pbkdf1:
            return [DigestAlgorithm.md5.hash(Array(text.utf8) + salt, iterations: iterations)]
        case .pbkdf2(let digest, let vector):
            let key = try KDF.Insecure.PBKDF2.deriveKey(
                from: Array(text.utf8), salt: salt, using: digest.forPBKDF2,
                outputByteCount: keySize, unsafeUncheckedRounds: iterations)
            return [key.withUnsafeBytes { Array($0) } + vector]
        case .jceks:
            let password = Array(text.utf8)
            var halves = [Array(salt.prefix(4)), Array(salt.dropFirst(4))]
            if halves[0] == halves[1] { halves[0].reverse() }
            let digests = halves.map { half in
                (0..<iterations).reduce(half) { last, _ in
                    DigestAlgorithm.md5.hash(last + password)
                }
            }
            return [digests[0] + digests[1]]
        }
    }
}

/// The key derivation function of PKCS12 (RFC 7292, B.2).
private struct PKCS12Derivation {
    enum Purpose: UInt8 { case key = 1, vector, macKey }

    let digest: DigestAlgorithm
    let password: [UInt8]
    let salt: [UInt8]
    let iterations: Int

    func bytes(_ purpose: Purpose, count: Int) -> [UInt8] {
        let blockSize = digest.function.blockByteCount
        func filled(_ bytes: [UInt8]) -> [UInt8] {
            let size = (bytes.count + blockSize - 1) / blockSize * blockSize
            return (0..<size).map { bytes[$0 % bytes.count] }
        }
        let prefix = [UInt8](repeating: purpose.rawValue, count: blockSize)
        var input = filled(salt) + filled(password)
        var output: [UInt8] = []
        while output.count < count {
            let part = digest.hash(prefix + input, iterations: iterations)
            output += part
            // Add the repeated digest plus 1 to each block, as big-endian numbers.
            let addend = filled(part)
            for start in stride(from: 0, to: input.count, by: blockSize) {
                var carry = 1
                for index in (0..<blockSize).reversed() {
                    carry += Int(input[start + index]) + Int(addend[index])
                    input[start + index] = UInt8(carry & 0xFF)
                    carry >>= 8
                }
            }
        }
        return Array(output.prefix(count))
    }
}

extension DigestAlgorithm {
    fileprivate var forPBKDF2: KDF.Insecure.PBKDF2.HashFunction {
        switch self {
        case .md5: .insecureMD5
        case .sha1: .insecureSHA1
        case .sha224: .insecureSHA224
        case .sha256: .sha256
        case .sha384: .sha384
        case .sha512: .sha512
        }
    }
}
