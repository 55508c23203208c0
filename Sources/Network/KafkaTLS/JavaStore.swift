import Crypto
import Foundation
import SwiftASN1

/// A store in Java's JKS format, which was the default before Java 9.
///
/// Numbers are big-endian. A header is followed by the entries, each an encrypted key with its
/// certificates or a trusted certificate. The file ends with a digest of the password and the
/// contents.
struct JavaStore {
    struct Entry {
        /// The encrypted private key; `nil` for a trusted certificate.
        var key: [UInt8]?
        /// The certificates in DER, starting with the entry's own.
        var certificates: [[UInt8]] = []
    }

    private(set) var entries: [Entry] = []
    private let name: String

    /// The first bytes of a JKS store.
    static let magic: [UInt8] = [0xFE, 0xED, 0xFE, 0xED]
    private static let digestBytes = 20

    /// - Parameter password: used to verify the digest. As in Java, the digest is not verified
    ///   without one.
    init(_ bytes: [UInt8], password: String?, name: String) throws(StoreError) {
        self.name = name
        if let password, !Self.hasValidDigest(bytes, password) {
            throw StoreError("cannot open \(name): the password is wrong or the file is corrupt")
        }
        var reader = Reader(rest: bytes.dropFirst(Self.magic.count), name: name)
        let version = try reader.number(4)
        for _ in 0..<(try reader.number(4)) {
            let isKey = try reader.number(4) == 1
            // Skip the entry's alias and creation date.
            _ = try reader.part(2)
            _ = try reader.bytes(8)
            var entry = Entry()
            if isKey { entry.key = try reader.part(4) }
            for _ in 0..<(isKey ? try reader.number(4) : 1) {
                // Skip the certificate type (X.509), which only version 2 stores.
                if version == 2 { _ = try reader.part(2) }
                entry.certificates.append(try reader.part(4))
            }
            entries.append(entry)
        }
    }

    private static func hasValidDigest(_ bytes: [UInt8], _ password: String) -> Bool {
        let (contents, digest) = (bytes.dropLast(digestBytes), bytes.suffix(digestBytes))
        let words = characters(of: password) + Array("Mighty Aphrodite".utf8) + contents
        return Insecure.SHA1.hash(data: words).elementsEqual(digest)
    }

    /// Encodes a password as Java does for hashing: UTF-16, big-endian.
    private static func characters(of password: String) -> [UInt8] {
        password.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
    }

    private struct Reader {
        var rest: ArraySlice<UInt8>
        let name: String

        mutating func bytes(_ count: Int) throws(StoreError) -> [UInt8] {
            guard count <= rest.count else {
                throw StoreError("the JKS store \(name) is truncated")
            }
            defer { rest = rest.dropFirst(count) }
            return Array(rest.prefix(count))
        }
        mutating func number(_ size: Int) throws(StoreError) -> Int {
            try bytes(size).reduce(0) { $0 << 8 | Int($1) }
        }
        /// Reads length-prefixed bytes.
        mutating func part(_ size: Int) throws(StoreError) -> [UInt8] {
            try bytes(try number(size))
        }
    }

    /// Decrypts an entry's private key to DER (PKCS #8).
    ///
    /// Java XORs the key with a stream of SHA-1 digests, each computed from the password and the
    /// previous digest, starting from a salt. A trailing digest verifies the result.
    func privateKey(of entry: Entry, password: String) throws(StoreError) -> [UInt8] {
        // The key is a DER sequence of an algorithm identifier and the encrypted data.
        guard let key = entry.key, let parts = try? DER.parse(key).children, parts.count == 2,
            case let bytes = parts[1].bytes, bytes.count > 2 * Self.digestBytes
        else { throw StoreError("the private key in \(name) is corrupt") }
        let password = Self.characters(of: password)
        var digest = Array(bytes.prefix(Self.digestBytes))
        var plain = Array(bytes.dropFirst(Self.digestBytes).dropLast(Self.digestBytes))
        for index in plain.indices {
            let place = index % Self.digestBytes
            if place == 0 { digest = Array(Insecure.SHA1.hash(data: password + digest)) }
            plain[index] ^= digest[place]
        }
        guard
            Insecure.SHA1.hash(data: password + plain)
                .elementsEqual(bytes.suffix(Self.digestBytes))
        else { throw StoreError("ssl.key.password does not decrypt the private key in \(name)") }
        return plain
    }
}

extension ASN1Node {
    var children: [ASN1Node] {
        if case .constructed(let nodes) = content { Array(nodes) } else { [] }
    }

    /// The node's content, concatenated if it was encoded in pieces.
    var bytes: [UInt8] {
        switch content {
        case .primitive(let bytes): Array(bytes)
        case .constructed(let nodes): nodes.flatMap(\.bytes)
        }
    }
}
