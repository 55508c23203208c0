/// The side of a TLS connection.
package enum TLSRole: Sendable {
    case client, server
}

/// The checks that Java's TLS implementation adds to the path validation of RFC 5280.
extension X509Certificate {
    private static let digitalSignature: UInt8 = 0x80
    private static let keyCertSign: UInt8 = 0x04
    /// The size of the smallest RSA modulus that Java accepts.
    package static let minRSABits = 1024

    /// Whether it may sign other certificates as a trust anchor.
    package var mayBeIssuingAnchor: Bool { version < 3 || mayIssue }

    /// Whether it may sign other certificates as an intermediate CA.
    package var mayIssue: Bool {
        version == 3 && isAuthority && (keyUsage ?? .max) & Self.keyCertSign != 0
    }

    /// Returns whether `other` has the name of its issuer, and no conflicting key identifier.
    package func namesIssuer(_ other: X509Certificate) -> Bool {
        guard issuer == other.subject else { return false }
        guard let authorityKeyID, let keyID = other.subjectKeyID else { return true }
        return authorityKeyID == keyID
    }

    /// Whether the key usage allows the signature with which a handshake proves the key.
    package var maySign: Bool { (keyUsage ?? .max) & Self.digitalSignature != 0 }

    /// Returns whether the key usage, the extended key usage and the Netscape certificate type
    /// allow it to identify this side of a connection.
    package func mayIdentify(_ role: TLSRole) -> Bool {
        let netscapeBit: UInt8 = role == .client ? 0x80 : 0x40
        return maySign && (netscapeType ?? .max) & netscapeBit != 0 && hasPurpose(role)
    }

    /// Returns whether the extended key usage, if there is one, covers this side of a connection.
    package func hasPurpose(_ role: TLSRole) -> Bool {
        let anyPurpose = "2.5.29.37.0"
        // Java accepts the two purposes of Server Gated Cryptography for servers.
        let purposes =
            role == .client
            ? [anyPurpose, "1.3.6.1.5.5.7.3.2"]
            : [anyPurpose, "1.3.6.1.5.5.7.3.1", "1.3.6.1.4.1.311.10.3.3", "2.16.840.1.113730.4.1"]
        return extendedKeyUsage?.contains { purposes.contains($0) } ?? true
    }

    /// Whether Java's `jdk.certpath.disabledAlgorithms` excludes its key.
    package var hasWeakKey: Bool {
        guard keyType == .rsa || keyType == .rsaPSS else { return false }
        guard let modulus = try? ASN1Value(publicKey).child(0).content.drop(while: { $0 == 0 }),
            let first = modulus.first
        else { return true }
        return modulus.count * 8 - first.leadingZeroBitCount < Self.minRSABits
    }

    /// Whether it is signed with MD2, MD4 or MD5.
    package var hasWeakSignature: Bool {
        let type = try? signatureAlgorithm.child(0).objectID()
        return (2...4).contains { type == "1.2.840.113549.1.1.\($0)" }
    }

    /// Returns whether an alternative name is this IPv4 or IPv6 address. The common name never
    /// matches an address.
    package func matches(address: [UInt8]) -> Bool {
        alternativeNames.contains(AlternativeName(tag: AlternativeName.addressTag, value: address))
    }

    /// Returns whether it is valid for a DNS name (RFC 2818). The common name counts only if no
    /// alternative name is a DNS name.
    package func matches(hostName: String) -> Bool {
        var patterns = alternativeNames.filter { $0.tag == AlternativeName.dnsTag }.map(\.value)
        if patterns.isEmpty, let name = subject.commonName { patterns = [Array(name.utf8)] }
        var host = Array(hostName.utf8)
        if host.last == UInt8(ascii: ".") { host.removeLast() }
        let labels = Self.labels(host)
        guard labels.allSatisfy({ !$0.isEmpty && $0.allSatisfy(Self.isHostNameByte) }) else {
            return false
        }
        return patterns.map(Self.labels).contains { pattern in
            guard pattern.dropFirst() == labels.dropFirst() else { return false }
            // A wildcard covers part or all of the first label, and needs a domain after it.
            return pattern[0] == labels[0]
                || (pattern.count > 1 && Self.matches(labels[0], wildcard: pattern[0]))
        }
    }

    /// Returns at least one label, in lowercase.
    private static func labels(_ name: [UInt8]) -> [ArraySlice<UInt8>] {
        let lowercase: [UInt8] = name.map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
        return lowercase.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    }

    /// Returns whether the byte may occur in a lowercase label of a host name.
    static func isHostNameByte(_ byte: UInt8) -> Bool {
        "abcdefghijklmnopqrstuvwxyz0123456789-".utf8.contains(byte)
    }

    private static func matches(_ label: ArraySlice<UInt8>, wildcard: ArraySlice<UInt8>) -> Bool {
        let parts = wildcard.split(separator: UInt8(ascii: "*"), omittingEmptySubsequences: false)
        guard parts.count > 1, let last = parts.last, label.starts(with: parts[0]) else {
            return false
        }
        var rest = label.dropFirst(parts[0].count)
        for part in parts.dropFirst().dropLast() where !part.isEmpty {
            guard let found = rest.firstRange(of: part) else { return false }
            rest = rest[found.upperBound...]
        }
        return rest.suffix(last.count) == last
    }
}
