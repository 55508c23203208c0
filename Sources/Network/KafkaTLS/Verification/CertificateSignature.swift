import CertificateFormats
import Crypto
import CryptoExtras

extension X509Certificate {
    /// Returns whether the key of `issuer` signed this certificate. A malformed or unsupported key
    /// or signature is not valid.
    func isSigned(by issuer: X509Certificate) -> Bool { (try? verifySignature(issuer)) == true }

    private func verifySignature(_ issuer: X509Certificate) throws -> Bool {
        let key = issuer.publicKey
        switch (try signatureScheme(), issuer.keyType) {
        case (.ed25519, .ed25519):
            return try Curve25519.Signing.PublicKey(rawRepresentation: key)
                .isValidSignature(signature, for: signedBytes)
        case (.ecdsa(let digest), .ec): return try verifyECDSA(key, digest.function)
        case (.rsa(.sha224), .rsa):
            return try RSAPublicKey(key).isValid(sha224: signature, for: signedBytes)
        case (.rsa(let digest), .rsa):
            return try verifyRSA(key, digest.function, .insecurePKCS1v1_5)
        case (.pss(let parameters), .rsa), (.pss(let parameters), .rsaPSS):
            let digest = parameters.digest
            guard digest != .sha224, parameters.maskDigest == digest,
                parameters.saltLength == digest.size
            else {
                return try RSAPublicKey(key).isValid(pss: signature, for: signedBytes, parameters)
            }
            return try verifyRSA(key, digest.function, .PSS)
        default: return false
        }
    }

    private func verifyRSA<Function: HashFunction>(
        _ key: [UInt8], _: Function.Type, _ padding: _RSA.Signing.Padding
    ) throws -> Bool {
        // The other initializers require 2048 bits, and Java accepts 1024.
        try _RSA.Signing.PublicKey(unsafeDERRepresentation: key).isValidSignature(
            .init(rawRepresentation: signature), for: Function.hash(data: signedBytes),
            padding: padding)
    }

    /// The size of the point identifies its curve and whether it is compressed.
    private func verifyECDSA<Function: HashFunction>(_ key: [UInt8], _: Function.Type) throws
        -> Bool
    {
        let digest = Function.hash(data: signedBytes)
        let isCompressed = key.first != 4
        switch key.count {
        case 33, 65:
            let key: P256.Signing.PublicKey =
                try isCompressed
                ? .init(compressedRepresentation: key) : .init(x963Representation: key)
            return try key.isValidSignature(.init(derRepresentation: signature), for: digest)
        case 49, 97:
            let key: P384.Signing.PublicKey =
                try isCompressed
                ? .init(compressedRepresentation: key) : .init(x963Representation: key)
            return try key.isValidSignature(.init(derRepresentation: signature), for: digest)
        case 67, 133:
            let key: P521.Signing.PublicKey =
                try isCompressed
                ? .init(compressedRepresentation: key) : .init(x963Representation: key)
            return try key.isValidSignature(.init(derRepresentation: signature), for: digest)
        default: return false
        }
    }
}
