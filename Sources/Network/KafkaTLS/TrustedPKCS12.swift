import Crypto
import CryptoExtras
import Foundation
import SwiftASN1

/// The certificates of a PKCS12 store without a private key, as created by `keytool -importcert`
/// (RFC 7292). NIOSSL reads the stores that have a key.
///
/// The MAC is not verified: an attacker who can write the file could write a PEM file instead.
struct TrustedPKCS12 {
    /// The certificates in DER.
    private(set) var certificates: [[UInt8]] = []
    private let password: String

    enum Fault: Error {
        case malformed, wrongPassword
        /// The store uses RC2 or Triple DES encryption, as was usual before 2021.
        case outdated
    }

    private static let data: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 7, 1]
    private static let encryptedData: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 7, 6]
    private static let certificateBag: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 12, 10, 1, 3]
    private static let pbes2: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 5, 13]
    private static let aes: [ASN1ObjectIdentifier: Int] = [
        [2, 16, 840, 1, 101, 3, 4, 1, 2]: 16, [2, 16, 840, 1, 101, 3, 4, 1, 22]: 24,
        [2, 16, 840, 1, 101, 3, 4, 1, 42]: 32,
    ]
    private static let hashes: [ASN1ObjectIdentifier: KDF.Insecure.PBKDF2.HashFunction] = [
        [1, 2, 840, 113_549, 2, 7]: .insecureSHA1, [1, 2, 840, 113_549, 2, 9]: .sha256,
        [1, 2, 840, 113_549, 2, 10]: .sha384, [1, 2, 840, 113_549, 2, 11]: .sha512,
    ]

    init(_ bytes: [UInt8], password: String) throws {
        self.password = password
        // The top-level sequence holds a version, the contents and a MAC.
        let (type, safe) = try Self.typed(try BER.parse(bytes).part(1))
        guard type == Self.data else { throw Fault.malformed }
        for content in try BER.parse(safe.bytes).children {
            let (type, value) = try Self.typed(content)
            switch type {
            case Self.data: try add(value.bytes)
            case Self.encryptedData: try add(decrypted(try value.part(0).part(1)))
            default: continue
            }
        }
    }

    /// Splits a node into its type identifier and its value.
    private static func typed(
        _ node: ASN1Node
    ) throws -> (type: ASN1ObjectIdentifier, value: ASN1Node) {
        (try ASN1ObjectIdentifier(derEncoded: try node.part(0)), try node.part(1))
    }

    private mutating func add(_ bags: [UInt8]) throws {
        for bag in try BER.parse(bags).children {
            let (type, value) = try Self.typed(bag)
            guard type == Self.certificateBag else { continue }
            certificates.append(try value.part(0).part(1).bytes)
        }
    }

    /// - Parameter content: a sequence of the content type, the encryption algorithm and the
    ///   encrypted bytes.
    private func decrypted(_ content: ASN1Node) throws -> [UInt8] {
        let (scheme, parameters) = try Self.typed(try content.part(1))
        guard scheme == Self.pbes2 else { throw Fault.outdated }
        let (_, derivation) = try Self.typed(try parameters.part(0))
        let (cipher, vector) = try Self.typed(try parameters.part(1))
        // The parameters are the salt, the iteration count, an optional key length, and the hash
        // unless it is SHA-1.
        let hash = try derivation.children.last.flatMap {
            $0.children.isEmpty ? nil : try ASN1ObjectIdentifier(derEncoded: try $0.part(0))
        }
        guard let size = Self.aes[cipher],
            let function = hash.map({ Self.hashes[$0] }) ?? .insecureSHA1
        else { throw Fault.outdated }
        let rounds = try derivation.part(1).bytes.reduce(0) { $0 << 8 | Int($1) }
        let key = try KDF.Insecure.PBKDF2.deriveKey(
            from: Array(password.utf8), salt: try derivation.part(0).bytes, using: function,
            outputByteCount: size, unsafeUncheckedRounds: rounds)
        do {
            return Array(
                try AES._CBC.decrypt(
                    try content.part(2).bytes, using: key, iv: .init(ivBytes: vector.bytes)))
        } catch {
            throw Fault.wrongPassword
        }
    }
}

extension ASN1Node {
    fileprivate func part(_ index: Int) throws -> ASN1Node {
        let parts = children
        guard parts.indices.contains(index) else { throw TrustedPKCS12.Fault.malformed }
        return parts[index]
    }
}
