internal import CNIOBoringSSL
import CertificateFormats
import Glibc
import NIOSSL
import Synchronization

/// Verifies a peer's certificate like Java's PKIX trust manager (ADR 34).
///
/// BoringSSL validates the path to each trust anchor that could have issued it. This type adds
/// Java's checks of the anchor, the key usage, the algorithms, the name constraints and the host
/// name. It runs inside the handshake on any event loop.
final class PeerVerifier {
    /// The maximum number of certificates that a peer may send, as in Java 17.
    static let maxChainLength = 10

    /// The other side of a handshake.
    private struct Peer {
        let role: TLSRole
        /// The name or IP address that its certificate must match, if any.
        var host: String?
    }

    private struct Anchor {
        /// Owns `handle`.
        let certificate: NIOSSLCertificate
        let handle: OpaquePointer
        let fields: X509Certificate
    }

    /// The trust anchors by subject; `nil` for the system's, which BoringSSL loads on demand.
    private let anchors: [X500Name: [Anchor]]?
    private let verifiesHostName: Bool
    /// Whether this verifier ran in every full handshake so far; `nil` before the first.
    private let hasAlwaysRun = Mutex<Bool?>(nil)

    /// - Parameter trusted: the trust anchors; `nil` for those of the context.
    /// - Throws: `StoreError` or `FormatError`.
    init(trusted: [NIOSSLCertificate]?, verifiesHostName: Bool) throws {
        let all = try trusted?.map {
            Anchor(certificate: $0, handle: try $0.handle(), fields: try $0.parsed())
        }
        anchors = all.map { Dictionary(grouping: $0, by: \.fields.subject) }
        self.verifiesHostName = verifiesHostName
    }

    /// Replaces the verification of `context`. Call it before the first connection.
    func install(in context: NIOSSLContext) throws(StoreError) {
        let handle = try context.handle()
        SSL_CTX_set_cert_verify_callback(
            handle,
            { request, argument in
                guard let request, let argument else { return 0 }
                let verifier = Unmanaged<PeerVerifier>.fromOpaque(argument).takeUnretainedValue()
                do throws(CertificateFault) { try verifier.verify(request) } catch {
                    X509_STORE_CTX_set_error(request, error.verifyError)
                    error.report()
                    return 0
                }
                X509_STORE_CTX_set_error(request, X509_V_OK)
                return 1
            }, Attachment.verifier.attach(self, toContext: handle))
    }

    /// Returns whether a completed handshake with a peer certificate may be used.
    ///
    /// A resumed session has no verification of its own. Only this context can have issued it, so
    /// it is valid unless the verifier was ever skipped.
    func confirm(_ connection: OpaquePointer, isVerified: Bool) -> Bool {
        if SSL_session_reused(connection) == 1 { return hasAlwaysRun.withLock { $0 == true } }
        hasAlwaysRun.withLock { $0 = isVerified && $0 != false }
        return isVerified
    }

    /// - Parameter request: the `X509_STORE_CTX` of a handshake.
    private func verify(_ request: OpaquePointer) throws(CertificateFault) {
        let sent = X509_STORE_CTX_get0_untrusted(request)
        guard sk_X509_num(sent) <= Self.maxChainLength else { throw .chainTooLong }
        let chain = try Self.certificates(sent)
        let slot = SSL_get_ex_data_X509_STORE_CTX_idx()
        guard let leaf = chain.first,
            let connection = OpaquePointer(X509_STORE_CTX_get_ex_data(request, slot))
        else { throw .malformed }
        let handshake = Attachment.handshake.object(ofConnection: connection) as? VerifiedHandshake
        var peer = Peer(role: SSL_is_server(connection) == 1 ? .client : .server)
        if verifiesHostName, peer.role == .server {
            let serverName = SSL_get_servername(connection, TLSEXT_NAMETYPE_host_name)
            peer.host = handshake?.host ?? serverName.map { String(cString: $0) } ?? ""
        }
        let matchesHost = peer.host.map { host in
            Self.address(host).map(leaf.matches(address:)) ?? leaf.matches(hostName: host)
        }
        // Report a certificate for another host as such, not as a violated constraint.
        if matchesHost == false { peer.host = nil }
        if let anchors {
            try Self.verify(chain, of: peer, request, anchors)
        } else {
            X509_STORE_CTX_set_verify_cb(request) { isValid, attempt in
                isValid == 1 || attempt.map(PeerVerifier.hasNameError) == true ? 1 : 0
            }
            try Self.checkPath(request, of: peer, anchor: nil)
        }
        guard matchesHost != false else { throw .wrongHostName }
        handshake?.isVerified = true
    }

