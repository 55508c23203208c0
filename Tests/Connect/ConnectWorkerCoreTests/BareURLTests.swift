import Testing

@testable import ConnectWorkerCore

/// Tests the placeholder in URLs that omit their scheme.
@Suite struct BareURLTests {
    @Test(arguments: ["[hidden]", "u:[hidden]@h:9200", "http://a:1, u:[hidden]@h"])
    func aPlaceholderWithoutAStoredPasswordIsFound(_ value: String) {
        let config = ["connection.url": value, "mask": value, "other.url": "u:sesame@h"]
        #expect(PasswordKeys().withPlaceholder(in: config) == ["connection.url"])
    }

    @Test func aDisplayedConfigCanOnlyReplaceItsOriginal() {
        let config = ["connection.url": "u:sesame@h:9200"]
        let shown = Secrets.shown(config)
        let keys = PasswordKeys()
        #expect(keys.withPlaceholder(in: Secrets.restored(shown, from: config)).isEmpty)
        #expect(keys.withPlaceholder(in: Secrets.restored(shown, from: [:])) == ["connection.url"])
    }
}
