import CertificateFormats
import Crypto

extension DigestAlgorithm {
    /// The implementation of the algorithm.
    var function: any HashFunction.Type {
        switch self {
        case .md5: Insecure.MD5.self
        case .sha1: Insecure.SHA1.self
        case .sha224: SHA224.self
        case .sha256: SHA256.self
        case .sha384: SHA384.self
        case .sha512: SHA512.self
        }
    }

    /// Returns the digest of `bytes`, hashed again until there have been `iterations` rounds.
    func hash(_ bytes: [UInt8], iterations: Int = 1) -> [UInt8] {
        function.iteratedDigest(of: bytes, iterations: iterations)
    }

    /// Returns the HMAC of `bytes`.
    func authenticationCode(of bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        function.authenticationCode(of: bytes, key: key)
    }
}

extension HashFunction {
    fileprivate static func iteratedDigest(of bytes: [UInt8], iterations: Int) -> [UInt8] {
        var digest = hash(data: bytes)
        for _ in 1..<iterations {
            var next = Self()
            digest.withUnsafeBytes { next.update(bufferPointer: $0) }
            digest = next.finalize()
        }
        return digest.withUnsafeBytes { Array($0) }
    }

    fileprivate static func authenticationCode(of bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        Array(HMAC<Self>.authenticationCode(for: bytes, using: SymmetricKey(data: key)))
    }
}
