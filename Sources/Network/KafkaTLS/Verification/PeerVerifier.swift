import CertificateFormats
import NIOSSL

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// Verifies a peer's certificates like Java's PKIX trust manager (ADR 34).
///
/// Clients and servers call it inside the handshake, on any event loop.
package struct PeerVerifier: Sendable {
    /// The maximum number of certificates that a peer may send, as in Java 17.
    static let maxChainLength = 10

    /// The trust anchors by subject; `nil` for the system's.
    private let anchors: [X500Name: [X509Certificate]]?
    private let system: SystemRoots
    private let verifiesHostName: Bool

    /// Returns `nil` if the configuration turns verification off.
    ///
    /// - Throws: `FormatError`, or NIOSSL's errors.
    package init?(_ configuration: TLSConfiguration, system: SystemRoots = .shared) throws {
        guard configuration.certificateVerification != .none else { return nil }
        let trusted: [NIOSSLCertificate]? =
            switch configuration.trustRoots ?? .default {
            case .certificates(let all): all
            case .file(let path): try NIOSSLCertificate.fromPEMFile(path)
            case .default: nil
            }
        anchors = try trusted.map {
            Dictionary(grouping: try $0.map { try $0.parsed() }, by: \.subject)
        }
        self.system = system
        verifiesHostName = configuration.certificateVerification == .fullVerification
    }

    /// Throws unless the peer is trusted.
    ///
    /// - Parameters:
    ///   - encoded: the certificates that the peer sent, in DER, starting with its own.
    ///   - host: the name or IP address of a server. `nil` matches no certificate.
    package func verify(_ encoded: [[UInt8]], of role: TLSRole, host: String?)
        throws(CertificateFault)
    {
        guard encoded.count <= Self.maxChainLength else { throw .chainTooLong }
        guard let chain = try? encoded.map(X509Certificate.init), let leaf = chain.first else {
            throw .malformed
        }
        let host = verifiesHostName && role == .server ? host ?? "" : nil
        let matchesHost = host.map { host in
            Self.address(host).map(leaf.matches(address:)) ?? leaf.matches(hostName: host)
        }
        let now = Int64(time(nil))
        // Java checks nothing about a certificate that is itself trusted, not even its validity.
        if !trusted(leaf.subject, now).contains(where: { $0.encoded == leaf.encoded }) {
            var search = PathSearch(chain, now: now) { path throws(CertificateFault) in
                guard leaf.mayIdentify(role) else { throw .wrongUsage }
                // Java ignores this, but public roots rely on it to confine a CA, as to email.
                guard anchors != nil || path.intermediates.allSatisfy({ $0.hasPurpose(role) })
                else { throw .wrongUsage }
                // Report a certificate for another host as such, not as a violated constraint.
                try Self.checkConstraints(of: path, host: matchesHost == true ? host : nil)
            }
            var seen: Set<X500Name> = []
            let issuers = chain.map(\.issuer).filter { seen.insert($0).inserted }
            try search.run(from: issuers.flatMap { trusted($0, now) })
        }
        guard matchesHost != false else { throw .wrongHostName }
    }

    /// Returns the anchors with a subject. Unlike those of a trust store, the system's expire.
    private func trusted(_ subject: X500Name, _ now: Int64) -> [X509Certificate] {
        if let anchors { return anchors[subject, default: []] }
        return system.certificates(of: subject).filter { $0.validityFault(at: now) == nil }
    }

    private static func checkConstraints(of path: CertificatePath, host: String?)
        throws(CertificateFault)
    {
        guard let isValid = try? path.satisfiesPathConstraints(),
            let isPermitted = try? path.satisfiesNameConstraints(host: host, parseAddress: address)
        else { throw .malformed }
        guard isValid else { throw .invalidPath }
        guard isPermitted else { throw .nameNotPermitted }
    }

    /// Returns the bytes of an IPv4 or IPv6 address, or `nil` for any other string.
    private static func address(_ text: String) -> [UInt8]? {
        for (family, size) in [(AF_INET, 4), (AF_INET6, 16)] {
            var address = [UInt8](repeating: 0, count: size)
            if inet_pton(family, text, &address) == 1 { return address }
        }
        return nil
    }
}
