/// The data that a broker stores to verify a password without storing the password itself (RFC
/// 5802).
public struct ScramCredential: Equatable, Sendable {
    public var salt: [UInt8]
    public var iterations: Int
    public var storedKey: [UInt8]
    public var serverKey: [UInt8]

    public init(salt: [UInt8], iterations: Int, storedKey: [UInt8], serverKey: [UInt8]) {
        self.salt = salt
        self.iterations = iterations
        self.storedKey = storedKey
        self.serverKey = serverKey
    }
}

extension ScramHash {
    /// Creates the hash for a mechanism name such as `SCRAM-SHA-256`, or returns `nil` for any
    /// other mechanism.
    public init?(mechanism: String) {
        switch mechanism {
        case "SCRAM-SHA-256": self = .sha256
        case "SCRAM-SHA-512": self = .sha512
        default: return nil
        }
    }

    /// Derives the stored credential from a password.
    public func credential(
        password: [UInt8], salt: [UInt8], iterations: Int
    ) -> ScramCredential {
        credential(
            saltedPassword: saltedPassword(password, salt, iterations), salt: salt,
            iterations: iterations)
    }

    /// Derives the stored credential from a password that was salted and hashed elsewhere.
    public func credential(
        saltedPassword: [UInt8], salt: [UInt8], iterations: Int
    ) -> ScramCredential {
        let (clientKey, serverKey) = keys(saltedPassword)
        return ScramCredential(
            salt: salt, iterations: iterations, storedKey: digest(clientKey), serverKey: serverKey)
    }
}