    /// Returns the bytes of an IPv4 or IPv6 address, or `nil` for any other string.
    private static func address(_ text: String) -> [UInt8]? {
        for (family, size) in [(AF_INET, 4), (AF_INET6, 16)] {
            var address = [UInt8](repeating: 0, count: size)
            if inet_pton(family, text, &address) == 1 { return address }
        }
        return nil
    }

    private static func verify(
        _ chain: [X509Certificate], of peer: Peer, _ request: OpaquePointer,
        _ anchors: [X500Name: [Anchor]]
    ) throws(CertificateFault) {
        // Java checks nothing about a certificate that is itself trusted, not even its validity.
        let leaf = chain[0]
        if anchors[leaf.subject, default: []].contains(where: { $0.fields.encoded == leaf.encoded })
        {
            return
        }
        var fault = CertificateFault.untrusted
        var tried: Set<X500Name> = []
        for issuer in chain.map(\.issuer) where tried.insert(issuer).inserted {
            for anchor in anchors[issuer, default: []] {
                do throws(CertificateFault) {
                    return try validatePath(request, of: peer, to: anchor)
                } catch { if fault == .untrusted { fault = error } }
            }
        }
        throw fault == .untrusted && leaf.hasWeakSignature ? .weakAlgorithm : fault
    }

    /// Validates the peer's certificates with `anchor` as the only trusted one.
    private static func validatePath(
        _ request: OpaquePointer, of peer: Peer, to anchor: Anchor
    ) throws(CertificateFault) {
        let (store, attempt, trusted) = (X509_STORE_new(), X509_STORE_CTX_new(), sk_X509_new_null())
        defer {
            X509_STORE_CTX_free(attempt)
            X509_STORE_free(store)
            sk_X509_free(trusted)
        }
        let sent = X509_STORE_CTX_get0_untrusted(request)
        guard let attempt, trusted != nil, sk_X509_push(trusted, anchor.handle) == 1,
            X509_STORE_CTX_init(attempt, store, sk_X509_value(sent, 0), sent) == 1,
            X509_STORE_CTX_set_ex_data(attempt, anchorSlot, UnsafeMutableRawPointer(anchor.handle))
                == 1
        else { preconditionFailure("BoringSSL is out of memory") }
        X509_STORE_CTX_set0_trusted_stack(attempt, trusted)
        X509_STORE_CTX_set_flags(attempt, UInt(X509_V_FLAG_PARTIAL_CHAIN))
        X509_STORE_CTX_set_verify_cb(attempt) { isValid, attempt in
            isValid == 1 || attempt.map(PeerVerifier.javaAcceptsError) == true ? 1 : 0
        }
        try checkPath(attempt, of: peer, anchor: anchor.fields)
        guard anchor.fields.mayBeIssuingAnchor else { throw .issuerNotAuthority }
        guard !anchor.fields.hasWeakKey else { throw .weakAlgorithm }
    }

    /// Runs BoringSSL's path validation, followed by Java's checks of the path that it found.
    private static func checkPath(
        _ attempt: OpaquePointer, of peer: Peer, anchor: X509Certificate?
    ) throws(CertificateFault) {
        guard X509_verify_cert(attempt) == 1 else {
            throw CertificateFault(verifyError: X509_STORE_CTX_get_error(attempt))
        }
        var path = try certificates(X509_STORE_CTX_get0_chain(attempt))
        // BoringSSL's path lacks the anchor if the peer's certificate has the same subject.
        if let anchor, path.last?.encoded != anchor.encoded { path.append(anchor) }
        // The signature of the anchor, at the end of the path, does not matter.
        let issued = path.prefix(max(1, path.count - 1))
        guard !path.contains(where: \.hasWeakKey), !issued.contains(where: \.hasWeakSignature)
        else { throw .weakAlgorithm }
        guard path.first?.mayIdentify(peer.role) == true else { throw .wrongUsage }
        guard
            let isPermitted = try? CertificatePath(path)
                .satisfiesNameConstraints(host: peer.host, parseAddress: address)
        else { throw .malformed }
        guard isPermitted else { throw .nameNotPermitted }
    }

