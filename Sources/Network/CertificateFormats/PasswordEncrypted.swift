/// Bytes that are encrypted with a password, and the parameters for decrypting them.
package struct PasswordEncrypted: Sendable {
    /// How the key, and the initialization vector unless it is stored, derive from the password.
    package enum Derivation: Sendable {
        /// RFC 7292, appendix B, with SHA-1.
        case pkcs12
        /// PBKDF1 with MD5 (RFC 8018, 5.1).
        case pbkdf1
        /// PBKDF2 (RFC 8018, 5.2).
        case pbkdf2(DigestAlgorithm, vector: [UInt8])
        /// Java's `PBEWithMD5AndTripleDES`, which protects the keys of JCEKS stores.
        case jceks
    }

    /// A cipher. All block ciphers are in CBC mode.
    package enum Cipher: Sendable {
        case aes128, aes192, aes256, des, tripleDES, twoKeyTripleDES
        case rc2With40Bits, rc2With128Bits, rc4With40Bits, rc4With128Bits
    }

    /// The maximum iteration count of a key derivation, which is also Java's limit.
    package static let maxIterations = 5_000_000
    /// The maximum size of a salt in bytes. Stores have 8 to 64.
    package static let maxSaltBytes = 1024

    package let derivation: Derivation
    package let cipher: Cipher
    package let salt: [UInt8]
    package let iterations: Int
    package let data: [UInt8]

    private static let schemes: [String: (Derivation, Cipher)] = [
        "1.2.840.113549.1.12.1.1": (.pkcs12, .rc4With128Bits),
        "1.2.840.113549.1.12.1.2": (.pkcs12, .rc4With40Bits),
        "1.2.840.113549.1.12.1.3": (.pkcs12, .tripleDES),
        "1.2.840.113549.1.12.1.4": (.pkcs12, .twoKeyTripleDES),
        "1.2.840.113549.1.12.1.5": (.pkcs12, .rc2With128Bits),
        "1.2.840.113549.1.12.1.6": (.pkcs12, .rc2With40Bits),
        "1.2.840.113549.1.5.3": (.pbkdf1, .des), "1.3.6.1.4.1.42.2.19.1": (.jceks, .tripleDES),
    ]
    private static let pbes2Ciphers: [String: Cipher] = [
        "2.16.840.1.101.3.4.1.2": .aes128, "2.16.840.1.101.3.4.1.22": .aes192,
        "2.16.840.1.101.3.4.1.42": .aes256, "1.2.840.113549.3.7": .tripleDES,
    ]

    /// Reads an `EncryptedPrivateKeyInfo` (RFC 5958).
    ///
    /// - Throws: `FormatError`.
    package init(privateKey: ASN1Value) throws {
        try self.init(algorithm: privateKey.child(0), data: privateKey.child(1).bytes())
    }

    /// - Throws: `FormatError`.
    init(algorithm: ASN1Value, data: [UInt8]) throws {
        let type = try algorithm.child(0).objectID()
        let parameters: ASN1Value
        if let scheme = Self.schemes[type] {
            derivation = scheme.0
            cipher = scheme.1
            parameters = try algorithm.child(1)
        } else if type == "1.2.840.113549.1.5.13" {
            let function = try algorithm.child(1, 0)
            let encryption = try algorithm.child(1, 1)
            let functionType = try function.child(0).objectID()
            let cipherType = try encryption.child(0).objectID()
            guard functionType == "1.2.840.113549.1.5.12" else {
                throw FormatError.unsupported("the key derivation function \(functionType)")
            }
            guard let known = Self.pbes2Ciphers[cipherType] else {
                throw FormatError.unsupported("the cipher \(cipherType)")
            }
            parameters = try function.child(1)
            // The salt and the iteration count are followed by an optional key length, and by the
            // hash function unless it is SHA-1.
            let digest = try parameters.children().dropFirst(2).first { $0.isConstructed }
                .map { try DigestAlgorithm(algorithm: $0) }
            derivation = .pbkdf2(digest ?? .sha1, vector: try encryption.child(1).bytes())
            cipher = known
        } else {
            throw FormatError.unsupported("the encryption scheme \(type)")
        }
        salt = try Self.salt(parameters.child(0))
        iterations = try Self.iterations(parameters.child(1))
        self.data = data
    }

    /// Reads a salt of at most `maxSaltBytes`.
    static func salt(_ value: ASN1Value) throws -> [UInt8] {
        let salt = try value.bytes()
        guard salt.count <= maxSaltBytes else {
            throw FormatError.tooLarge("\(maxSaltBytes) bytes of salt")
        }
        return salt
    }

    /// Reads an iteration count from 1 to `maxIterations`.
    static func iterations(_ value: ASN1Value) throws -> Int {
        let count = try value.integer()
        guard count > 0 else { throw FormatError.malformed }
        guard count <= maxIterations else {
            throw FormatError.tooLarge("\(maxIterations) iterations of key derivation")
        }
        return count
    }
}
