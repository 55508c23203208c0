import KafkaText
import Testing

@Suite struct HostPortTests {
    @Test(arguments: [("a.b:0", "a.b", 0), ("[::1]:65535", "::1", 65_535)])
    func roundTrips(text: String, host: String, port: Int) {
        #expect(HostPort(text) == HostPort(host: host, port: port))
        #expect(HostPort(host: host, port: port).description == text)
    }

    @Test(arguments: ["a", "a:", ":1", "a:65536", "a:-1", "[::1]", "a b:1", "\u{e9}:1"])
    func rejectsInvalidAddresses(text: String) { #expect(HostPort(text) == nil) }

    @Test func splitsAddressWithoutPort() {
        #expect(HostPort.split("[::1]") == ("::1", nil))
        #expect(HostPort.split("a") == ("a", nil))
        #expect(HostPort.split("a:x") == ("a", "x"))
    }

    @Test func parsesListeners() throws {
        let named = try #require(HostPort.parseListener("in://:9092"))
        #expect(named.name == "in" && named.address == HostPort(host: "", port: 9092))
        let plain = try #require(HostPort.parseListener("[::1]:1"))
        #expect(plain.name == nil && plain.address.isLoopback)
    }

    @Test func parsesHTTPListeners() {
        #expect(HTTPListenerAddress("HTTPS://[::1]:8443")?.url == "https://[::1]:8443")
        #expect(HTTPListenerAddress(":80") == HTTPListenerAddress(host: "", port: 80))
        for text in ["ftp://a:1", "http://a", "http://a:1/", "http://a/b:1"] {
            #expect(HTTPListenerAddress(text) == nil, "\(text)")
        }
    }
}
