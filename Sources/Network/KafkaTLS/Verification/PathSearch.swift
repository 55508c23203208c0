import CertificateFormats

/// Searches a peer's certificates, in any order, for a valid path from a trust anchor to its own.
///
/// Paths grow from the anchor, so a signature is only ever verified with a key that is trusted.
struct PathSearch {
    /// Throws if a complete path, whose signatures and dates are valid, must not be accepted.
    typealias Check = (CertificatePath) throws(CertificateFault) -> Void

    /// The maximum number of signatures of intermediate CAs that one search verifies. The longest
    /// chain needs 9, and three intermediate CAs in two versions each need at most 20.
    static let maxSignatures = 32

    private let chain: [X509Certificate]
    private let now: Int64
    private let check: Check
    private var remainingSignatures: Int
    /// The first reason for abandoning a path.
    private var fault: CertificateFault?

    /// - Parameters:
    ///   - chain: the peer's certificates, starting with its own.
    ///   - now: seconds since 1970.
    init(
        _ chain: [X509Certificate], now: Int64, maxSignatures: Int = maxSignatures,
        check: @escaping Check
    ) {
        // Omit duplicates, and certificates that cannot lead to the peer's own.
        var relevant = Array(chain.prefix(1))
        while let next = chain.first(where: { candidate in
            relevant.contains { $0.namesIssuer(candidate) }
                && !relevant.contains { $0.encoded == candidate.encoded }
        }) {
            relevant.append(next)
        }
        self.chain = relevant
        self.now = now
        self.check = check
        remainingSignatures = maxSignatures
    }

    /// Throws unless a valid path starts at one of `anchors`.
    mutating func run(from anchors: [X509Certificate]) throws(CertificateFault) {
        guard anchors.contains(where: { complete([$0]) }) else { throw fault ?? .untrusted }
    }

    /// Returns whether `path`, which ends with the anchor, can be extended to a valid one.
    private mutating func complete(_ path: [X509Certificate]) -> Bool {
        let issuer = path[0]
        let isAnchor = path.count == 1
        for (index, next) in chain.enumerated()
        where next.namesIssuer(issuer) && !path.contains(where: { $0.encoded == next.encoded }) {
            do throws(CertificateFault) {
                guard isAnchor ? issuer.mayBeIssuingAnchor : issuer.mayIssue else {
                    // A certificate may share the name of a trusted one that did not issue it.
                    if next.subject == issuer.subject { continue }
                    throw .issuerNotAuthority
                }
                if issuer.hasWeakKey || next.hasWeakKey || next.hasWeakSignature {
                    throw .weakAlgorithm
                }
                if !isAnchor {
                    guard remainingSignatures > 0 else { return false }
                    remainingSignatures -= 1
                }
                guard next.isSigned(by: issuer) else { continue }
                if let fault = next.validityFault(at: now) { throw fault }
                if index == 0 {
                    try check(CertificatePath([next] + path))
                    return true
                }
                if complete([next] + path) { return true }
            } catch { fault = fault ?? error }
        }
        return false
    }
}

extension X509Certificate {
    /// Returns `nil` if the certificate is valid at `now`, in seconds since 1970.
    func validityFault(at now: Int64) -> CertificateFault? {
        guard let (start, end) = try? validity() else { return .malformed }
        return now > end ? .expired : now < start ? .notYetValid : nil
    }
}
