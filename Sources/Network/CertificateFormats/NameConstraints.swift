/// The names for which a CA may issue certificates (RFC 5280, 4.2.1.10).
struct NameConstraints {
    private struct Subtree {
        let base: GeneralName
        /// Whether it has a minimum or a maximum, which RFC 5280 forbids.
        let hasDistance: Bool

        func contains(_ name: GeneralName) -> Bool? { hasDistance ? nil : base.contains(name) }
    }

    private var permitted: [Subtree] = []
    private var excluded: [Subtree] = []

    /// The number of subtrees.
    var count: Int { permitted.count + excluded.count }

    /// Parses the value of the extension.
    ///
    /// - Throws: `FormatError`.
    init(_ der: [UInt8]) throws {
        for list in try ASN1Value(der).children() {
            let subtrees = try list.children().map { subtree in
                let base = try subtree.child(0)
                return Subtree(
                    base: try GeneralName(tag: base.tag, Array(base.content)),
                    hasDistance: try subtree.children().count > 1)
            }
            switch list.tag {
            case 0xA0: permitted += subtrees
            case 0xA1: excluded += subtrees
            default: throw FormatError.malformed
            }
        }
    }

    /// Returns whether the subtrees of the name's type allow it. A name that cannot be compared
    /// with them is not allowed.
    func allow(_ name: GeneralName) -> Bool {
        let candidates = permitted.filter { $0.base.type == name.type }
        return (candidates.isEmpty || candidates.contains { $0.contains(name) == true })
            && excluded.allSatisfy { $0.base.type != name.type || $0.contains(name) == false }
    }
}

/// A certification path with valid signatures, whose constraints have yet to be checked.
package struct CertificatePath {
    /// The maximum number of pairs of a name and a subtree in one path.
    package static let maxComparisons = 1 << 20

    let certificates: [X509Certificate]
    /// The CAs between the peer and the trust anchor.
    package var intermediates: ArraySlice<X509Certificate> { certificates.dropFirst().dropLast() }

    /// - Parameter certificates: from the peer's own certificate to the trust anchor.
    package init(_ certificates: [X509Certificate]) { self.certificates = certificates }

    /// Returns whether each CA's name constraints allow all certificates below it.
    ///
    /// - Parameters:
    ///   - host: the name or address that the peer's certificate must match, if any. It is checked
    ///     too, so that neither a wildcard nor a common name reaches beyond a constraint.
    ///   - parseAddress: returns the bytes of an IP address, or `nil` for any other string.
    /// - Throws: `FormatError`.
    package func satisfiesNameConstraints(
        host: String?, parseAddress: (String) -> [UInt8]?
    ) throws -> Bool {
        func name(_ text: String) throws -> GeneralName {
            try parseAddress(text).map { try GeneralName(tag: GeneralName.address, $0) }
                ?? GeneralName(tag: GeneralName.dns, Array(text.utf8))
        }
        var comparisons = 0
        for depth in certificates.indices.dropFirst() {
            guard let encoded = certificates[depth].nameConstraints else { continue }
            let constraints = try NameConstraints(encoded)
            var names = try certificates[0].constrainedNames()
            if let common = try commonName(checkedAt: depth).map(name), common.isHost,
                !names.contains(where: { $0.type == common.type })
            {
                names.append(common)
            }
            if let host { names.append(try name(host)) }
            for issuer in certificates[1..<depth] where issuer.subject != issuer.issuer {
                names += try issuer.constrainedNames()
            }
            comparisons += names.count * constraints.count
            guard comparisons <= Self.maxComparisons else {
                throw FormatError.tooLarge("\(Self.maxComparisons) comparisons of names")
            }
            guard names.allSatisfy(constraints.allow) else { return false }
        }
        return true
    }

    /// Returns the peer's common name if the CA at `depth` constrains it. Java ignores the
    /// constraints of an anchor, so they must not reject a user name such as `CN=alice`.
    private func commonName(checkedAt depth: Int) -> String? {
        let leaf = certificates[0]
        guard let name = leaf.subject.commonName else { return nil }
        let namesHost = leaf.alternativeNames.isEmpty && name.utf8.contains(UInt8(ascii: "."))
        return depth < certificates.count - 1 || namesHost ? name : nil
    }
}

extension X509Certificate {
    /// Returns the subject and the alternative names, or else the subject's email addresses.
    fileprivate func constrainedNames() throws -> [GeneralName] {
        var names = try alternativeNames.map { try GeneralName(tag: $0.tag, $0.value) }
        if names.isEmpty {
            names = try subject.emailAddresses.map {
                try GeneralName(tag: GeneralName.email, Array($0.utf8))
            }
        }
        return subject.text.isEmpty ? names : names + [GeneralName(subject)]
    }
}
