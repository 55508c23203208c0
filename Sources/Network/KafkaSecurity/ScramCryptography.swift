import Crypto
import CryptoExtras

extension ScramProver {
    public static let sha256 = ScramProver(.sha256)
    public static let sha512 = ScramProver(.sha512)

    /// Creates the prover for a mechanism's hash function.
    public init(_ hash: ScramHash) {
        self.init(hash) { hash.prove(password: $0, salt: $1, iterations: $2, message: $3) }
    }
}

extension ScramHash {
    /// Returns `ClientProof` and `ServerSignature` for an `AuthMessage` (RFC 5802, section 3).
    func prove(
        password: [UInt8], salt: [UInt8], iterations: Int, message: [UInt8]
    ) -> (client: [UInt8], serverSignature: [UInt8]) {
        let (clientKey, serverKey) = keys(saltedPassword(password, salt, iterations))
        let signature = code(of: message, key: digest(clientKey))
        return (
            client: zip(clientKey, signature).map { $0 ^ $1 },
            serverSignature: code(of: message, key: serverKey)
        )
    }

    /// Returns `ServerSignature` if the client's proof is valid, otherwise `nil`.
    func check(
        _ proof: [UInt8], of credential: ScramCredential, message: [UInt8]
    ) -> [UInt8]? {
        let signature = code(of: message, key: credential.storedKey)
        guard proof.count == signature.count else { return nil }
        let clientKey = zip(proof, signature).map { $0 ^ $1 }
        guard areEqual(digest(clientKey), credential.storedKey) else { return nil }
        return code(of: message, key: credential.serverKey)
    }

    /// Returns the HMAC of `message`, which cannot be computed without `key`.
    public func code(of message: [UInt8], key: [UInt8]) -> [UInt8] {
        let key = SymmetricKey(data: key)
        return switch self {
        case .sha256: Array(HMAC<SHA256>.authenticationCode(for: message, using: key))
        case .sha512: Array(HMAC<SHA512>.authenticationCode(for: message, using: key))
        }
    }

    /// Returns `SaltedPassword`, which substitutes for the password without revealing it.
    public func saltedPassword(_ password: [UInt8], _ salt: [UInt8], _ iterations: Int) -> [UInt8] {
        let (function, count): (KDF.Insecure.PBKDF2.HashFunction, Int) =
            switch self {
            case .sha256: (.sha256, SHA256.byteCount)
            case .sha512: (.sha512, SHA512.byteCount)
            }
        do {
            // Use the unchecked variant: SCRAM's iteration counts are below the library's minimum.
            let key = try KDF.Insecure.PBKDF2.deriveKey(
                from: password, salt: salt, using: function, outputByteCount: count,
                unsafeUncheckedRounds: iterations)
            return unsafe key.withUnsafeBytes { unsafe Array($0) }
        } catch {
            preconditionFailure("PBKDF2 failed unexpectedly: \(error)")
        }
    }

    /// Derives SCRAM's `ClientKey` and `ServerKey` from the salted password.
    func keys(_ saltedPassword: [UInt8]) -> (client: [UInt8], server: [UInt8]) {
        (
            code(of: Array("Client Key".utf8), key: saltedPassword),
            code(of: Array("Server Key".utf8), key: saltedPassword)
        )
    }

    /// Returns the SHA-256 or SHA-512 digest of `bytes`: SCRAM's function `H`.
    func digest(_ bytes: [UInt8]) -> [UInt8] {
        switch self {
        case .sha256: Array(SHA256.hash(data: bytes))
        case .sha512: Array(SHA512.hash(data: bytes))
        }
    }
}
