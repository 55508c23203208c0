import CertificateFormats

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

extension KeyStore {
    /// Returns the indexes of the keys that suit a handshake, in the order of Java's key managers.
    ///
    /// The peer's signature schemes decide the key type, and the store's order the key.
    ///
    /// - Parameter role: the side that owns this store.
    package func candidates(for request: CertificateRequest, as role: TLSRole) -> [Int] {
        let accepted = identities.indices.filter {
            request.authorities.isEmpty
                || !identities[$0].issuers.isDisjoint(with: request.authorities)
        }
        var seen: Set<KeyType> = []
        let selected = request.schemes.compactMap(KeyType.init(signatureScheme:))
            .filter { seen.insert($0).inserted }
            .flatMap { type in accepted.filter { identities[$0].leaf.keyType == type } }
        guard manager == .pkix else { return selected }
        let now = Int64(time(nil))
        let ranks: [Int] = identities.map {
            !$0.leaf.mayIdentify(role) ? 2 : $0.leaf.validityFault(at: now) == nil ? 0 : 1
        }
        return selected.sorted { ranks[$0] < ranks[$1] }
    }

    /// Returns the key with which a client responds, or `nil` if it sends no certificate.
    func clientIdentity(for request: CertificateRequest) -> Identity? {
        let suitable = candidates(for: request, as: .client).map { identities[$0] }
        // TLS 1.3 has a scheme for each curve, which the size of the point identifies.
        let schemes: [Int: UInt16] = [65: 0x0403, 97: 0x0503, 133: 0x0603]
        return suitable.first {
            $0.leaf.keyType != .ec
                || schemes[$0.leaf.publicKey.count].map(request.schemes.contains) != false
        } ?? suitable.first
    }
}
