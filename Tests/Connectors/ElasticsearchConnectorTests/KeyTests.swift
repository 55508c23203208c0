import MartletConnect
import TestSupport
import Testing

@testable import ElasticsearchConnector

@Suite struct ElasticsearchKeyTests {
    private func settings(_ more: [String: String]) throws -> ElasticsearchSettings {
        try ElasticsearchSettings(config: ["connection.url": "search:9200"].merging(more) { $1 })
    }

    @Test func everyKeyOfTheOriginalHasAClass() throws {
        let path = "Tests/Connectors/ElasticsearchConnectorTests/Golden/elasticsearch-sink-keys.txt"
        let names = try Repository.text(path).split(separator: "\n").map { String($0) }
        let keys = ElasticsearchSettings.keys
        #expect(names.count > 50 && names.filter { keys.key(for: $0) == nil } == [])
    }

    @Test(arguments: [
        ("kerberos.user.principal", "me"), ("elastic.https.ssl.enabled.protocols", "TLSv1.3"),
        ("elastic.https.ssl.cipher.suites", "TLS_AES_256_GCM_SHA384"),
        ("elastic.https.ssl.truststore.certificates", "-----BEGIN"),
    ])
    func rejectsProtectionThatIsNotImplemented(key: String, value: String) {
        let error = #expect(throws: (any Error).self) { try settings([key: value]) }
        #expect(error.map { "\($0)" }?.contains(key) == true)
    }

    @Test func aTrustStoreRequiresSSL() throws {
        let store = ["elastic.https.ssl.truststore.location": "trust.jks"]
        #expect(
            ElasticsearchSink.check(try settings(store)).map(\.key) == ["elastic.security.protocol"]
        )
        let secure = store.merging(["elastic.security.protocol": "SSL"]) { $1 }
        #expect(ElasticsearchSink.check(try settings(secure)).isEmpty)
    }
}
