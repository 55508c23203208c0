/// One entry of a JKS, JCEKS or PKCS12 store: a private key with its chain, or a trusted
/// certificate.
package struct StoreEntry: Sendable {
    /// A private key in PKCS #8 format, as it is stored.
    package enum Key: Sendable {
        case plain([UInt8])
        case encrypted(PasswordEncrypted)
        /// Encrypted with the proprietary scheme of JKS.
        case jks([UInt8])
    }

    /// The maximum number of keys in a store, each of which costs a key derivation.
    package static let maxKeys = 256

    /// The entry's name in lowercase.
    package let alias: String
    /// The private key; `nil` for a trusted certificate.
    package let key: Key?
    /// The certificates, starting with the entry's own. It is empty for a key without any.
    package let chain: [X509Certificate]

    /// Throws `FormatError` if `count` is above `maxKeys`.
    static func checkKeyCount(_ count: Int) throws {
        guard count <= maxKeys else { throw FormatError.tooLarge("\(maxKeys) keys") }
    }

    /// Sorts keys in the order in which Java's default key manager, `SunX509`, considers them:
    /// that of a `HashMap` of their aliases.
    package static func inKeyManagerOrder(_ entries: [StoreEntry]) -> [StoreEntry] {
        var buckets: UInt32 = 16
        while entries.count > buckets / 4 * 3 { buckets *= 2 }
        func bucket(_ entry: StoreEntry) -> UInt32 {
            let hash: UInt32 = entry.alias.utf16.reduce(0) { $0 &* 31 &+ UInt32($1) }
            return (hash ^ (hash >> 16)) % buckets
        }
        return entries.sorted { bucket($0) < bucket($1) }
    }
}

/// A store in Java's JKS or JCEKS format.
///
/// Numbers are big-endian. A header is followed by the entries, and by a digest of the password
/// and the contents, which the caller verifies.
package struct JavaStore {
    package private(set) var entries: [StoreEntry] = []

    /// Returns whether `bytes` start like a JKS or JCEKS store.
    package static func isFormat(of bytes: [UInt8]) -> Bool {
        bytes.starts(with: [0xFE, 0xED, 0xFE, 0xED])
            || bytes.starts(with: [0xCE, 0xCE, 0xCE, 0xCE])
    }

    /// - Throws: `FormatError`.
    package init(_ bytes: [UInt8]) throws {
        var reader = FieldReader(Array(bytes.dropFirst(4)))
        let version = try reader.number(4)
        var keyCount = 0
        for _ in 0..<(try reader.number(4)) {
            let kind = try reader.number(4)
            guard kind != 3 else { throw FormatError.unsupported("a JCEKS secret key entry") }
            guard kind == 1 || kind == 2 else { throw FormatError.malformed }
            let alias = String(decoding: try reader.part(2), as: UTF8.self).lowercased()
            // Skip the creation date.
            _ = try reader.bytes(8)
            let key = kind == 1 ? try Self.key(ASN1Value(reader.part(4))) : nil
            if key != nil { keyCount += 1 }
            try StoreEntry.checkKeyCount(keyCount)
            var chain: [X509Certificate] = []
            for _ in 0..<(kind == 1 ? try reader.number(4) : 1) {
                // Skip the certificate type (X.509), which only version 2 stores.
                if version == 2 { _ = try reader.part(2) }
                chain.append(try X509Certificate(reader.part(4)))
            }
            entries.append(StoreEntry(alias: alias, key: key, chain: chain))
        }
    }

    private static func key(_ value: ASN1Value) throws -> StoreEntry.Key {
        try value.child(0, 0).objectID() == "1.3.6.1.4.1.42.2.17.1.1"
            ? .jks(value.child(1).bytes()) : .encrypted(PasswordEncrypted(privateKey: value))
    }
}
