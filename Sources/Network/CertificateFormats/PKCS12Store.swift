/// A store in PKCS12 format (RFC 7292), with the entries that Java finds in it.
package struct PKCS12Store {
    /// The MAC that proves the store's password and integrity.
    package struct MAC {
        package let digest: DigestAlgorithm
        package let salt: [UInt8]
        package let iterations: Int
        package let value: [UInt8]
    }

    /// Returns the plaintext of one encrypted part of the store.
    package typealias Decrypt = (PasswordEncrypted) throws -> [UInt8]

    /// The maximum number of certificates in the chain of a key; further issuers are omitted.
    private static let maxChainLength = 32
    private static let dataType = "1.2.840.113549.1.7.1"

    /// The bytes that `mac` covers.
    package let contents: [UInt8]
    /// The MAC; `nil` for a store without a password.
    package let mac: MAC?

    /// - Throws: `FormatError`.
    package init(_ bytes: [UInt8]) throws {
        let root = try ASN1Value(bytes)
        guard try root.child(0).integer() == 3, try root.child(1, 0).objectID() == Self.dataType
        else { throw FormatError.malformed }
        contents = try root.child(1, 1).bytes()
        mac = try root.children().dropFirst(2).first.map { mac in
            let count = try mac.children().dropFirst(2).first.map(PasswordEncrypted.iterations)
            return MAC(
                digest: try DigestAlgorithm(algorithm: mac.child(0, 0)),
                salt: try PasswordEncrypted.salt(mac.child(1)), iterations: count ?? 1,
                value: try mac.child(0, 1).bytes())
        }
    }

    /// Returns the keys with their chains, and the certificates that `keytool` marked as trusted.
    ///
    /// In a store with neither, as `openssl pkcs12 -export -nokeys` writes it, every certificate
    /// counts as trusted. Java finds no entry in such a store.
    ///
    /// - Throws: `FormatError`, and the errors of `decrypt`.
    package func entries(decrypt: Decrypt) throws -> [StoreEntry] {
        let bags = try bags(decrypt)
        let keys = bags.filter { $0.key != nil }
        try StoreEntry.checkKeyCount(keys.count)
        let certificates = bags.compactMap(\.certificate)
        let untrusted = bags.filter { $0.certificate != nil && !$0.isTrusted }
        var entries = keys.enumerated().map { index, key in
            let own = Self.certificate(of: key, among: untrusted, isOnlyKey: keys.count == 1)
            return StoreEntry(
                alias: key.alias ?? "\(index + 1)", key: key.key,
                chain: own.map { Self.chain(from: $0, among: certificates) } ?? [])
        }
        let trustsAll = keys.isEmpty && untrusted.count == certificates.count
        for bag in bags where bag.isTrusted || trustsAll {
            guard let certificate = bag.certificate else { continue }
            entries.append(StoreEntry(alias: bag.alias ?? "", key: nil, chain: [certificate]))
        }
        return entries
    }

    private func bags(_ decrypt: Decrypt) throws -> [Bag] {
        let parts = try ASN1Value(contents).children()
        // A store has at most one part for each key and one for the certificates.
        try StoreEntry.checkKeyCount(parts.count - 1)
        var bags: [Bag] = []
        for part in parts {
            let plain: [UInt8]
            switch try part.child(0).objectID() {
            case Self.dataType: plain = try part.child(1).bytes()
            case "1.2.840.113549.1.7.6":
                let info = try part.child(1, 0, 1)
                plain = try decrypt(
                    PasswordEncrypted(algorithm: info.child(1), data: info.child(2).bytes()))
            default: throw FormatError.unsupported("encryption with a public key")
            }
            bags += try ASN1Value(plain).children().map(Bag.init)
        }
        return bags
    }

    private static func certificate(
        of key: Bag, among bags: [Bag], isOnlyKey: Bool
    ) -> X509Certificate? {
        let sameID = bags.filter { key.keyID != nil && $0.keyID == key.keyID }
        let sameAlias: (Bag) -> Bool = { key.alias != nil && $0.alias == key.alias }
        if let bag = sameID.first(where: sameAlias) ?? sameID.last ?? bags.last(where: sameAlias) {
            return bag.certificate
        }
        guard isOnlyKey else { return nil }
        let certificates = bags.compactMap(\.certificate)
        return certificates.first { !$0.isAuthority } ?? certificates.first
    }

    private static func chain(
        from leaf: X509Certificate, among certificates: [X509Certificate]
    ) -> [X509Certificate] {
        var chain = [leaf]
        while let last = chain.last, last.issuer != last.subject, chain.count < maxChainLength {
            let named = certificates.filter { $0.subject == last.issuer }
            let keyID = last.authorityKeyID
            guard
                let issuer = named.first(where: { keyID == nil || $0.subjectKeyID == keyID })
                    ?? named.last(where: { $0.subjectKeyID == nil }),
                !chain.contains(where: { $0.encoded == issuer.encoded })
            else { break }
            chain.append(issuer)
        }
        return chain
    }
}

/// A `SafeBag`. Bags of other types, such as secret keys, have neither a key nor a certificate.
private struct Bag {
    var key: StoreEntry.Key?
    var certificate: X509Certificate?
    var alias: String?
    /// The `localKeyId`, which links a key to its certificate.
    var keyID: [UInt8]?
    /// Whether it has the attribute with which Java marks trusted certificates.
    var isTrusted = false

    init(_ bag: ASN1Value) throws {
        let value = try bag.child(1, 0)
        switch try bag.child(0).objectID() {
        case "1.2.840.113549.1.12.10.1.1": key = .plain(Array(value.encoded))
        case "1.2.840.113549.1.12.10.1.2":
            key = .encrypted(try PasswordEncrypted(privateKey: value))
        case "1.2.840.113549.1.12.10.1.3": certificate = try X509Certificate(value.child(1).bytes())
        default: return
        }
        for attribute in try bag.children().dropFirst(2).first?.children() ?? [] {
            switch try attribute.child(0).objectID() {
            case "1.2.840.113549.1.9.20":
                alias = String(utf16BigEndian: try attribute.child(1, 0).bytes()[...]).lowercased()
            case "1.2.840.113549.1.9.21": keyID = try attribute.child(1, 0).bytes()
            case "2.16.840.1.113894.746875.1.1": isTrusted = true
            default: break
            }
        }
    }
}
