import CertificateFormats
import Testing

/// Tests the host names that `tests-clients/tls/test_tls_stores.py` cannot connect to.
@Suite struct HostNameTests {
    private func certificate(dnsName: String) throws -> X509Certificate {
        let empty = der(0x30)
        let bits = der(0x03, [0])
        let algorithm = der(0x30, objectID("2b6570"))
        let names = der(0x04, der(0x30, der(0x82, Array(dnsName.utf8))))
        let extensions = der(0xA3, der(0x30, der(0x30, objectID("551d11"), names)))
        let key = der(0x30, algorithm, bits)
        let signed = der(0x30, der(0x02, [1]), algorithm, empty, empty, empty, key, extensions)
        return try X509Certificate(der(0x30, signed, algorithm, bits))
    }

    @Test(arguments: [
        ("*.kafka.svc", "broker-0.kafka.svc", true), ("*.kafka.svc", "Broker-0.KAFKA.svc.", true),
        ("*.kafka.svc", "kafka.svc", false), ("*.kafka.svc", "a.b.kafka.svc", false),
        ("*.kafka.svc", ".kafka.svc", false), ("b*-0.kafka", "broker-0.kafka", true),
        ("b*-0.kafka", "broker-1.kafka", false), ("ab*ba.kafka", "aba.kafka", false),
        ("a.*.svc", "a.kafka.svc", false), ("*", "broker", false), ("a_b", "a_b", false),
        ("broker\0.other", "broker", false), ("", "", false),
    ])
    func matchesWildcardsInTheFirstLabel(pattern: String, host: String, isMatch: Bool) throws {
        #expect(try certificate(dnsName: pattern).matches(hostName: host) == isMatch)
    }
}
