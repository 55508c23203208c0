public import NIOSSL

/// The TLS versions and cipher suites that one side of a connection may use
/// (`ssl.enabled.protocols`, `ssl.cipher.suites`, `ssl.protocol`).
///
/// As in Java, a version is enabled only if the list of suites has a suite for it.
public struct TLSPolicy: Sendable {
    private let allowsTLS12: Bool
    private var allowsTLS13: Bool
    /// The allowed suites of each version in order of preference; empty for the defaults.
    private let tls12Suites: [String]
    private let tls13Suites: [TLS13CipherSuite]
    private let limitsClientsToTLS12: Bool

    /// - Parameters:
    ///   - protocols: `TLSv1.2` and `TLSv1.3`, or empty for both. Older versions may be listed
    ///     and are never used.
    ///   - suites: IANA names; empty for the defaults. Suites that BoringSSL lacks are skipped.
    ///   - contextProtocol: the value of `ssl.protocol`.
    /// - Throws: `StoreError` naming the key if the lists leave no version or no suite.
    public init(
        protocols: [String], suites: [String], contextProtocol: String? = nil
    ) throws(StoreError) {
        let has12 = protocols.isEmpty || protocols.contains("TLSv1.2")
        let has13 = protocols.isEmpty || protocols.contains("TLSv1.3")
        guard has12 || has13 else {
            throw StoreError(
                "ssl.enabled.protocols is \(protocols.joined(separator: ",")), but must include "
                    + "TLSv1.2, TLSv1.3 or both")
        }
        let unique = suites.enumerated().filter { suites.firstIndex(of: $1) == $0 }.map(\.element)
        tls12Suites = unique.filter(Self.supportedTLS12Suites.contains)
        tls13Suites = unique.compactMap(TLS13CipherSuite.init)
        allowsTLS12 = has12 && (suites.isEmpty || !tls12Suites.isEmpty)
        allowsTLS13 = has13 && (suites.isEmpty || !tls13Suites.isEmpty)
        // As in Java, `ssl.protocol` limits clients to TLS 1.2 only if `ssl.cipher.suites` is
        // empty.
        limitsClientsToTLS12 = try Self.excludesTLS13(contextProtocol) && suites.isEmpty
        guard allowsTLS12 || allowsTLS13 else {
            let usable =
                (has13 ? TLS13CipherSuite.allCases.map(\.rawValue) : [])
                + (has12 ? Self.supportedTLS12Suites : [])
            throw StoreError(
                "ssl.cipher.suites is \(suites.joined(separator: ",")), but must include a "
                    + "supported suite of a version in ssl.enabled.protocols: "
                    + "\(usable.joined(separator: ", "))")
        }
    }

    /// The TLS 1.2 cipher suites that BoringSSL supports. NIOSSL crashes if it is configured with a
    /// list that has none of them.
    private static let supportedTLS12Suites =
        ["AES_128_CBC_SHA", "AES_256_CBC_SHA", "AES_128_GCM_SHA256", "AES_256_GCM_SHA384"]
        .map { "TLS_RSA_WITH_\($0)" }
        + ["ECDSA", "RSA"].flatMap { kind in
            [
                "AES_128_GCM_SHA256", "AES_256_GCM_SHA384", "CHACHA20_POLY1305_SHA256",
                "AES_128_CBC_SHA", "AES_256_CBC_SHA", "AES_128_CBC_SHA256",
            ].map { "TLS_ECDHE_\(kind)_WITH_\($0)" }
        }

    private static func excludesTLS13(_ contextProtocol: String?) throws(StoreError) -> Bool {
        switch contextProtocol?.lowercased() {
        case nil, "", "tls", "ssl", "tlsv1.3": return false
        case "tlsv1.2", "tlsv1.1", "tlsv1", "sslv3": return true
        default:
            throw StoreError(
                "ssl.protocol is \(contextProtocol ?? ""): set it to TLSv1.3 or TLSv1.2")
        }
    }

    /// The TLS policy for outgoing connections, which `ssl.protocol=TLSv1.2` limits to TLS 1.2
    /// unless only TLS 1.3 is enabled.
    public var forClients: TLSPolicy {
        var choice = self
        if limitsClientsToTLS12 && allowsTLS12 { choice.allowsTLS13 = false }
        return choice
    }

    /// The allowed TLS 1.3 suites in order of preference; empty if they need no restriction.
    package var tls13Restriction: [TLS13CipherSuite] { allowsTLS13 ? tls13Suites : [] }

    /// Sets the allowed versions and TLS 1.2 suites. NIOSSL has no setting for `tls13Restriction`.
    package func configure(_ configuration: inout TLSConfiguration) {
        configuration.minimumTLSVersion = allowsTLS12 ? .tlsv12 : .tlsv13
        configuration.maximumTLSVersion = allowsTLS13 ? .tlsv13 : .tlsv12
        if !tls12Suites.isEmpty { configuration.cipherSuites = tls12Suites.joined(separator: ":") }
    }
}

/// Whether clients must present a certificate (`ssl.client.auth`).
public enum ClientCertificates: String, Sendable {
    case required, requested, none

    /// The NIOSSL verification mode. A client's certificate chain is verified, but not its host
    /// name.
    public var verification: CertificateVerification {
        switch self {
        case .required: .noHostnameVerification
        case .requested: .optionalVerification
        case .none: .none
        }
    }
}
