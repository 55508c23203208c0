import KafkaTLS
import NIOSSL
import ServerTLS
import Testing

/// The TLS versions that result from `ssl.enabled.protocols`, `ssl.cipher.suites` and
/// `ssl.protocol`. `tests-clients/tls/test_tls_settings.py` checks the negotiated suites.
@Suite struct TLSPolicyTests {
    private static let tls12 = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"
    private static let tls13 = "TLS_AES_256_GCM_SHA384"

    private func versions(_ choice: TLSPolicy) throws -> [TLSVersion?] {
        let configuration = try choice.makeContext(.makeClientConfiguration()).configuration
        return [configuration.minimumTLSVersion, configuration.maximumTLSVersion]
    }

    @Test func enablesOnlyVersionsThatHaveASuite() throws {
        let cases: [([String], [TLSVersion?])] = [
            ([], [.tlsv12, .tlsv13]), ([Self.tls13, Self.tls13], [.tlsv13, .tlsv13]),
            ([Self.tls12], [.tlsv12, .tlsv12]), ([Self.tls13, Self.tls12], [.tlsv12, .tlsv13]),
            ([Self.tls13, "TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"], [.tlsv13, .tlsv13]),
            (["TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256"], [.tlsv12, .tlsv12]),
            (["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256"], [.tlsv12, .tlsv12]),
        ]
        for (suites, expected) in cases {
            #expect(try versions(TLSPolicy(protocols: [], suites: suites)) == expected, "\(suites)")
        }
    }

    @Test func contextProtocolLimitsOnlyClients() throws {
        let choice = try TLSPolicy(protocols: [], suites: [], contextProtocol: "TLSv1.2")
        #expect(try versions(choice) == [.tlsv12, .tlsv13])
        #expect(try versions(choice.forClients) == [.tlsv12, .tlsv12])
    }

    @Test func rejectsListsThatLeaveNoSuite() {
        for (protocols, suites) in [
            (["TLSv1.3"], [Self.tls12]), (["TLSv1.2"], [Self.tls13]), ([], ["AES128-SHA"]),
        ] {
            #expect(throws: StoreError.self) { try TLSPolicy(protocols: protocols, suites: suites) }
        }
        #expect(throws: StoreError.self) {
            try TLSPolicy(protocols: [], suites: [], contextProtocol: "TLSv2")
        }
    }
}
