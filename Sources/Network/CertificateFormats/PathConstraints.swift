extension CertificatePath {
    /// Returns whether the path length constraints and policy constraints hold, and all extensions
    /// can be processed (RFC 5280, 6.1). As in Java, the anchor's own extensions do not count.
    ///
    /// - Throws: `FormatError`.
    package func satisfiesPathConstraints() throws -> Bool {
        var policies = PolicyState()
        var remainingIssuers = Int.max
        for (depth, certificate) in certificates.dropLast().enumerated().reversed() {
            guard !certificate.hasUnusableExtension,
                try policies.add(certificate, isLast: depth == 0)
            else { return false }
            guard depth > 0 else { break }
            if certificate.subject != certificate.issuer { remainingIssuers -= 1 }
            guard remainingIssuers >= 0 else { return false }
            let limit = try certificate.fields(ofExtension: "2.5.29.19").first { $0.tag == 0x02 }
            remainingIssuers = min(remainingIssuers, try limit?.integer() ?? .max)
        }
        return true
    }
}

/// The policy processing of RFC 5280, 6.1, for a verifier that accepts any policy.
///
/// It only matters whether the policy tree is empty, so its last level is kept as a set.
private struct PolicyState {
    private static let anyPolicy = "2.5.29.32.0"

    private var expected: Set = [anyPolicy]
    // The number of further certificates before each restriction applies.
    private var explicitPolicy = Int.max
    private var policyMapping = Int.max
    private var inhibitAnyPolicy = Int.max

    /// Processes the next certificate below the anchor. Returns whether the path is still valid.
    mutating func add(_ certificate: X509Certificate, isLast: Bool) throws -> Bool {
        let counts = isLast || certificate.subject != certificate.issuer
        var own = Set(
            try certificate.fields(ofExtension: "2.5.29.32").map { try $0.child(0).objectID() })
        let inherits = own.remove(Self.anyPolicy) != nil && (inhibitAnyPolicy > 0 || !counts)
        if !expected.contains(Self.anyPolicy) { own.formIntersection(expected) }
        expected = inherits ? expected.union(own) : own
        guard try isLast || applyMappings(of: certificate) else { return false }
        if counts {
            explicitPolicy -= 1
            policyMapping -= 1
            inhibitAnyPolicy -= 1
        }
        for field in try certificate.fields(ofExtension: "2.5.29.36") {
            switch field.tag {
            case 0x80: explicitPolicy = min(explicitPolicy, try field.integer(tag: 0x80))
            default: policyMapping = min(policyMapping, try field.integer(tag: 0x81))
            }
        }
        if let limit = certificate.extensions["2.5.29.54"] {
            inhibitAnyPolicy = min(inhibitAnyPolicy, try ASN1Value(limit.bytes()).integer())
        }
        return explicitPolicy > 0 || !expected.isEmpty
    }

    /// Returns false if a mapping involves `anyPolicy`.
    private mutating func applyMappings(of certificate: X509Certificate) throws -> Bool {
        let mappings = try certificate.fields(ofExtension: "2.5.29.33").map {
            (from: try $0.child(0).objectID(), to: try $0.child(1).objectID())
        }
        let valid = mappings.filter {
            expected.contains($0.from) || expected.contains(Self.anyPolicy)
        }
        expected.subtract(mappings.map(\.from))
        if policyMapping > 0 { expected.formUnion(valid.map(\.to)) }
        return !mappings.contains { $0.from == Self.anyPolicy || $0.to == Self.anyPolicy }
    }
}

extension X509Certificate {
    /// Returns the elements of an extension that is a sequence, or none without that extension.
    fileprivate func fields(ofExtension id: String) throws -> [ASN1Value] {
        try extensions[id].map { try ASN1Value($0.bytes()).children() } ?? []
    }
}