    /// Returns whether the current error is from BoringSSL's check of name constraints, which
    /// `checkPath` replaces: it supports neither IP addresses nor common names.
    private static func hasNameError(_ attempt: OpaquePointer) -> Bool {
        [
            X509_V_ERR_PERMITTED_VIOLATION, X509_V_ERR_EXCLUDED_VIOLATION,
            X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE, X509_V_ERR_UNSUPPORTED_CONSTRAINT_SYNTAX,
            X509_V_ERR_UNSUPPORTED_NAME_SYNTAX, X509_V_ERR_NAME_CONSTRAINTS_WITHOUT_SANS,
        ].contains(X509_STORE_CTX_get_error(attempt))
    }

    /// The slot of an `X509_STORE_CTX` that holds its trust anchor.
    private static let anchorSlot = X509_STORE_CTX_get_ex_new_index(0, nil, nil, nil, nil)

    /// Returns whether path validation continues after its current error, because Java has none.
    private static func javaAcceptsError(_ attempt: OpaquePointer) -> Bool {
        let path = X509_STORE_CTX_get0_chain(attempt)
        let depth = Int(X509_STORE_CTX_get_error_depth(attempt))
        let certificate = sk_X509_value(path, depth)
        let anchor = OpaquePointer(X509_STORE_CTX_get_ex_data(attempt, anchorSlot))
        switch X509_STORE_CTX_get_error(attempt) {
        case X509_V_ERR_CERT_HAS_EXPIRED, X509_V_ERR_CERT_NOT_YET_VALID:
            // An anchor is a name and a key, without a validity period (RFC 5280, 6.1.1).
            return depth > 0 && certificate == anchor
        case X509_V_ERR_CERT_SIGNATURE_FAILURE, X509_V_ERR_UNABLE_TO_DECODE_ISSUER_PUBLIC_KEY:
            return hasValidPSSSignature(certificate, by: sk_X509_value(path, depth + 1))
        case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
            // BoringSSL takes any certificate with the name of its issuer for self-signed.
            guard
                X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(anchor))
                    == 0,
                let key = X509_get0_pubkey(anchor)
            else { return false }
            return X509_verify(certificate, key) == 1
        default: return hasNameError(attempt)
        }
    }

    /// Verifies an RSASSA-PSS signature with any parameters. BoringSSL's path validation supports
    /// only salts as long as the digest, and no issuer whose key is restricted to PSS.
    private static func hasValidPSSSignature(
        _ certificate: OpaquePointer?, by issuer: OpaquePointer?
    ) -> Bool {
        guard let signed = try? fields(certificate), let issuer = try? fields(issuer),
            issuer.keyType == .rsa || issuer.keyType == .rsaPSS,
            let parameters = try? PSSParameters(algorithm: signed.signatureAlgorithm),
            let saltLength = Int32(exactly: parameters.saltLength),
            let key = RSA_public_key_from_bytes(issuer.publicKey, issuer.publicKey.count)
        else { return false }
        defer { RSA_free(key) }
        let digest = parameters.digest.hash(signed.signedBytes)
        return RSA_verify_pss_mgf1(
            key, digest, digest.count, parameters.digest.handle, parameters.maskDigest.handle,
            saltLength, signed.signature, signed.signature.count) == 1
    }

    /// Parses a `STACK_OF(X509)`.
    private static func certificates(
        _ stack: OpaquePointer?
    ) throws(CertificateFault) -> [X509Certificate] {
        do {
            return try (0..<sk_X509_num(stack)).map { try fields(sk_X509_value(stack, $0)) }
        } catch {
            throw .malformed
        }
    }

    private static func fields(_ certificate: OpaquePointer?) throws -> X509Certificate {
        guard let certificate else { throw FormatError.malformed }
        var bytes: UnsafeMutablePointer<UInt8>?
        let count = Int(i2d_X509(certificate, &bytes))
        defer { OPENSSL_free(bytes) }
        return try X509Certificate(Array(UnsafeBufferPointer(start: bytes, count: max(0, count))))
    }
}
